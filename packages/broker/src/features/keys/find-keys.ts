/** Asks other partitions whether they have keys, for a leader that decides conditions. */
import { LogService } from '@millrace/proto'
import { LIMITS } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { PartitionPeers } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

const ANSWER_TIMEOUT_MS = 2_000

/** @throws MillraceError */
export async function askKeys(
  context: BrokerContext,
  topic: string,
  partitions: readonly number[],
  keys: readonly Uint8Array[],
): ReturnType<PartitionPeers['findKeys']> {
  const places = []
  // An answer ends early where records are large.
  while (places.length < keys.length) {
    const [key, ...moreKeys]: Uint8Array[] = keys.slice(places.length, places.length + LIMITS.keysPerLookUpMax)
    const request = { topic, partitions: [...partitions], key: key!, moreKeys }
    const deadline = performance.now() + ANSWER_TIMEOUT_MS
    const answer = await context.call(LogService.method.latest, request, { deadline })
    for (const { record, partition } of [answer, ...answer.more])
      places.push(record && { partition, offset: Number(record.offset) })
  }
  return places
}
