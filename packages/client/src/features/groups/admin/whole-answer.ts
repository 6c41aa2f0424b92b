/** Asks for an answer that covers all partitions. A part of a total would look like the total. */
import { MillraceError } from '@millrace/record'
import { toCaller } from '../../../base/caller-error.ts'
import { sleep } from '../../../base/cancellation.ts'
import { runningMs } from '../../../base/running-clock.ts'
import type { AnyCall } from '../../../cluster/any-call.ts'
import type { ClusterDirectory } from '../../../cluster/cluster-directory.ts'
import type { CallOptions } from '../../../cluster/topic-admin.ts'

/** Options of the calls that gather an answer from all partitions. */
export interface GatherOptions extends CallOptions {
  /** Returns what is known even if a partition does not respond. Default false: the call fails with NO_LEADER. */
  readonly partial?: boolean | undefined
}

/** How long a call waits for an election. */
const LEADER_WAIT_MS = 3_000
const RETRY_MS = 100

/**
 * Tries each node, since one node may be cut off from a leader that the others reach.
 *
 * @param gapOf returns the error for an answer that lacks a partition
 * @throws that error, unless `partial` is set
 */
export async function wholeAnswer<T>(
  directory: ClusterDirectory,
  make: AnyCall<T>,
  gapOf: (answer: T) => MillraceError | undefined,
  { partial = false, signal }: GatherOptions,
): Promise<T> {
  if (typeof partial !== 'boolean') throw new MillraceError('INVALID_ARGUMENT', 'partial: must be true or false')
  if (partial) return directory.call(make, signal)
  const endMs = runningMs() + LEADER_WAIT_MS
  for (;;) {
    let gap: MillraceError | undefined
    const makeWhole: AnyCall<T> = async (node, limits) => {
      const answer = await make(node, limits)
      gap = gapOf(answer)
      if (gap !== undefined) throw gap
      return answer
    }
    try {
      return await directory.call(makeWhole, signal)
    } catch (error) {
      const hasTriedAll = error instanceof MillraceError && error.code === 'UNREACHABLE'
      if (!hasTriedAll || gap === undefined) throw error
      if (gap.code !== 'NO_LEADER' || runningMs() >= endMs) return toCaller(gap)
    }
    await sleep(RETRY_MS, signal).catch(toCaller)
  }
}
