/** Teams with permissions for different topics, and the groups of each other. */
import { APIS, KafkaError } from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import {
  assignment,
  commit,
  JOIN_AT_ONCE,
  joinAlone,
  joinRequest,
  KafkaTeams,
  type Member,
  subscription,
} from '../../../testing/kafka-teams.ts'

const { NONE, GROUP_AUTHORIZATION_FAILED, REBALANCE_IN_PROGRESS, UNKNOWN_MEMBER_ID } = KafkaError

let teams: KafkaTeams
let admin: ProtocolClient
let shop: ProtocolClient
let reader: ProtocolClient
beforeAll(async () => {
  teams = await KafkaTeams.start({ topics: { news: { partitions: 1 }, orders: { partitions: 1 } } })
  admin = await teams.connect()
  shop = await teams.team('shop', 'consume:orders')
  reader = await teams.team('reader', 'consume:news', 'manage:news')
})
afterAll(() => teams.close())

const heartbeat = async (client: ProtocolClient, member: Member) => (await client.ask(APIS.heartbeat, member)).errorCode
const leave = (client: ProtocolClient, { groupId, memberId }: Member) =>
  client.ask(APIS.leaveGroup, { groupId, members: [{ memberId }] })
const describe = async (client: ProtocolClient, groupId: string) =>
  (await client.ask(APIS.describeGroups, { groups: [groupId] })).groups[0]!
const untilMembers = (groupId: string, count: number) =>
  vi.waitUntil(async () => (await describe(admin, groupId)).members.length === count, { timeout: 10_000, interval: 10 })

async function expectNoWayIn({ groupId, memberId }: Member): Promise<void> {
  const subscriptions = [subscription('news'), subscription(), subscription('\0'), Buffer.from('x'), Buffer.alloc(0)]
  const ways = [{}, { groupInstanceId: 'first' }, { memberId }, { memberId: 'old-0' }, { protocolType: 'connect' }]
  for (const metadata of subscriptions)
    for (const rest of ways) {
      const answer = await reader.ask(APIS.joinGroup, joinRequest(groupId, metadata, rest))
      expect(answer).toMatchObject({ errorCode: GROUP_AUTHORIZATION_FAILED, members: [] })
    }
  expect(await commit(reader, { groupId }, 'news')).toBe(GROUP_AUTHORIZATION_FAILED)
  expect(await describe(reader, groupId)).toMatchObject({ groupState: 'Dead', members: [] })
}

test('a group is closed to another team while it has members, and while it has positions', async () => {
  const member = await joinAlone(shop, 'payments', 'orders')
  await expectNoWayIn(member)
  await leave(reader, member)
  expect(await heartbeat(shop, member)).toBe(NONE)
  await commit(shop, member, 'orders')
  await leave(shop, member)
  await expectNoWayIn(member)
})

test('one of its topics does not open a group, whether members subscribe to the other or have positions there', async () => {
  await expectNoWayIn(await joinAlone(admin, 'both', 'news', 'orders'))
  const member = await joinAlone(admin, 'moved', 'news')
  await commit(admin, member, 'orders')
  await expectNoWayIn(member)
})

test('members that name no topic are closed to other teams, and open to their own', async () => {
  const request = joinRequest('election', Buffer.from('anything'), { protocolType: 'election' })
  const { memberId, generationId } = await shop.ask(APIS.joinGroup, request, JOIN_AT_ONCE)
  await expectNoWayIn({ groupId: 'election', memberId, generationId })
  expect((await describe(shop, 'election')).members).toHaveLength(1)
})

test('a group of the same name that is made in another topic does not shut out a team', async () => {
  const member = await joinAlone(shop, 'billing', 'orders')
  await commit(shop, member, 'orders')
  await teams.groups.createGroup({ topic: 'news', group: 'billing' })
  expect([await heartbeat(shop, member), await commit(shop, member, 'orders')]).toEqual([NONE, NONE])
  expect((await describe(await teams.team('viewer', 'read:orders'), 'billing')).members).toHaveLength(1)
  await leave(reader, member)
  expect(await heartbeat(shop, member)).toBe(NONE)
  await leave(shop, member)
  await joinAlone(shop, 'billing', 'orders')
})

test('a group of the same name that is made in another topic does not open one whose members are away', async () => {
  await commit(shop, { groupId: 'resting' }, 'orders')
  await teams.groups.createGroup({ topic: 'news', group: 'resting' })
  const { errorCode } = await reader.ask(APIS.joinGroup, joinRequest('resting', subscription('news')), JOIN_AT_ONCE)
  expect(errorCode).toBe(GROUP_AUTHORIZATION_FAILED)
  await joinAlone(shop, 'resting', 'orders')
})

test('a group with positions in a closed topic is not deleted in part', async () => {
  for (const topic of ['news', 'orders']) await commit(admin, { groupId: 'half' }, topic)
  const { results } = await reader.ask(APIS.deleteGroups, { groupsNames: ['half'] })
  expect(results).toMatchObject([{ errorCode: GROUP_AUTHORIZATION_FAILED }])
  expect(await describe(reader, 'half')).toMatchObject({ groupState: 'Empty' })
})

test('a leader does not see the subscription of a new member that reads a topic which is closed to it', async () => {
  const old = await joinAlone(reader, 'growing', 'news')
  const joining = admin.ask(APIS.joinGroup, joinRequest('growing', subscription('news', 'orders')), JOIN_AT_ONCE)
  expect(await joining).toMatchObject({ errorCode: NONE, members: [{}] })
  expect(await heartbeat(reader, old)).toBe(UNKNOWN_MEMBER_ID)
  await expectNoWayIn(old)
})

test('a leader assigns only topics that it may consume, and they are topics of its group', async () => {
  const assignOrders = async (client: ProtocolClient, groupId: string) => {
    const request = joinRequest(groupId, subscription('news'))
    const { memberId, generationId } = await client.ask(APIS.joinGroup, request, JOIN_AT_ONCE)
    const member = { groupId, memberId, generationId }
    const assignments = [{ memberId, assignment: assignment('orders') }]
    return { member, errorCode: (await client.ask(APIS.syncGroup, { ...member, assignments })).errorCode }
  }
  expect((await assignOrders(reader, 'bold')).errorCode).toBe(GROUP_AUTHORIZATION_FAILED)
  await expectNoWayIn((await assignOrders(admin, 'assigned')).member)
})

test('a join that waits gives nothing to a revoked token', async () => {
  const first = await joinAlone(shop, 'waiting', 'orders')
  const leaver = await teams.team('joiner', 'consume:orders')
  const joining = leaver.ask(APIS.joinGroup, joinRequest('waiting', subscription('orders')), JOIN_AT_ONCE)
  await untilMembers('waiting', 2)
  await teams.identities.revokeIdentity({ name: 'joiner' })
  await leave(shop, first)
  expect(await joining.catch(() => ({ members: [], leader: '' }))).toMatchObject({ members: [], leader: '' })
})

test('a sync that waits gives nothing to a revoked token, and its member loses its place', async () => {
  const first = await joinAlone(shop, 'syncing', 'orders')
  const leaver = await teams.team('syncer', 'consume:orders')
  const request = joinRequest('syncing', subscription('orders'))
  const joining = leaver.ask(APIS.joinGroup, request, JOIN_AT_ONCE)
  await untilMembers('syncing', 2)
  const { generationId } = await shop.ask(APIS.joinGroup, { ...request, memberId: first.memberId })
  const { memberId } = await joining
  const syncing = leaver.ask(APIS.syncGroup, { groupId: 'syncing', memberId, generationId })
  await teams.identities.revokeIdentity({ name: 'syncer' })
  const leader = { ...first, generationId }
  await shop.ask(APIS.syncGroup, { ...leader, assignments: [{ memberId, assignment: assignment('orders') }] })
  expect((await syncing.catch(() => ({ assignment: [] }))).assignment).toHaveLength(0)
  await untilMembers('syncing', 1)
  expect(await heartbeat(shop, leader)).toBe(REBALANCE_IN_PROGRESS)
})
