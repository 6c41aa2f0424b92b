/** Positions of groups are committed, read and deleted. */
import {
  assignment,
  JOIN_AT_ONCE,
  joinRequest,
  subscription,
} from '../../../../packages/broker/src/testing/kafka-teams.ts'
import { APIS, encodeBatch } from '../../../../packages/kafka/src/index.ts'
import type { Conversation } from './conversation.ts'

const TOPIC = 'positions'

function position(committedOffset: number, more: object = {}, name = TOPIC) {
  return [{ name, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '', ...more }] }]
}

function committed(server: Conversation, about: string, groupId: string, version = 7, name = TOPIC) {
  const topics = [{ name, partitionIndexes: [0, 1] }]
  return server.ask(about, APIS.offsetFetch, { groupId, topics, groups: [{ groupId, topics }] }, version)
}

export async function askAboutPositions(server: Conversation): Promise<void> {
  await server.createTopic(TOPIC, 2)
  const records = encodeBatch(0, new Array(10).fill({ timestamp: Date.now(), key: null, value: null, headers: [] }))
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }]
  await server.client.ask(APIS.produce, { acks: -1, timeoutMs: 60_000, topicData })
  await askAsTool(server)
  await askAsMember(server)
}

async function askAsTool(server: Conversation): Promise<void> {
  const groupId = 'tool'
  const commit = (about: string, topics: ReturnType<typeof position>, version?: number) =>
    server.ask(about, APIS.offsetCommit, { groupId, topics }, version)
  await committed(server, 'an unknown group', groupId)
  await commit('with a text', position(5, { committedMetadata: 'five' }), 2)
  for (const version of [1, 7, 9]) await committed(server, `version ${version}`, groupId, version)
  await server.ask('all topics', APIS.offsetFetch, { groupId, topics: null }, 7)
  await committed(server, 'an unknown topic', groupId, 7, 'unknown')
  await commit('an unknown topic', position(1, {}, 'unknown'))
  await commit('an unknown partition', position(1, { partitionIndex: 7 }))
  await commit('a text that is too long', position(1, { committedMetadata: 'x'.repeat(5_000) }))
  await commit('beyond the end', position(50))
  await committed(server, 'beyond the end', groupId)
  await commit('backwards', position(2, { committedMetadata: null }))
  await committed(server, 'after going back', groupId)
  await server.client.ask(APIS.deleteRecords, {
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 4 }] }],
    timeoutMs: 60_000,
  })
  await committed(server, 'before the beginning', groupId)
  await server.ask('a group with positions only', APIS.describeGroups, { groups: [groupId] })
  await server.ask('a group with positions only', APIS.deleteGroups, { groupsNames: [groupId] })
  await committed(server, 'a deleted group', groupId)
}

async function askAsMember(server: Conversation): Promise<void> {
  const groupId = 'readers'
  const joined = await server.client.ask(APIS.joinGroup, joinRequest(groupId, subscription(TOPIC)), JOIN_AT_ONCE)
  const { memberId, generationId } = joined
  const assignments = [{ memberId, assignment: assignment(TOPIC) }]
  await server.client.ask(APIS.syncGroup, { groupId, memberId, generationId, assignments }, 3)
  const member = { groupId, memberId, generationIdOrMemberEpoch: generationId, topics: position(6) }
  await server.ask('a member', APIS.offsetCommit, member)
  await server.ask('a wrong generation', APIS.offsetCommit, { ...member, generationIdOrMemberEpoch: 9 })
  await server.ask('an unknown member', APIS.offsetCommit, { ...member, memberId: 'stranger' })
  await server.ask('a tool, while there are members', APIS.offsetCommit, { groupId, topics: position(7) })
  await server.ask('a member of an unknown group', APIS.offsetCommit, { ...member, groupId: 'nobody' })
  await committed(server, 'what a member has committed', groupId)
  await askToDelete(server, 'while members read the topic', groupId)
  await server.client.ask(APIS.leaveGroup, { groupId, members: [{ memberId }] })
  await server.ask('a group whose members have left', APIS.describeGroups, { groups: [groupId] })
  await server.ask('all groups', APIS.listGroups, {})
  await askToDelete(server, 'an unknown group', 'nobody')
  await askToDelete(server, 'an unknown topic', groupId, 'unknown')
  await askToDelete(server, 'a position', groupId)
  await committed(server, 'a deleted position', groupId)
}

function askToDelete(server: Conversation, about: string, groupId: string, name = TOPIC) {
  return server.ask(about, APIS.offsetDelete, { groupId, topics: [{ name, partitions: [{ partitionIndex: 0 }] }] })
}
