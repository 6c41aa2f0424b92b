/** Consumer group options and their validation. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { CONSUMER_ORDERS, type GroupOptionsSchema, type GroupSettingsSchema, type StartPosition } from '@millrace/proto'
import {
  checkField,
  checkOptions,
  fieldsIn,
  GROUP_FIELDS,
  MillraceError,
  validateGroupName,
  validateTopicName,
} from '@millrace/record'

/** Where a newly created consumer group starts reading. */
export type GroupStart = 'earliest' | 'latest' | { readonly time: number | Date }

/** Where a consumer group sends a copy of each record that it parks. The copy's `failure` says why. */
export interface DeadLetters {
  /** The name of another topic, which must exist, and have `keys` if the group's topic has them. */
  readonly topic: string
  /** Drops each parked record together with sending its letter. Default false: the record stays parked. */
  readonly drop?: boolean | undefined
}

/**
 * Settings of a consumer group. Those that a program names take effect, or the call fails with SETTINGS_DIFFER. A setting
 * that an operator has altered keeps its value while the program names the same one as before.
 */
export interface GroupSettings {
  /** Number of failed attempts after which a record is parked. Default 10. */
  readonly attemptsMax?: number | undefined
  /** Backoff after a record's first failure. Doubles with each further failure. Default 1,000. */
  readonly backoffMinMs?: number | undefined
  /** Maximum backoff between attempts. Default 300,000. */
  readonly backoffMaxMs?: number | undefined
  /** Number of workers lost while handling a record after which the record is parked. Default 3. */
  readonly deathsMax?: number | undefined
  /** Maximum records handed out per second across all partitions. Default 0 (unlimited). */
  readonly ratePerSecond?: number | undefined
  /** Maximum records of one key in progress across all workers. Needs `order: 'none'`. Default 0 (unlimited). */
  readonly keyConcurrency?: number | undefined
  /** Maximum records of one key handed out per second. Not allowed with `order: 'partition'`. Default 0 (unlimited). */
  readonly keyRatePerSecond?: number | undefined
  /** Sends a dead letter for each parked record. Needs `append` for their topic, and feature level 22. Default `null` (none). */
  readonly deadLetters?: DeadLetters | null | undefined
  /**
   * Lets the later records of a key pass its parked one, which `groups.retry` then runs out of order. Default false: they
   * wait until it is retried or dropped. Needs feature level 23.
   */
  readonly passParked?: boolean | undefined
}

export interface NewGroupOptions extends GroupSettings {
  /** Where the consumer group starts if this call creates it. Default `earliest`. */
  readonly start?: GroupStart | undefined
  /** Which records are handled sequentially: those of one `key` (default), those of one `partition`, or `none`. It cannot change. */
  readonly order?: 'key' | 'none' | 'partition' | undefined
}

/**
 * Validates and encodes the options of a new consumer group.
 * @throws INVALID_NAME, INVALID_ARGUMENT naming the option
 */
export function groupOptions(options: NewGroupOptions): MessageInitShape<typeof GroupOptionsSchema> {
  const { start = 'earliest', order = 'key' } = options
  checkField('order', GROUP_FIELDS.order, order)
  const namesOrder = options.order !== undefined
  return { order: CONSUMER_ORDERS[order], namesOrder, start: startPosition(start), settings: groupSettings(options) }
}

export function groupSettings(options: GroupSettings & { readonly paused?: boolean | undefined }): WireSettings {
  const { order: _, ...fields } = GROUP_FIELDS
  const given = fieldsIn(fields, options)
  for (const [name, value] of Object.entries(given)) checkField(name, fields[name as keyof typeof fields], value)
  return options.deadLetters === undefined ? given : { ...given, deadLetters: wireLetters(options.deadLetters) }
}

type WireSettings = MessageInitShape<typeof GroupSettingsSchema>

export function wireLetters(letters: DeadLetters | null): { topic: string; drop: boolean } {
  if (letters === null) return { topic: '', drop: false }
  const { topic, drop = false } = letters
  if (typeof topic !== 'string' || typeof drop !== 'boolean')
    throw new MillraceError('INVALID_ARGUMENT', "deadLetters: must be like { topic: 'failed', drop: true }, or null")
  checkOptions('deadLetters', letters, ['topic', 'drop'])
  validateTopicName(topic)
  return { topic, drop }
}

const NAME_CHARACTERS_MAX = 256

/**
 * Validates a member's name.
 * @param by the default name
 */
export function memberName(name: unknown, by: string): string {
  if (name === undefined) return by.slice(0, NAME_CHARACTERS_MAX)
  if (typeof name === 'string' && name !== '' && name.length <= NAME_CHARACTERS_MAX) return name
  throw new MillraceError('INVALID_ARGUMENT', `name: must be text of 1 to ${NAME_CHARACTERS_MAX} characters`)
}

export function checkGroup(group: unknown): string {
  if (typeof group !== 'string') {
    throw new MillraceError(
      'INVALID_ARGUMENT',
      "group: is missing; members with the same name share the work: { group: 'billing' }",
    )
  }
  validateGroupName(group)
  return group
}

type Position = { position: StartPosition['position'] }

export function startPosition(start: GroupStart): Position {
  if (start === 'earliest') return { position: { case: 'earliest', value: true } }
  if (start === 'latest') return { position: { case: 'latest', value: true } }
  const time = typeof start === 'object' && start !== null && 'time' in start ? Number(start.time) : Number.NaN
  if (Number.isSafeInteger(time) && time >= 0) {
    checkOptions('a position', start, ['time'])
    return { position: { case: 'time', value: BigInt(time) } }
  }
  throw new MillraceError(
    'INVALID_ARGUMENT',
    `start: ${JSON.stringify(start)} is neither 'earliest' nor 'latest' nor { time }`,
  )
}
