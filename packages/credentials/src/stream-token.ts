/** Signed tokens for streams: what they say. Those who sign and the nodes that verify them share these rules. Pure. */
import { MillraceError, validateStreamName, validateTopicName } from '@millrace/record'

/** The header of the JWT. Its `typ` tells these tokens from the JWTs of others. */
export const STREAM_TOKEN_HEADER = { alg: 'EdDSA', typ: 'millrace-stream+jwt' } as const

/** The longest time from `iat` to `exp`. */
export const STREAM_TOKEN_TTL_MS_MAX = 3_600_000

/** What a token is for. The claims of the JWT have the same names. */
export interface StreamScope {
  readonly topic: string
  /**
   * Counts in whole parts between slashes. `user-7/` is for all streams below it, such as `user-7/chat-1`. `user-7` is for
   * those and for the stream of this name. Neither is for `user-70/chat-1`.
   */
  readonly prefix: string
  /** `write` is for creating, appending, closing and deleting, and includes `read`. */
  readonly allow: 'read' | 'write'
}

/** @throws MillraceError INVALID_ARGUMENT naming the field */
export function checkedScope({
  topic,
  prefix,
  allow,
}: Readonly<Partial<Record<keyof StreamScope, unknown>>>): StreamScope {
  if (typeof topic !== 'string') throw invalid('topic: must be the name of a topic')
  // An empty prefix is more often a missing id than the wish to open every stream.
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
