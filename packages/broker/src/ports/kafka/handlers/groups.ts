/** DescribeGroups, ListGroups and DeleteGroups. Only the coordinator knows any consumer groups. */
import { type APIS, type ClassicGroup, CONSUMER_PROTOCOL, KafkaError } from '@millrace/kafka'
import { GroupService, Permission } from '@millrace/proto'
import { ANY } from '../../../access/permissions.ts'
import { forbiddenTopic, isStored, requireGroup, storedTopics, visibleGroup } from '../groups/group-rights.ts'
import { GrowingAnswer } from '../groups/growing-answer.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { coordinatorError, errorAnswer } from '../kafka-error.ts'
import { mapRequestItems } from './request-items.ts'

const { KNOW_TOPIC, MANAGE } = Permission
/** How a consumer group with committed offsets but no members is reported. */
const STORED = { groupState: 'Empty', protocolType: CONSUMER_PROTOCOL } as const

export const describeGroups: HandlerOf<typeof APIS.describeGroups> = async (call, { groups }) => {
  const size = new GrowingAnswer(call)
  const describe = (groupId: string) => {
    try {
      call.access.require(KNOW_TOPIC, ANY, groupId)
    } catch (error) {
      return { groupId, errorCode: coordinatorError(error, 'group') }
    }
    if (call.node.coordinator.term === 0) return { groupId, errorCode: KafkaError.NOT_COORDINATOR }
    const { classic } = visibleGroup(call, KNOW_TOPIC, groupId)
    if (classic.isEmpty)
      return { groupId, errorCode: KafkaError.NONE, ...(isStored(call, groupId) ? STORED : { groupState: 'Dead' }) }
    const group = described(classic)
    const fits = size.add(group.members.reduce((sum, member) => sum + sizeOf(member), 0))
    return { groupId, ...(fits ? group : { errorCode: KafkaError.COORDINATOR_LOAD_IN_PROGRESS }) }
  }
  return { groups: await mapRequestItems(call, [...new Set(groups)], 1, describe) }
}

/**
 * As in Kafka, assignments are reported only for a Stable consumer group; otherwise they belong to the previous
 * generation.
 */
function described({ state, protocolType, protocol, members }: ClassicGroup) {
  const isStable = state === 'Stable'
  return {
    errorCode: KafkaError.NONE,
    groupState: state,
    protocolType,
    protocolData: isStable ? protocol : '',
    members: members.map(member => ({
      memberId: member.id,
      groupInstanceId: member.request.instanceId,
      clientId: member.request.clientId,
      clientHost: `/${member.request.address}`,
      ...(isStable && { memberMetadata: member.metadataFor(protocol), memberAssignment: member.assignment }),
    })),
  }
}

function sizeOf(member: Readonly<Record<string, string | Uint8Array | null | undefined>>): number {
  return Object.values(member).reduce((sum, field) => sum + (field?.length ?? 0), 0)
}

const CLASSIC = 'classic'

export const listGroups: HandlerOf<typeof APIS.listGroups> = async (call, { statesFilter, typesFilter }) => {
  const { access, node } = call
  const { coordinator, context } = node
  const [states, types] = [filterOf(statesFilter), filterOf(typesFilter)]
  // Report an error while there is no coordinator: tools query every node, and would conclude that there are no
  // consumer groups.
  if (coordinator.term === 0 && [0, context.nodeId].includes(context.topics.catalogue.leaderNode))
    return { errorCode: KafkaError.COORDINATOR_LOAD_IN_PROGRESS }
  if (coordinator.term === 0 || !types(CLASSIC)) return { errorCode: KafkaError.NONE, groups: [] }
  const found = new Map<string, { readonly groupState: string; readonly protocolType: string }>()
  const topics = new Map(context.topics.list().map(({ id, name }) => [id, name]))
  await mapRequestItems(call, context.topics.consumers.list(), 1, ({ topicId, name }) => {
    if (!found.has(name) && access.may(KNOW_TOPIC, topics.get(topicId), name)) found.set(name, STORED)
  })
  await mapRequestItems(call, coordinator.list(), 1, group => {
    const { isEmpty, state: groupState, protocolType } = group.classic
    if (!isEmpty && forbiddenTopic(call, KNOW_TOPIC, group) === undefined)
      found.set(group.name, { groupState, protocolType })
  })
  const groups = [...found].flatMap(([groupId, group]) =>
    states(group.groupState) ? [{ groupId, ...group, groupType: CLASSIC }] : [],
  )
  return { errorCode: KafkaError.NONE, groups }
}

/** As in Kafka, a filter ignores case and surrounding spaces, and an empty filter matches everything. */
function filterOf(words: readonly string[]): (word: string) => boolean {
  const wanted = new Set(words.map(word => word.trim().toLowerCase()))
  return word => wanted.size === 0 || wanted.has(word.toLowerCase())
}

const CONCURRENT_DELETIONS = 16

/** Deletes consumer groups' committed offsets in all topics. */
export const deleteGroups: HandlerOf<typeof APIS.deleteGroups> = async (call, { groupsNames }) => ({
  results: await mapRequestItems(call, [...new Set(groupsNames)], CONCURRENT_DELETIONS, async groupId => {
    return { groupId, errorCode: await deleteGroup(call, groupId) }
  }),
})

async function deleteGroup(call: KafkaCall, group: string): Promise<KafkaError> {
  const { access, node } = call
  const { context, coordinator } = node
  if (coordinator.term === 0) return KafkaError.NOT_COORDINATOR
  try {
    access.require(MANAGE, ANY, group)
    if (visibleGroup(call, KNOW_TOPIC, group).classic.isEmpty && !isStored(call, group))
      return KafkaError.GROUP_ID_NOT_FOUND
    const coordinated = coordinator.find(group)
    requireGroup(call, MANAGE, coordinated)
    if (!coordinated.classic.isEmpty) return KafkaError.NON_EMPTY_GROUP
    const topics = storedTopics(call, group)
    // Check every topic's permission first, so that a denial deletes nothing.
    for (const { name } of topics) access.require(MANAGE, name, group)
    for (const { name: topic } of topics)
      await context.call(GroupService.method.deleteGroup, { topic, group }, { access })
    return KafkaError.NONE
  } catch (error) {
    return errorAnswer(error, 'group').errorCode
  }
}
