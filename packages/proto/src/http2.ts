/** Re-exports `@millrace/connect-stream` under its originally released name. Node.js only. */
export {
  type Envelope,
  EnvelopeFlag,
  EnvelopeTooLongError,
  MessageReader,
  MessageWriter,
} from '@millrace/connect-stream'
export { appendStreamRequestParts, frameBatchParts, type MessageParts } from './message-parts.ts'
