import { MillraceError } from '@millrace/record'

/** The UNKNOWN_TOPIC error for a name that the catalogue lacks. */
export function unknownTopicError(topic: string): MillraceError {
  const remedy = `check the name, or create the topic with topics.ensure() or: millrace topics create ${topic}`
  return new MillraceError('UNKNOWN_TOPIC', `there is no topic ${topic}; ${remedy}`, { details: { topic } })
}
