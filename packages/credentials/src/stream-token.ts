/** The claims of stream tokens, and the rules that signers and verifying nodes share. Pure. */
import { MillraceError, validateStreamName, validateTopicName } from '@millrace/record'

/** The JWT header. Its `typ` distinguishes stream tokens from other JWTs. */
export const STREAM_TOKEN_HEADER = { alg: 'EdDSA', typ: 'millrace-stream+jwt' } as const

/** Maximum lifetime of a stream token, from `iat` to `exp`. */
export const STREAM_TOKEN_TTL_MS_MAX = 3_600_000

/** The access that a stream token grants. The JWT's claims have the same names. */
export interface StreamScope {
  /** The topic that holds the streams. */
  readonly topic: string
  /**
   * The stream name prefix, matched in whole path segments. `user-7/` covers all streams below it, such as
   * `user-7/chat-1`. `user-7` also covers the stream with exactly that name. Neither covers `user-70/chat-1`.
   */
  readonly prefix: string
  /** `write` allows creating, appending, closing and deleting, and includes `read`. */
  readonly allow: 'read' | 'write'
}

/** @throws MillraceError INVALID_ARGUMENT naming the field */
export function checkedScope({
  topic,
  prefix,
  allow,
}: Readonly<Partial<Record<keyof StreamScope, unknown>>>): StreamScope {
  if (typeof topic !== 'string') throw invalid('topic: must be the name of a topic')
  // An empty prefix is more likely a missing id than an intent to grant access to every stream.
  if (typeof prefix !== 'string' || prefix === '')
    throw invalid('prefix: must be the name of a stream, or the beginning of names, such as user-7/')
  if (prefix.endsWith('*')) throw invalid('prefix: leave the * out: user-7/ is for all streams below it')
  if (allow !== 'read' && allow !== 'write') throw invalid('allow: must be "read" or "write", which includes reading')
  checkName('topic', topic, validateTopicName)
  checkName('prefix', prefix.replace(/\/$/, ''), validateStreamName)
  return { topic, prefix, allow }
}

/** Whether a stream is within the prefix of a {@link StreamScope}. */
export function isWithinPrefix(prefix: string, stream: string): boolean {
  if (!stream.startsWith(prefix)) return false
  return prefix.endsWith('/') || stream.length === prefix.length || stream[prefix.length] === '/'
}

function checkName(field: string, name: string, validate: (name: string) => void): void {
  try {
    validate(name)
  } catch (error) {
    throw error instanceof MillraceError ? invalid(`${field}: ${error.message}`) : error
  }
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}
