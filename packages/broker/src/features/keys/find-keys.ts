/** Looks keys up in other partitions, for a leader that evaluates key conditions or lets tombstones expire. */
import { LogService } from '@millrace/proto'
import { LIMITS } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { PartitionPeers } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

const ANSWER_TIMEOUT_MS = 2_000

export async function askKeys(
  context: BrokerContext,
  topic: string,
  partitions: readonly number[],
  keys: readonly Uint8Array[],
): ReturnType<PartitionPeers['findKeys']> {
  const places = []
  // Loop, because a response with large records covers only some of the keys.
  while (places.length < keys.length) {
    const [key, ...moreKeys]: Uint8Array[] = keys.slice(places.length, places.length + LIMITS.keysPerLookUpMax)
    const request = { topic, partitions: [...partitions], key: key!, moreKeys }
    const deadline = performance.now() + ANSWER_TIMEOUT_MS
    const answer = await context.call(LogService.method.latest, request, { deadline })
    for (const { record, partition } of [answer, ...answer.more])
      places.push(
        record && {
          partition,
          offset: Number(record.offset),
          timestamp: Number(record.timestamp),
          isTombstone: record.value === undefined,
        },
      )
  }
  return places
}
