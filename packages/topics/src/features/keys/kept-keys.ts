/** The search by key among records that have left the log. Compaction implements it, and builds on this feature. */
export interface KeptKeys {
  /** The records below this offset must be searched here, and not in the log. */
  readonly endOffset: number
  /** The highest offset in [from, below) whose key hash matches, or −1. */
  newest(key: Uint8Array, from: number, below: number): Promise<number>
  /** The first `max` offsets in [from, below) whose key hash matches. */
  oldest(key: Uint8Array, from: number, below: number, max: number): Promise<readonly number[]>
  /** Retries `read` until no records have left the log during it. */
  consistently<T>(read: () => Promise<T>): Promise<T>
}
