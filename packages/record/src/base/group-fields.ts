/** The settings of a consumer group. All but `order` can be changed later. */

export const GROUP_FIELDS = {
  order: { kind: 'choice', choices: ['key', 'none', 'partition'], fallback: 'key' },
  attemptsMax: { kind: 'number', min: 1, max: 4_294_967_295, fallback: 10 },
  backoffMinMs: { kind: 'duration', min: 1, max: 4_294_967_295, fallback: 1_000 },
  backoffMaxMs: { kind: 'duration', min: 1, max: 4_294_967_295, fallback: 300_000 },
  deathsMax: { kind: 'number', min: 1, max: 4_294_967_295, fallback: 3 },
  ratePerSecond: { kind: 'number', min: 0, max: 1_000_000, fallback: 0, fractions: true },
  keyConcurrency: { kind: 'number', min: 0, max: 16_384, fallback: 0 },
  keyRatePerSecond: { kind: 'number', min: 0, max: 1_000_000, fallback: 0, fractions: true },
  passParked: { kind: 'choice', choices: [true, false], fallback: false },
  paused: { kind: 'choice', choices: [true, false], fallback: false },
} as const

export const GROUP_MEANINGS: Readonly<Record<keyof typeof GROUP_FIELDS, string>> = {
  order: 'which records are handled in order: those of one key, all of a partition, or none',
  attemptsMax: 'failures after which a record is parked',
  backoffMinMs: 'backoff after the first failure; doubles with each one',
  backoffMaxMs: 'the longest backoff',
  deathsMax: 'worker deaths with a record after which it is parked',
  ratePerSecond: 'records handed out per second; 0 sets no limit',
  keyConcurrency: 'records of one key that are handed out at a time, with the order none; 0 sets no limit',
  keyRatePerSecond: 'records of one key handed out per second; 0 sets no limit',
  passParked: 'whether later records of a key pass its parked one, which a retry then runs out of order',
  paused: 'whether delivery is paused',
}
