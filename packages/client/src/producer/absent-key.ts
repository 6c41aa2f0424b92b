/**
 * The part of `expect: { after: undefined }` that the leader of one partition cannot decide: whether the key lies in another
 * one. It is asked before the record is sent, so it is not atomic with the append.
 */
import { MillraceError, type Semaphore } from '@millrace/record'
import { runningMs } from '../base/running-clock.ts'
import type { ClusterDirectory, TopicView } from '../cluster/cluster-directory.ts'
import { askLatest } from '../cluster/latest-call.ts'
import { expectationError } from './key-conditions.ts'

/** Checks of one topic that run at a time. Thousands at once would make each other late, and all would fail. */
export const CHECKS_MAX = 32

/**
 * Resolves where the leader of `partition` can decide. It can also if the key is both elsewhere and there: it then refuses the
 * records, or knows them by their ids.
 *
 * @param turns of {@link CHECKS_MAX}
 * @throws MillraceError EXPECTATION_FAILED; THROTTLED where the time is over before its turn; as `askLatest`
 */
export async function checkAbsentElsewhere(
  { directory, appendTimeoutMs }: { readonly directory: ClusterDirectory; readonly appendTimeoutMs: number },
  { name: topic, id: topicId, partitions }: TopicView,
  partition: number,
  key: Uint8Array,
  turns: Semaphore,
): Promise<void> {
  // Later appends to the partition wait for this one, and need time of their own.
  const limit = { name: 'half of appendTimeoutMs', ms: appendTimeoutMs / 2 }
  const startedAt = runningMs()
  await turns.run(async () => {
    if (runningMs() - startedAt >= limit.ms) {
      const message = `append to ${topic}: too many appends with { after: undefined } wait to look for their keys in the other partitions; send fewer at a time, or use { keyOffset: 'none' }`
      throw new MillraceError('THROTTLED', message)
    }
    const others = Array.from({ length: partitions }, (_, i) => i).filter(other => other !== partition)
    const elsewhere = await askLatest(directory, { topic, topicId, key, partitions: others }, limit, startedAt)
    if (elsewhere.record === undefined) return
    const own = await askLatest(directory, { topic, topicId, key, partitions: [partition] }, limit, startedAt)
    if (own.record !== undefined) return
    throw expectationError(topic, -1, Number(elsewhere.record.offset), { partition: elsewhere.partition })
  })
}
