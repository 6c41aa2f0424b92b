/**
 * The part of `expect: { after: undefined }` that earlier nodes do not decide: whether the key lies in another
 * partition. It is asked before the record is sent, so it is not atomic with the append.
 */

import { runningMs } from '../base/running-clock.ts'
import type { ClusterDirectory, TopicView } from '../cluster/cluster-directory.ts'
import { askLatest } from '../cluster/latest-call.ts'
import { KEY_PLACES_LEVEL } from '../cluster/needed-level.ts'
import { expectationError } from './key-conditions.ts'
import type { KeyCondition } from './route.ts'

export function checksElsewhere(condition: KeyCondition | undefined, { partitions, featureLevel }: TopicView): boolean {
  return condition?.isEverywhere === true && partitions > 1 && featureLevel < KEY_PLACES_LEVEL
}

/**
 * Resolves where the leader of `partition` can decide. It can also if the key is both elsewhere and there: it then refuses the
 * records, or knows them by their ids.
 *
 * @throws MillraceError EXPECTATION_FAILED; as `askLatest`
 */
export async function checkAbsentElsewhere(
  { directory, appendTimeoutMs }: { readonly directory: ClusterDirectory; readonly appendTimeoutMs: number },
  { name: topic, id: topicId, partitions }: TopicView,
  partition: number,
  key: Uint8Array,
): Promise<void> {
  // Later appends to the partition wait for this one, and need time of their own.
  const limit = { name: 'half of appendTimeoutMs', ms: appendTimeoutMs / 2 }
  const startedAt = runningMs()
  const others = Array.from({ length: partitions }, (_, i) => i).filter(other => other !== partition)
  const elsewhere = await askLatest(directory, { topic, topicId, key, partitions: others }, limit, startedAt)
  if (elsewhere.record === undefined) return
  const own = await askLatest(directory, { topic, topicId, key, partitions: [partition] }, limit, startedAt)
  if (own.record !== undefined) return
  throw expectationError(topic, -1, Number(elsewhere.record.offset), { partition: elsewhere.partition })
}
