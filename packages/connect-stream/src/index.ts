/** Streams of the Connect protocol on node:http2, for clients and servers. Only for Node. */
export {
  ENVELOPE_HEADER_BYTES,
  type Envelope,
  EnvelopeFlag,
  EnvelopeReader,
  EnvelopeTooLongError,
} from './envelope-reader.ts'
export { allowLateIteration } from './late-iteration.ts'
export { type HeldMessages, IncompleteMessageError, MessageReader } from './message-reader.ts'
export { ConnectionQueue, MessageWriter, PIECE_BYTES } from './message-writer.ts'
export { CLIENT_SESSION_MEGABYTES_MAX } from './session-memory.ts'
