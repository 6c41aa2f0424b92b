/** Implements `topic.latest()`. */
import { toCaller } from '../../base/caller-error.ts'
import { fetchLatest } from '../../cluster/latest-call.ts'
import { DecodedColumns } from '../../reader/read-message.ts'
import { positionToken } from '../../reader/read-position.ts'
import type { ReaderContext } from '../../reader/reader-context.ts'
import { ReceivedRecord, type RecordOrigin } from '../../reader/received-record.ts'

/**
 * Returns the newest record of a key, or undefined if there is none.
 * @throws the errors of `fetchLatest`
 */
export async function latestRecord<T, K>(
  { directory, connectTimeoutMs }: ReaderContext,
  source: Pick<RecordOrigin<T, K>, 'topic' | 'valueCodec' | 'keyCodec'>,
  key: Uint8Array,
  { signal, withControl }: { readonly signal: AbortSignal | undefined; readonly withControl: boolean },
): Promise<ReceivedRecord<T, K> | undefined> {
  const query = { topic: source.topic, topicId: 0, key, partitions: [], withControl }
  const limit = { name: 'connectTimeoutMs', ms: connectTimeoutMs, signal }
  const { record, partition, topicId, timeline } = await fetchLatest(directory, query, limit).catch(toCaller)
  // If the topic was recreated, drop its stale metadata: a conditional append often follows and must reach the new
  // topic.
  const known = directory.known(source.topic)
  if (known !== undefined && known.id < topicId) directory.forgetReplaced(source.topic, known.id)
  if (record === undefined) return undefined
  const positionAfter = (offset: number): string =>
    positionToken([[partition, { at: 'offset', offset: offset + 1, timeline }]], 0, Number(topicId))
  const origin = { ...source, partition, positionAfter }
  return new ReceivedRecord(origin, new DecodedColumns([record]), 0, Number(record.offset), Number(record.timestamp))
}
