/** What one caller can make a coordinator keep, and what long lists of names cost. */
import { APIS, KafkaError } from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { commit, JOIN_AT_ONCE, joinAlone, joinRequest, KafkaTeams, subscription } from '../../../testing/kafka-teams.ts'

const { NONE, INVALID_REQUEST, COORDINATOR_NOT_AVAILABLE, MEMBER_ID_REQUIRED } = KafkaError
const MIB = 1_048_576
/** A caller gets a quarter, and may keep half of that. */
const SETTINGS = { 'limits.heldBytesMax': 16 * MIB }

let teams: KafkaTeams
let admin: ProtocolClient
beforeAll(async () => {
  teams = await KafkaTeams.start({ settings: SETTINGS, topics: { orders: { partitions: 1 } } })
  admin = await teams.connect()
})
afterAll(() => teams.close())

const join = (client: ProtocolClient, groupId: string, bytes: number, rest = {}) =>
  client.ask(APIS.joinGroup, joinRequest(groupId, Buffer.alloc(bytes), rest), JOIN_AT_ONCE)

test('a member that says too much is refused', async () => {
  const topics = Array.from({ length: 10_001 }, (_, at) => `t${at}`)
  for (const request of [
    joinRequest('large', Buffer.alloc(2 * MIB + 1)),
    joinRequest('large', subscription(...topics)),
    joinRequest('large', subscription(), { groupInstanceId: 'x'.repeat(1_025) }),
    joinRequest('large', subscription(), { protocols: Array(17).fill({ name: 'range' }) }),
  ])
    expect(await admin.ask(APIS.joinGroup, request)).toMatchObject({ errorCode: INVALID_REQUEST })
})

test('members count against their caller until they leave or are lost, and others do not notice', async () => {
  const client = await teams.team('members', 'consume:orders')
  const { memberId } = await join(client, 'a', 1.5 * MIB)
  expect(await join(client, 'b', MIB)).toMatchObject({ errorCode: COORDINATOR_NOT_AVAILABLE })
  expect(await join(admin, 'c', MIB)).toMatchObject({ errorCode: NONE })
  expect(await join(client, 'a', 1.5 * MIB + 1, { memberId })).toMatchObject({ errorCode: NONE })
  await client.ask(APIS.leaveGroup, { groupId: 'a', members: [{ memberId }] })
  expect(await join(client, 'b', 1.5 * MIB, { sessionTimeoutMs: 100 })).toMatchObject({ errorCode: NONE })
  await vi.waitUntil(async () => (await join(client, 'a', 1.5 * MIB)).errorCode === NONE, 10_000)
})

test('assignments count against the leader until the group is empty', async () => {
  const client = await teams.team('leader', 'consume:orders')
  const assign = async (groupId: string) => {
    const { memberId, generationId } = await join(client, groupId, 0)
    const assignments = [{ memberId, assignment: Buffer.alloc(1.5 * MIB) }]
    return { memberId, ...(await client.ask(APIS.syncGroup, { groupId, memberId, generationId, assignments })) }
  }
  const { memberId } = await assign('d')
  expect((await assign('e')).errorCode).toBe(COORDINATOR_NOT_AVAILABLE)
  await client.ask(APIS.leaveGroup, { groupId: 'd', members: [{ memberId }] })
  expect((await assign('f')).errorCode).toBe(NONE)
})

test('ids that are promised to new members count, and so do groups', async () => {
  const client = await teams.team('promises', 'consume:orders')
  await join(client, 'filler', 2 * MIB - 100_000)
  const asked = Array.from({ length: 40 }, (_, at) => client.ask(APIS.joinGroup, joinRequest(`g${at}`, subscription())))
  const codes = (await Promise.all(asked)).map(({ errorCode }) => errorCode)
  expect(new Set(codes)).toEqual(new Set([MEMBER_ID_REQUIRED, COORDINATOR_NOT_AVAILABLE]))
})

test("groups that do not fit into their caller's share have to be asked for again", async () => {
  const teams = await KafkaTeams.start({ settings: SETTINGS })
  onTestFinished(() => teams.close())
  const admin = await teams.connect()
  const groups = ['h', 'i', 'j']
  for (const group of groups) {
    const client = await teams.team(group, 'consume:orders')
    const { memberId, generationId } = await join(client, group, 1.5 * MIB)
    await client.ask(APIS.syncGroup, { groupId: group, memberId, generationId })
  }
  const answer = await admin.ask(APIS.describeGroups, { groups })
  expect(answer.groups.map(({ errorCode }) => errorCode)).toEqual([NONE, NONE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS])
})

test('a group, topic or partition that is named again is answered once', async () => {
  await commit(admin, await joinAlone(admin, 'repeated', 'orders'), 'orders')
  const described = await admin.ask(APIS.describeGroups, { groups: Array(1_000).fill('repeated') })
  expect(described.groups).toMatchObject([{ members: [{}] }])
  for (const topics of [null, Array(10).fill({ name: 'orders', partitionIndexes: [0, 0] })]) {
    const { groups } = await admin.ask(APIS.offsetFetch, { groups: Array(100).fill({ groupId: 'repeated', topics }) })
    expect(groups).toMatchObject([{ topics: [{ partitions: [{ committedOffset: 0 }] }] }])
  }
})

test('positions of more partitions than one piece has are all answered', async () => {
  const partitionIndexes = Array.from({ length: 300 }, (_, at) => at)
  const partitions = partitionIndexes.map(partitionIndex => ({ partitionIndex, committedOffset: 0 }))
  const expected = partitionIndexes.map(at => ({ errorCode: at === 0 ? NONE : KafkaError.UNKNOWN_TOPIC_OR_PARTITION }))
  const kept = await admin.ask(APIS.offsetCommit, { groupId: 'many', topics: [{ name: 'orders', partitions }] })
  const found = await admin.ask(
    APIS.offsetFetch,
    { groupId: 'many', topics: [{ name: 'orders', partitionIndexes }] },
    7,
  )
  const positions = partitionIndexes.map(at => ({ errorCode: NONE, committedOffset: at === 0 ? 0 : -1 }))
  expect([kept.topics, found.topics]).toMatchObject([[{ partitions: expected }], [{ partitions: positions }]])
})

test('a setting with the longest name is refused like other unknown ones', async () => {
  for (const name of ['x', 'x'.repeat(32_767)]) {
    const resources = [{ resourceType: 2, resourceName: 'orders', configs: [{ name, value: '1' }] }]
    const { responses } = await admin.ask(APIS.incrementalAlterConfigs, { resources }, 0)
    expect(responses).toMatchObject([{ errorCode: KafkaError.INVALID_CONFIG }])
  }
})
