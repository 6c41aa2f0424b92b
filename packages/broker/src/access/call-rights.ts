/**
 * A caller's permissions and quotas, as handlers see them. The published types refer to it, so it must not use Node's
 * types.
 */
import type { Permission } from '@millrace/proto'
import type { Allowance } from './allowance.ts'
import type { Caller } from './caller.ts'

export interface CallRights {
  readonly caller: Caller
  readonly address: string
  /** Name of the identity; '' where there is none. */
  readonly identity: string
  /** Expiry time of the account's token or of the identity. Undefined if it never expires. */
  readonly expireTimeMs: number | undefined
  /** The topic of the last successful permission check. */
  readonly topic: string
  /** Whether the identity has limits, so that its records are counted. */
  readonly isLimited: boolean
  /** Grant patterns of the topics and consumer groups that the caller may consume. */
  readonly consumable: readonly string[]
  /** The caller's memory budget on this node. */
  readonly held: Allowance
  /**
   * Permission required to read basic cluster state. Any authenticated caller may read it. While the node has lost
   * contact with the catalogue leader, and so may miss a revocation, the caller needs MONITOR.
   */
  readonly needForState: Permission
  /**
   * @param group the consumer group, if the call concerns one
   * @throws MillraceError UNAUTHENTICATED, PERMISSION_DENIED, THROTTLED; NO_LEADER while the local catalogue may be
   * stale
   */
  require(need: Permission, topic?: string, group?: string): void
  /**
   * Requires a permission on one stream, throwing like `require`.
   *
   * @param need READ, or APPEND for any change to the stream
   */
  requireStream(need: Permission, topic: string, stream: string): void
  may(need: Permission, topic?: string, group?: string): boolean
  /** Repeats the last successful permission check, and throws like `require` if it now fails. */
  recheck(): void
  /**
   * Counts the request towards the rate limit, once however many methods it calls.
   *
   * @param isAllowed admit the request even if the identity is over its limits
   * @throws MillraceError THROTTLED
   */
  countRequest(isAllowed?: boolean): void
  /**
   * Waits until the identity is within its rate limits or the signal fires. Returns immediately if the wait would pass
   * the deadline.
   *
   * @throws MillraceError if the permission is lost meanwhile
   */
  untilAllowed(deadline: number, signal: AbortSignal): Promise<void>
  /**
   * Waits until the identity is within its rate limits, `ms` have passed, or the signal fires.
   *
   * @returns whether it is within the limits
   * @throws MillraceError if the permission is lost meanwhile
   */
  waitForLimits(ms: number, signal: AbortSignal): Promise<boolean>
  /** Charges usage to the rate limits without waiting. Later calls are throttled instead. */
  count(bytes: number, requests?: number): void
  /**
   * Runs an administrative action and writes an audit line with caller, address and outcome. Nested actions are not
   * logged again.
   */
  audited<T>(
    need: Permission,
    what: string,
    target: Readonly<Record<string, unknown>>,
    act: () => Promise<T>,
  ): Promise<T>
  /**
   * Charges a message of records and waits while the identity exceeds its rate limits.
   * @throws MillraceError if the permission is lost meanwhile
   */
  pace(bytes: number, requests?: number): Promise<void>
  /**
   * Throttles an append before it is stored. If the caller cancels meanwhile, the append is dropped, because the caller
   * may then check whether its records exist.
   *
   * @throws MillraceError CANCELLED (not stored), or the errors of `require`
   */
  paceAppend(bytes: number, signal: AbortSignal): Promise<void>
}
