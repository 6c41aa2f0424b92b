import type { DescribeErasureResponse } from './gen/millrace/v1alpha1/log_pb.ts'

/** The time limit of one call of `Erase`, which reads all scheduled records of the key's partition. */
export const ERASE_LIMIT_MS = 120_000

/** The progress of a key's erasure, with the replicas and topics that may still have its bytes. */
export interface ErasureStatus {
  /**
   * `done`: no replica has the key's bytes. `none`: nothing is pending, and the key was never erased or its tombstone
   * has expired.
   */
  readonly state: 'pending' | 'done' | 'none'
  /** When the key was last erased, in milliseconds since 1970. */
  readonly erasedAt?: number
  /** The replicas that have not purged the key's bytes yet, or whose state is unknown. */
  readonly pending: readonly { readonly partition: number; readonly node: number; readonly reason: string }[]
  /**
   * Other topics that forwarded records to this one, as results or with `appendAll`, so that their logs may hold copies
   * of the erased records. Any purge there removes them, so erase a key that the other topic does not use: erasing the
   * same key would also destroy that topic's own records of it. Contains '' if the list may be incomplete: a
   * topic is hidden from the caller, or a node did not respond.
   */
  readonly copies: readonly string[]
  /**
   * The consumer groups that have yet to handle the tombstone, so that they may still have their own copies. `state`
   * does not wait for them.
   */
  readonly groupsBehind: readonly string[]
  /**
   * The topics to which consumer groups of this one send dead letters. A letter is a record of that topic, so erase the
   * key there too, once `state` is no longer `pending`. Contains '' for a topic that is hidden from the caller. Absent if
   * there are none.
   */
  readonly deadLetters?: readonly string[]
}

export function erasureStatus({
  eraseTime,
  pending,
  copies,
  groupsBehind,
  deadLetters,
}: DescribeErasureResponse): ErasureStatus {
  return {
    state: pending.length > 0 ? 'pending' : eraseTime === undefined ? 'none' : 'done',
    ...(eraseTime !== undefined && { erasedAt: Number(eraseTime) }),
    pending: pending.map(({ partition, node, reason }) => ({ partition, node, reason })),
    copies,
    groupsBehind,
    ...(deadLetters.length > 0 && { deadLetters }),
  }
}

/** The warnings for a seek, a drop or a cancel, which may make a consumer group miss erasing tombstones. */
export function unreadTombstoneWarnings(
  { topic, group, dryRun }: { readonly topic: string; readonly group: string; readonly dryRun?: boolean },
  { unreadTombstones: count = 0 }: { readonly unreadTombstones?: number },
): readonly string[] {
  if (count === 0) return []
  const missed = `${dryRun ? 'would skip' : 'has skipped'} ${count} unread tombstone${count === 1 ? '' : 's'} of erased keys`
  return [`group ${group} of ${topic} ${missed}: delete its copies of their data, or erase the keys again`]
}
