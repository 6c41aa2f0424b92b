/** The rules for names of topics and consumer groups. Topic names can be used unchanged in URLs, file names and shells. */
import { MillraceError } from './errors.ts'
import { LIMITS } from './limits.ts'

const TOPIC_NAME = /^[a-zA-Z0-9_][a-zA-Z0-9._-]*$/
const GROUP_NAME = /^[\x20-\x7e]+$/

/** The naming rule for topics, for error messages and help texts. */
export const TOPIC_NAME_RULE: string = `1 to ${LIMITS.topicNameBytesMax} of the characters a–z A–Z 0–9 . _ - and a letter, digit or _ first`

const GROUP_NAME_RULE = `1 to ${LIMITS.groupNameBytesMax} printable ASCII characters`

/**
 * Checks a topic name: 1 to `LIMITS.topicNameBytesMax` characters of `a–z A–Z 0–9 . _ -`, starting with a letter, digit
 * or `_`. Names are case sensitive.
 *
 * @throws INVALID_NAME with the name and the rule
 */
export function validateTopicName(name: string): void {
  if (name.length > LIMITS.topicNameBytesMax || !TOPIC_NAME.test(name))
    throw invalidName('topic', name, TOPIC_NAME_RULE)
}

/** Checks the name of a consumer group, which a Kafka client may have chosen. @throws INVALID_NAME with the name and the rule */
export function validateGroupName(name: string): void {
  if (name.length > LIMITS.groupNameBytesMax || !GROUP_NAME.test(name))
    throw invalidName('group', name, GROUP_NAME_RULE)
}

/**
 * Checks the name of a consumer group created by a Millrace client, which must follow the stricter rule for topic
 * names.
 */
export function validateNewGroupName(name: string): void {
  if (name.length > LIMITS.groupNameBytesMax || !TOPIC_NAME.test(name))
    throw invalidName('group', name, TOPIC_NAME_RULE)
}

/** Characters of an overlong name that its error message shows. */
const SHOWN_CHARACTERS = 140

function invalidName(what: string, name: string, rule: string): MillraceError {
  const shown = name.length > LIMITS.topicNameBytesMax ? `${name.slice(0, SHOWN_CHARACTERS)}…` : name
  return new MillraceError('INVALID_NAME', `${what} name ${JSON.stringify(shown)}: must be ${rule}`, {
    details: { name: shown, rule },
  })
}
