/**
 * Authorisation for Kafka consumer groups. Permissions are per topic and group, but a Kafka group has only a name.
 * Access therefore requires permission for the topics that its members name and for those with committed offsets.
 *
 * Any consumer of a topic can create a group of any name there with the SDK. That must neither lock out a team using
 * the name for other topics, nor expose that team's group. So the check ignores topics with committed offsets that no
 * member may consume. For a group without members, it uses the topic in which the name was used first.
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

/** Checks name, permission and coordinator for a consumer group request, independently of whether the group exists. */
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

/** The topics in which the consumer group has stored positions, including those that the caller may not see. */
export function storedTopics({ node }: KafkaCall, group: string): readonly TopicInfo[] {
  const { topics } = node.context
  return topics.list().filter(({ id }) => topics.consumers.find(id, group) !== undefined)
}

/** Whether the consumer group has stored positions in a topic where the caller may see it. */
export function isStored(call: KafkaCall, group: string): boolean {
  return storedTopics(call, group).some(({ name }) => call.access.may(Permission.KNOW_TOPIC, name, group))
}

/** The topic in which the consumer group was first created. */
function firstTopic(call: KafkaCall, group: string): string | undefined {
  const { consumers } = call.node.context.topics
  const ageIn = ({ id }: TopicInfo): number => consumers.find(id, group)!.id
  return storedTopics(call, group).toSorted((a, b) => ageIn(a) - ageIn(b))[0]?.name
}

/**
 * Finds a topic of the consumer group for which the caller lacks the permission, if any. Never reveal it in a response.
 */
export function forbiddenTopic(call: KafkaCall, need: Permission, group: CoordinatedGroup): string | undefined {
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
  // Members without a subscription could read any topic, so require permission for all.
  return topics.length === 0 ? ALL_TOPICS : topics.find(isClosed)
}

/**
 * Requires permission for a consumer group's topics. Used for requests whose denial cannot be disguised as "no such
 * group".
 * @throws MillraceError PERMISSION_DENIED
 */
export function requireGroup(call: KafkaCall, need: Permission, group: CoordinatedGroup): void {
  const topic = forbiddenTopic(call, need, group)
  if (topic !== undefined) call.access.require(need, topic, group.name)
}

/** The consumer group as the caller sees it: without permission it appears empty, like one that does not exist. */
export function visibleGroup(call: KafkaCall, need: Permission, name: string): CoordinatedGroup {
  const { coordinator } = call.node
  const group = coordinator.find(name)
  return group.classic.isEmpty || forbiddenTopic(call, need, group) === undefined ? group : coordinator.empty(name)
}

/**
 * Returns the Kafka consumer group for a member's request, or an empty one if the caller may not see it. Notes the
 * credentials with which the member now calls.
 */
export function groupOfMember(call: KafkaCall, name: string, memberId: string): CoordinatedGroup {
  const group = visibleGroup(call, Permission.CONSUME, name)
  group.renew(memberId, call.access)
  return group
}
