import { APIS, KafkaError } from '@millrace/kafka'
import type { HandlerOf } from '../kafka-call.ts'

/** librdkafka sends compressed batches only where the first format of records is offered, which it does not use then. */
const OFFERED_FROM: ReadonlyMap<number, number> = new Map([[APIS.produce.key, 0]])

interface ServedApi {
  readonly apiKey: number
  readonly minVersion: number
  readonly maxVersion: number
}

/** What this node serves. */
export const SERVED: readonly ServedApi[] = Object.values(APIS).map(({ key, versions: [minVersion, maxVersion] }) => {
  return { apiKey: key, minVersion: OFFERED_FROM.get(key) ?? minVersion, maxVersion }
})

export const apiVersions: HandlerOf<typeof APIS.apiVersions> = () => ({
  errorCode: KafkaError.NONE,
  apiKeys: SERVED,
})
