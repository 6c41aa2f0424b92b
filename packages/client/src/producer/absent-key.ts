/**
 * Client-side fallback for `expect: { after: undefined }` on older clusters, which do not check whether the key exists
 * in another partition. The check precedes the append and is not atomic with it.
 */

import { runningMs } from '../base/running-clock.ts'
import type { ClusterDirectory } from '../cluster/cluster-directory.ts'
import { fetchLatest } from '../cluster/latest-call.ts'
import { KEY_PLACEMENT_LEVEL } from '../cluster/needed-level.ts'
import type { TopicView } from '../cluster/topic-view.ts'
import { expectationError } from './key-conditions.ts'
import type { KeyCondition } from './route.ts'

export function checksElsewhere(condition: KeyCondition | undefined, { partitions, featureLevel }: TopicView): boolean {
  return condition?.isEverywhere === true && partitions > 1 && featureLevel < KEY_PLACEMENT_LEVEL
}

/**
 * Checks an append's condition that its key is absent against the topic's other partitions, and throws if only they
 * have the key. If the target `partition` has it too, its leader rejects or deduplicates the append.
 *
 * @throws MillraceError EXPECTATION_FAILED; the errors of `fetchLatest`
 */
export async function checkAbsentElsewhere(
  { directory, appendTimeoutMs }: { readonly directory: ClusterDirectory; readonly appendTimeoutMs: number },
  { name: topic, id: topicId, partitions }: TopicView,
  partition: number,
  key: Uint8Array,
): Promise<void> {
  // Use only half the timeout, because later appends to the partition wait for this check.
  const limit = { name: 'half of appendTimeoutMs', ms: appendTimeoutMs / 2 }
  const startedAt = runningMs()
  const others = Array.from({ length: partitions }, (_, i) => i).filter(other => other !== partition)
  const elsewhere = await fetchLatest(directory, { topic, topicId, key, partitions: others }, limit, startedAt)
  if (elsewhere.record === undefined) return
  const own = await fetchLatest(directory, { topic, topicId, key, partitions: [partition] }, limit, startedAt)
  if (own.record !== undefined) return
  throw expectationError(topic, -1, Number(elsewhere.record.offset), { partition: elsewhere.partition })
}
