import { MillraceError } from '@millrace/record'

/** The remedy for an unknown topic that the caller wants to alter or delete, and so should not create. */
export const CHECK_TOPIC_NAME = 'check the name with: millrace topics list'

/**
 * The UNKNOWN_TOPIC error for a name that the catalogue lacks. Its advice always mentions the flag for a key index,
 * because a client's metadata lookup does not reveal whether it will need one.
 */
export function unknownTopicError(topic: string): MillraceError {
  const remedy = `check the name, or create the topic with topics.ensure() or: millrace topics create ${topic} (add --keys for calls by key and for streams)`
  return new MillraceError('UNKNOWN_TOPIC', `there is no topic ${topic}; ${remedy}`, { details: { topic } })
}
