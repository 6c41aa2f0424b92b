import { APIS, KafkaError } from '@millrace/kafka'
import type { HandlerOf } from '../kafka-call.ts'

/**
 * Advertise Produce from version 0: librdkafka compresses only if the oldest record format is offered, although it
 * never uses it.
 */
const OFFERED_FROM: ReadonlyMap<number, number> = new Map([[APIS.produce.key, 0]])

interface ServedApi {
  readonly apiKey: number
  readonly minVersion: number
  readonly maxVersion: number
}

/** The Kafka APIs and version ranges that this node advertises. */
export const SERVED: readonly ServedApi[] = Object.values(APIS).map(({ key, versions: [minVersion, maxVersion] }) => {
  return { apiKey: key, minVersion: OFFERED_FROM.get(key) ?? minVersion, maxVersion }
})

export const apiVersions: HandlerOf<typeof APIS.apiVersions> = () => ({
  errorCode: KafkaError.NONE,
  apiKeys: SERVED,
})
