/** Checks whether grants cover the permission that a call requires. Pure. */
import { isWithinPrefix, type StreamScope } from '@millrace/credentials'
import { Permission } from '@millrace/proto'
import { type GrantInfo, grantedNames, grantedPermission, matchesName, wirePermission } from '@millrace/topics'
import { shortened } from '../base/support/shortened.ts'

/** The resource that a call accesses. An empty topic means none; an empty group means the whole topic. */
export interface Target {
  readonly topic: string
  readonly group: string
  /** The stream name, if the call concerns one stream. */
  readonly stream?: string
}

export const NO_TARGET: Target = { topic: '', group: '' }

/** Wildcard target that matches a grant for any topic or consumer group. No valid name contains this character. */
export const ANY = '\0'

/** Truncation limit for names in error messages, which may not have been validated yet. */
const SHOWN_BYTES_MAX = 300

export function isGranted(grants: readonly GrantInfo[], need: Permission, target: Target): boolean {
  if (need === Permission.KNOWN || need === Permission.KNOWN_OR_SIGNED) return true
  if (grants.some(({ permission }) => permission === 'administer')) return need < Permission.NODE
  switch (need) {
    case Permission.MONITOR:
      return grants.some(({ permission }) => permission === 'monitor')
    case Permission.BACKUP:
      return grants.some(({ permission }) => permission === 'backup')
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
      // A grant for one consumer group reveals the topic but not its other groups. A stream grant does not reveal the
      // topic, whose offsets and groups would expose other users' activity.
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
  return (
    need === Permission.MANAGE ||
    need === Permission.ERASE ||
    need === Permission.BACKUP ||
    need === Permission.ADMINISTER
  )
}

/** Whether a signed token's scope covers the call. Its signer must have the permission too. */
export function isInScope({ topic, prefix, allow }: StreamScope, need: Permission, target: Target): boolean {
  if (need === Permission.KNOWN_OR_SIGNED) return true
  const isAllowed = need === Permission.READ || (need === Permission.APPEND && allow === 'write')
  return isAllowed && target.topic === topic && target.stream !== undefined && isWithinPrefix(prefix, target.stream)
}

function coversStream(topics: string, target: Target): boolean {
  const { topic, group: streams = '' } = grantedNames(topics)
  // `ANY` as a target name matches every grant. These names come from the caller, who must not gain access by sending
  // it.
  if (target.stream === undefined || target.stream === ANY || target.topic === ANY) return false
  return matches(topic, target.topic) && matches(streams, target.stream)
}

/** @param topics the grant's name pattern (see {@link GrantInfo}); '' for cluster-wide permissions */
function covers(topics: string, target: Target): boolean {
  const { topic, group } = grantedNames(topics)
  return matches(topic, target.topic) && (group === undefined || matches(group, target.group))
}

/** @param pattern an exact name, or a prefix followed by `*`; '' matches nothing */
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
  [Permission.BACKUP, 'back up the cluster'],
  [Permission.ADMINISTER, 'administer the cluster'],
  [Permission.KNOW_TOPIC, 'see'],
  [Permission.NODE, 'do what only nodes of the cluster may do'],
  [Permission.JOIN, 'join the cluster as a node'],
])

/** Describes an action for error messages: `append to topic orders`, `consume topic orders as group billing`. */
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
