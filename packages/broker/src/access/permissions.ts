/** Whether grants include what a call needs. Pure. */
import { isWithinPrefix, type StreamScope } from '@millrace/credentials'
import { Permission } from '@millrace/proto'
import { type GrantInfo, grantedNames, grantedPermission, matchesName, wirePermission } from '@millrace/topics'
import { shortened } from '../base/support/shortened.ts'

/** What a call is about. Empty: no topic, or the topic as a whole. */
export interface Target {
  readonly topic: string
  /** The consumer group. */
  readonly group: string
  /** The name of a stream, for calls about one. */
  readonly stream?: string
}

export const NO_TARGET: Target = { topic: '', group: '' }

/** Any topic or group that a grant is for. No name has this character. */
export const ANY = '\0'

/** A name that is shown may not have been validated yet. */
const SHOWN_BYTES_MAX = 300

export function isGranted(grants: readonly GrantInfo[], need: Permission, target: Target): boolean {
  if (need === Permission.KNOWN || need === Permission.KNOWN_OR_SIGNED) return true
  if (grants.some(({ permission }) => permission === 'administer')) return need < Permission.NODE
  switch (need) {
    case Permission.MONITOR:
      return grants.some(({ permission }) => permission === 'monitor')
    case Permission.APPEND:
    case Permission.READ:
      return grants.some(({ permission, topics }) =>
        permission === 'stream'
          ? coversStream(topics, target)
          : wirePermission(permission) === need && covers(topics, target),
      )
    case Permission.CONSUME:
    case Permission.MANAGE:
    case Permission.ERASE:
      return grants.some(({ permission, topics }) => wirePermission(permission) === need && covers(topics, target))
    case Permission.KNOW_TOPIC:
      // A caller with a permission for one group may know the topic, and none of the other groups.
      // A permission for streams shows nothing of the topic, whose offsets and groups tell what others do.
      return grants.some(
        ({ permission, topics }) =>
          permission !== 'stream' &&
          (target.group === '' ? matches(grantedNames(topics).topic, target.topic) : covers(topics, target)),
      )
    default:
      return false
  }
}

/** Whether the audit log records the changes that need this permission. */
export function isAct(need: Permission): boolean {
  return need === Permission.MANAGE || need === Permission.ERASE || need === Permission.ADMINISTER
}

/** Whether a signed token is for what a call needs. Its signer must have the permission, too. */
export function isInScope({ topic, prefix, allow }: StreamScope, need: Permission, target: Target): boolean {
  if (need === Permission.KNOWN_OR_SIGNED) return true
  const isAllowed = need === Permission.READ || (need === Permission.APPEND && allow === 'write')
  return isAllowed && target.topic === topic && target.stream !== undefined && isWithinPrefix(prefix, target.stream)
}

function coversStream(topics: string, target: Target): boolean {
  const { topic, group: streams = '' } = grantedNames(topics)
  // Callers choose these names, so ANY must not have its meaning here.
  if (target.stream === undefined || target.stream === ANY || target.topic === ANY) return false
  return matches(topic, target.topic) && matches(streams, target.stream)
}

/** @param topics as in {@link GrantInfo}; '' for permissions that are not for topics */
function covers(topics: string, target: Target): boolean {
  const { topic, group } = grantedNames(topics)
  return matches(topic, target.topic) && (group === undefined || matches(group, target.group))
}

/** @param pattern a name, or the beginning of names, followed by `*`; '': of no topic */
function matches(pattern: string, name: string): boolean {
  if (name === '' || pattern === '') return false
  if (name === ANY) return true
  return matchesName(pattern, name)
}

const WORDS: ReadonlyMap<Permission, string> = new Map<Permission, string>([
  [Permission.APPEND, 'append to'],
  [Permission.READ, 'read'],
  [Permission.CONSUME, 'consume'],
  [Permission.MANAGE, 'manage'],
  [Permission.ERASE, 'erase keys of'],
  [Permission.MONITOR, 'see the state of the cluster'],
  [Permission.ADMINISTER, 'administer the cluster'],
  [Permission.KNOW_TOPIC, 'see'],
  [Permission.NODE, 'do what only nodes of the cluster may do'],
  [Permission.JOIN, 'join the cluster as a node'],
])

/** For messages: `append to topic orders`, `consume topic orders as group billing`. */
export function described(need: Permission, { topic, group, stream }: Target): string {
  if (stream !== undefined)
    return `${need === Permission.READ ? 'read' : 'write to'} stream ${shortened(stream, SHOWN_BYTES_MAX)} of topic ${shortened(topic, SHOWN_BYTES_MAX)}`
  const words = WORDS.get(need) ?? 'use the cluster'
  if (topic === '') return words
  if (topic === ANY) return `take part in group ${group}`
  if (group === '' || group === ANY) return `${words} topic ${topic}`
  return need === Permission.CONSUME
    ? `consume topic ${topic} as group ${group}`
    : `${words} group ${group} of topic ${topic}`
}

/** The name of a permission that can be granted, as in `--allow`. */
export function nameOf(need: Permission): string {
  return grantedPermission(need) ?? ''
}
