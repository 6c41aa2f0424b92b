/** What a caller may do and uses, as handlers see it. The published types name it, so it works without those of Node. */
import type { Permission } from '@millrace/proto'
import type { Allowance } from './allowance.ts'
import type { Caller } from './caller.ts'

export interface CallRights {
  readonly caller: Caller
  readonly address: string
  /** Name of the identity; '' where there is none. */
  readonly identity: string
  /** When the token of an account expires, or another identity ends; undefined: never. */
  readonly expireTimeMs: number | undefined
  /** The topic that was checked last. */
  readonly topic: string
  /** Whether the identity has limits, so that its records are counted. */
  readonly isLimited: boolean
  /** The topics and groups that the caller may consume, as patterns of grants. */
  readonly consumable: readonly string[]
  /** What the caller may make this node hold. */
  readonly held: Allowance
  /**
   * What is needed for those parts of the cluster's state that every known caller sees: KNOWN, or MONITOR while the node is
   * out of touch with the leader of the catalogue.
   */
  readonly needForState: Permission
  /**
   * @param group the consumer group, for calls about one
   * @throws MillraceError UNAUTHENTICATED, PERMISSION_DENIED, THROTTLED; NO_LEADER while this node cannot know
   */
  require(need: Permission, topic?: string, group?: string): void
  /**
   * As `require`, for one stream.
   *
   * @param need READ; APPEND for everything that changes a stream
   */
  requireStream(need: Permission, topic: string, stream: string): void
  may(need: Permission, topic?: string, group?: string): boolean
  /** Whether the caller still may do what it was allowed to do last. @throws as `require` */
  recheck(): void
  /**
   * A request counts once, however many methods it calls.
   *
   * @param isAllowed it is not refused for what the identity has used before
   * @throws MillraceError THROTTLED
   */
  countRequest(isAllowed?: boolean): void
  /**
   * Resolves when the identity is below its limits, or the signal fires; at once if that would be after the deadline.
   *
   * @throws as `require`
   */
  untilAllowed(deadline: number, signal: AbortSignal): Promise<void>
  /**
   * Waits until the identity is below its limits, but no longer than `ms` or until the signal fires.
   *
   * @returns whether it is below them
   * @throws as `require`
   */
  waitForLimits(ms: number, signal: AbortSignal): Promise<boolean>
  /** Counts what is not held back. Later calls wait for it. */
  count(bytes: number, requests?: number): void
  /** Logs an administrative act with its outcome: who did `what`, from where. What is done within it is not logged again. */
  audited<T>(
    need: Permission,
    what: string,
    target: Readonly<Record<string, unknown>>,
    act: () => Promise<T>,
  ): Promise<T>
  /** Counts a message with records, and waits while the identity is above its limits. @throws as `require` */
  pace(bytes: number, requests?: number): Promise<void>
  /**
   * As `pace`, before the records are stored. A caller that gives up meanwhile may look whether they are there.
   *
   * @throws as `require`; MillraceError CANCELLED (not stored) if the signal fires during the wait
   */
  paceAppend(bytes: number, signal: AbortSignal): Promise<void>
}
