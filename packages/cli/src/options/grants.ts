/** Parses and formats permission grants: `append:orders.*`, `consume:orders/billing`, `stream:chats/*`, `monitor`. */
import { type Grant, Permission } from '@millrace/proto'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

const FOR_TOPICS = {
  append: Permission.APPEND,
  read: Permission.READ,
  consume: Permission.CONSUME,
  manage: Permission.MANAGE,
  erase: Permission.ERASE,
  stream: Permission.STREAM,
} as const
const FOR_CLUSTER = {
  monitor: Permission.MONITOR,
  backup: Permission.BACKUP,
  administer: Permission.ADMINISTER,
} as const
const PERMISSIONS: Readonly<Record<string, Permission>> = { ...FOR_TOPICS, ...FOR_CLUSTER }

/** @throws CliError for an invalid grant; for an unknown permission, it suggests the closest name */
export async function parseGrant(text: string): Promise<Pick<Grant, 'permission' | 'topics'>> {
  const [name = '', ...rest] = text.split(':')
  const permission = Object.hasOwn(PERMISSIONS, name) ? PERMISSIONS[name] : undefined
  if (permission === undefined) {
    // The broker is imported only for this error message, to keep startup fast.
    const { nearestName } = await import('@millrace/broker')
    const nearest = nearestName(name, Object.keys(PERMISSIONS))
    const hint = nearest === undefined ? '' : `; did you mean ${nearest}?`
    throw refused(text, `there is no permission "${name}"${hint} There are ${KNOWN}`)
  }
  const topics = rest.join(':')
  if (Object.hasOwn(FOR_CLUSTER, name)) {
    if (rest.length > 0) throw refused(text, `${name} is for the whole cluster, not for topics`)
    return { permission, topics: '' }
  }
  if (permission === Permission.STREAM) {
    // The cluster validates the stream names.
    if (topics.includes('/')) return { permission, topics }
    throw refused(text, 'specify the topic and streams, such as stream:chats/* or stream:chats/user-7/*')
  }
  if (topics === '') throw refused(text, `specify the topics, such as ${name}:orders, ${name}:orders.* or ${name}:*`)
  if (!topics.split('/').every(names => /^[^*]*\*?$/.test(names)))
    throw refused(text, 'a * may only be the last character of a name')
  if (topics.includes('/') && permission !== Permission.CONSUME)
    throw refused(
      text,
      `only consume can be for one consumer group, as in consume:${topics}, and only stream for streams`,
    )
  return { permission, topics }
}

const KNOWN = `${Object.keys(FOR_TOPICS).join(', ')}, each with topics as in read:orders.*, and ${Object.keys(FOR_CLUSTER).join(', ')}`

export function grantText({ permission, topics }: Pick<Grant, 'permission' | 'topics'>): string {
  const known = Object.entries(PERMISSIONS).find(([, value]) => value === permission)
  const name = known?.[0] ?? `permission ${permission}`
  return topics === '' ? name : `${name}:${topics}`
}

function refused(text: string, why: string): CliError {
  return new CliError(`--allow ${text}: ${why}`, EXIT.usage)
}
