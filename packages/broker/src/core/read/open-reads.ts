/** Bounds how many reads this node serves at the same time (`limits.readStreamsMax`). */
import { MillraceError } from '@millrace/record'
import { readStreamsMax } from '../../base/config/read-streams-max.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'

/**
 * In a read by key, this many partitions count as one read towards the node's limit. They are cheap: no timer of their
 * own, and rarely a batch.
 */
const KEY_PARTITIONS_PER_READ = 16

/** The memory of one open read, without the records that it holds. `test/end-to-end/limits/memory-sizes.test.ts` measures it. */
const READ_BYTES = 23_000

/** Estimated memory of all open reads, including live stream reads and the streams of consumer group members. */
export function readerBytes({ counters }: Pick<BrokerContext, 'counters'>): number {
  return counters.readStreams * READ_BYTES
}

/** Number of reads that a multi-partition call counts as towards `limits.readStreamsMax`. */
export function readsFor({
  partitions,
  key,
}: {
  readonly partitions: readonly number[]
  readonly key: Uint8Array | undefined
}): number {
  return key === undefined ? partitions.length : Math.ceil(partitions.length / KEY_PARTITIONS_PER_READ)
}

/**
 * Counts reads as open until the result is disposed.
 *
 * @throws MillraceError THROTTLED
 */
export function countReads(
  { counters, settings, nodeId, topics }: Pick<BrokerContext, 'counters' | 'settings' | 'nodeId' | 'topics'>,
  count: number,
): Disposable {
  const max = readStreamsMax(settings.limits)
  if (counters.readStreams + count > max) {
    throw new MillraceError('THROTTLED', `node ${nodeId} has ${max} open reads, the limit (limits.readStreamsMax)`, {
      details: { limit: 'limits.readStreamsMax', max },
    })
  }
  if (topics.memory.isOverShare('readers')) throw topics.memory.refusal('further reads')
  counters.readStreams += count
  return {
    [Symbol.dispose]: () => {
      counters.readStreams -= count
    },
  }
}
