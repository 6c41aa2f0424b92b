export { BatchError, type BatchFault } from './batch/batch-error.ts'
export {
  compressBatch,
  encodeBatch,
  encodeEmptyBatch,
  encodeMarker,
  type KafkaHeader,
  type KafkaRecord,
  openRecords,
  type RecordBatch,
  readBatch,
} from './batch/record-batch.ts'
export { COMPRESSIONS, type Compression } from './batch/unpack.ts'
export {
  answerTo,
  encodeResponseInSteps,
  type RequestHeader,
  readBody,
  readBodyInSteps,
  readHead,
} from './codec/envelope.ts'
export { MessageSplitter } from './codec/message-splitter.ts'
export { LimitError, ProtocolError } from './codec/protocol-error.ts'
export type { Reader } from './codec/reader.ts'
export { inSteps, type Pause } from './codec/steps.ts'
export { Writer } from './codec/writer.ts'
export * from './groups/index.ts'
export { KafkaError } from './messages/error-codes.ts'
export type { Api, DraftOf, Field, Fields, MessageOf } from './messages/fields.ts'
export { APIS, apiOf } from './messages/index.ts'
export { itemsMaxOf, REQUEST_LIMITS } from './messages/request-limits.ts'
