/**
 * Who may see and use a group. Permissions are for the groups of a topic, and a Kafka group has only a name. So it needs the
 * permission for the topics that its members name, and for those in which it has positions.
 *
 * Whoever may consume a topic can make a group of any name there, with the SDK. That must not shut out the team that uses the
 * name for other topics. Therefore a position counts only in a topic that a member may consume, and without members the
 * permission for one of the topics with positions is enough.
 */
import { KafkaError } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { validateGroupName } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { ANY } from '../../access/permissions.ts'
import type { KafkaCall } from '../kafka-call.ts'
import { coordinatorError } from '../kafka-error.ts'
import type { CoordinatedGroup } from './coordinated-group.ts'

/** Only a permission for all topics includes this name. */
const ALL_TOPICS = '*'

/** Why a member's request is refused, whatever groups there are. */
export function refusalOf({ access, node }: KafkaCall, group: string): KafkaError | undefined {
  try {
    validateGroupName(group)
  } catch {
    return KafkaError.INVALID_GROUP_ID
  }
  try {
    access.require(Permission.CONSUME, ANY, group)
  } catch (error) {
    return coordinatorError(error, 'group')
  }
  return node.coordinator.term === 0 ? KafkaError.NOT_COORDINATOR : undefined
}

/** Those in which the group has positions. The caller may not be allowed to know them. */
export function storedTopics({ node }: KafkaCall, group: string): readonly TopicInfo[] {
  const { topics } = node.context
  return topics.list().filter(({ id }) => topics.consumers.find(id, group) !== undefined)
}

/** A topic for which the caller lacks what it needs for this group; undefined: there is none. Not for answers. */
export function closedTopic(call: KafkaCall, need: Permission, group: CoordinatedGroup): string | undefined {
  const { access } = call
  if (need !== Permission.MANAGE && group.hasMemberOf(access)) return undefined
  const isClosed = (topic: string): boolean => !access.may(need, topic, group.name)
  if (!isClosed(ALL_TOPICS)) return undefined
  const stored = storedTopics(call, group.name).map(({ name }) => name)
  if (group.classic.isEmpty) return stored.every(isClosed) ? stored[0] : undefined
  const topics = [...group.topics, ...stored.filter(topic => group.mayConsume(topic))]
  // Members that name no topic may read any.
  return topics.length === 0 ? ALL_TOPICS : topics.find(isClosed)
}

/** For what cannot be answered as if the group did not exist. @throws MillraceError PERMISSION_DENIED */
export function requireGroup(call: KafkaCall, need: Permission, group: CoordinatedGroup): void {
  const topic = closedTopic(call, need, group)
  if (topic !== undefined) call.access.require(need, topic, group.name)
}

/** The group as the caller may find it: one that is closed has no members, like one that does not exist. */
export function visibleGroup(call: KafkaCall, need: Permission, name: string): CoordinatedGroup {
  const { coordinator } = call.node
  const group = coordinator.find(name)
  return group.classic.isEmpty || closedTopic(call, need, group) === undefined ? group : coordinator.empty(name)
}
