/** Handles InitProducerId for idempotent producers. */
import { randomBytes } from 'node:crypto'
import { type APIS, KafkaError } from '@millrace/kafka'
import type { HandlerOf } from '../kafka-call.ts'

const EPOCH_MAX = 32_766
const ID_BYTES = 6

export const initProducerId: HandlerOf<typeof APIS.initProducerId> = (
  _call,
  { transactionalId, producerId, producerEpoch },
) => {
  // Reject transactions with an authorisation error: librdkafka retries any other code indefinitely.
  if (transactionalId !== null)
    return { errorCode: KafkaError.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, producerId: -1, producerEpoch: -1 }
  const errorCode = KafkaError.NONE
  // A producer that lost track of its sequence numbers gets a new epoch, which fences its earlier batches.
  if (producerId >= 0 && producerEpoch < EPOCH_MAX) return { errorCode, producerId, producerEpoch: producerEpoch + 1 }
  return { errorCode, producerId: randomBytes(ID_BYTES).readUIntBE(0, ID_BYTES), producerEpoch: 0 }
}
