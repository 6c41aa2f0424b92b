/**
 * Who may see and use a group. Permissions are for the groups of a topic, and a Kafka group has only a name. So it needs the
 * permission for the topics that its members name, and for those in which it has positions.
 *
 * Any consumer of a topic can create a group of any name there, with the SDK. That must neither shut out the team that uses
 * the name for other topics, nor open its group. Therefore a position counts only in a topic that a member may consume, and
 * without members in the topic where the group was made first.
 */
import { KafkaError } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { validateGroupName } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { ANY } from '../../../access/permissions.ts'
import type { KafkaCall } from '../kafka-call.ts'
import { coordinatorError } from '../kafka-error.ts'
import type { CoordinatedGroup } from './coordinated-group.ts'
import { ALL_TOPICS } from './member-rights.ts'

/** Why a request about a group is refused, whatever groups there are. */
export function refusalOf(
  { access, node }: KafkaCall,
  group: string,
  need: Permission = Permission.CONSUME,
): KafkaError | undefined {
  try {
    validateGroupName(group)
  } catch {
    return KafkaError.INVALID_GROUP_ID
  }
  try {
    access.require(need, ANY, group)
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

/** Whether the group has positions in a topic for which the caller may know it. */
export function isStored(call: KafkaCall, group: string): boolean {
  return storedTopics(call, group).some(({ name }) => call.access.may(Permission.KNOW_TOPIC, name, group))
}

/** The name of the one in which it was made first. */
function firstTopic(call: KafkaCall, group: string): string | undefined {
  const { consumers } = call.node.context.topics
  const ageIn = ({ id }: TopicInfo): number => consumers.find(id, group)!.id
  return storedTopics(call, group).toSorted((a, b) => ageIn(a) - ageIn(b))[0]?.name
}

/** A topic for which the caller lacks what it needs for this group; undefined: there is none. Not for answers. */
export function closedTopic(call: KafkaCall, need: Permission, group: CoordinatedGroup): string | undefined {
  const { access } = call
  if (need !== Permission.MANAGE && group.hasMemberOf(access)) return undefined
  const isClosed = (topic: string): boolean => !access.may(need, topic, group.name)
  if (!isClosed(ALL_TOPICS)) return undefined
  if (group.classic.isEmpty) {
    const first = firstTopic(call, group.name)
    return first !== undefined && isClosed(first) ? first : undefined
  }
  const stored = storedTopics(call, group.name).map(({ name }) => name)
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

/** As {@link visibleGroup}, for a request of a member, which may come with a new token. */
export function groupOfMember(call: KafkaCall, name: string, memberId: string): CoordinatedGroup {
  const group = visibleGroup(call, Permission.CONSUME, name)
  group.renew(memberId, call.access)
  return group
}
