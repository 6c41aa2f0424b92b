/** The quotas of an identity. Each node enforces them separately; 0 means no limit. */

export const IDENTITY_LIMITS = {
  bytesPerSecond: { kind: 'size', min: 0, max: 9_007_199_254_740_991, fallback: 0 },
  requestsPerSecond: { kind: 'number', min: 0, max: 4_294_967_295, fallback: 0 },
  connections: { kind: 'number', min: 0, max: 4_294_967_295, fallback: 0 },
  reads: { kind: 'number', min: 0, max: 4_294_967_295, fallback: 0 },
} as const

export const LIMIT_MEANINGS: Readonly<Record<keyof typeof IDENTITY_LIMITS, string>> = {
  bytesPerSecond: 'records, appended and read; 0 sets no limit',
  requestsPerSecond: 'requests; 0 sets no limit',
  connections: 'open connections; 0 sets no limit',
  reads: 'open reads and workers of consumer groups; 0 sets no limit',
}
