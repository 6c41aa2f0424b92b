/** Positions come back as they were committed, and can be deleted. */
import { APIS, KafkaError } from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  appendRecords,
  commitAt,
  JOIN_AT_ONCE,
  joinAlone,
  joinRequest,
  KafkaTeams,
} from '../../../testing/kafka-teams.ts'

const { NONE, GROUP_SUBSCRIBED_TO_TOPIC, UNKNOWN_TOPIC_OR_PARTITION } = KafkaError

let teams: KafkaTeams
let admin: ProtocolClient
beforeAll(async () => {
  teams = await KafkaTeams.start({ topics: { orders: { partitions: 2 }, trimmed: { partitions: 2 } } })
  admin = await teams.connect()
  for (const topic of ['orders', 'trimmed']) for (const index of [0, 1]) await appendRecords(admin, topic, index, 5)
})
afterAll(() => teams.close())

/** The offsets, or the errors. */
async function positions(groupId: string, name: string, partitionIndexes = [0, 1]) {
  const { topics } = await admin.ask(APIS.offsetFetch, { groupId, topics: [{ name, partitionIndexes }] }, 7)
  return topics[0]!.partitions.map(({ committedOffset, errorCode }) => (errorCode ? { errorCode } : committedOffset))
}

/** The errors of the partitions, or that of the group. */
async function deleted(groupId: string, name: string, ...indexes: readonly number[]) {
  const topics = [{ name, partitions: indexes.map(partitionIndex => ({ partitionIndex })) }]
  const answer = await admin.ask(APIS.offsetDelete, { groupId, topics })
  return answer.errorCode || answer.topics[0]!.partitions.map(({ errorCode }) => errorCode)
}

test.each([-1, -2, 500, 2 ** 63 - 1_024])('after a commit of %d, the next one counts for the SDK, too', async first => {
  const group = `reset${first}`
  expect(await commitAt(admin, { groupId: group }, 'orders', 0, first)).toBe(NONE)
  expect(await positions(group, 'orders')).toEqual([Math.min(first, Number.MAX_SAFE_INTEGER), -1])
  const all = await admin.ask(APIS.offsetFetch, { groupId: group, topics: null }, 7)
  expect(all.topics).toMatchObject([{ partitions: [{ partitionIndex: 0 }] }])
  await commitAt(admin, { groupId: group }, 'orders', 0, 1)
  expect(await positions(group, 'orders')).toEqual([1, -1])
  const { partitions } = await teams.groups.describeGroup({ topic: 'orders', group })
  expect(partitions[0]).toMatchObject({ cursor: 1n, unsettled: 4n })
})

test('records that are removed neither move a position nor make one', async () => {
  await commitAt(admin, { groupId: 'slow' }, 'trimmed', 0, 1)
  const partitions = [0, 1].map(partitionIndex => ({ partitionIndex, offset: 3 }))
  await admin.ask(APIS.deleteRecords, { topics: [{ name: 'trimmed', partitions }], timeoutMs: 9_000 })
  expect(await positions('slow', 'trimmed')).toEqual([1, -1])
  await commitAt(admin, { groupId: 'slow' }, 'trimmed', 1, 2)
  expect(await positions('slow', 'trimmed')).toEqual([1, 2])
  const described = await teams.groups.describeGroup({ topic: 'trimmed', group: 'slow' })
  expect(described.partitions.map(({ removed }) => removed)).toEqual([2n, 3n])
})

test('a group has no position in what does not exist, and that is no error', async () => {
  await commitAt(admin, { groupId: 'early' }, 'orders', 0, 1)
  expect(await positions('early', 'orders', [0, 2, -1])).toEqual([1, -1, -1])
  for (const name of ['later', 'no name!']) expect(await positions('early', name)).toEqual([-1, -1])
})

test('positions are deleted one by one, and the group of the topic with the last one', async () => {
  for (const partition of [0, 1]) await commitAt(admin, { groupId: 'old' }, 'orders', partition, 4)
  expect(await deleted('old', 'orders', 0, 0, 2, -1)).toEqual([NONE, ...Array(2).fill(UNKNOWN_TOPIC_OR_PARTITION)])
  expect(await positions('old', 'orders')).toEqual([-1, 4])
  expect([await deleted('old', 'orders', 0), await deleted('old', 'trimmed', 0)]).toEqual([[NONE], [NONE]])
  expect(await deleted('old', 'later', 0)).toEqual([UNKNOWN_TOPIC_OR_PARTITION])
  expect(await deleted('old', 'orders', 1)).toEqual([NONE])
  await expect(teams.groups.describeGroup({ topic: 'orders', group: 'old' })).rejects.toThrow('no consumer group')
  expect(await deleted('old', 'orders', 1)).toBe(KafkaError.GROUP_ID_NOT_FOUND)
})

test('positions stay in topics that members read', async () => {
  const member = await joinAlone(admin, 'moved', 'orders')
  for (const topic of ['orders', 'trimmed']) await commitAt(admin, member, topic, 0, 4)
  expect(await deleted('moved', 'orders', 0)).toEqual([GROUP_SUBSCRIBED_TO_TOPIC])
  expect(await deleted('moved', 'trimmed', 0)).toEqual([NONE])
  expect([await positions('moved', 'orders', [0]), await positions('moved', 'trimmed', [0])]).toEqual([[4], [-1]])

  await admin.ask(APIS.joinGroup, joinRequest('other', Buffer.of(1), { protocolType: 'connect' }), JOIN_AT_ONCE)
  expect(await deleted('other', 'orders', 0)).toBe(KafkaError.NON_EMPTY_GROUP)

  await teams.groups.takeRecords({ topic: 'orders', group: 'workers', recordsMax: 10 })
  expect(await deleted('workers', 'orders', 0, 1)).toContain(GROUP_SUBSCRIBED_TO_TOPIC)
})

test('groups are listed by state and type, however these are written', async () => {
  await joinAlone(admin, 'listed', 'orders')
  const { groups } = await admin.ask(APIS.listGroups, { statesFilter: [' STABLE'], typesFilter: ['Classic'] })
  expect(groups).toContainEqual(expect.objectContaining({ groupId: 'listed', groupState: 'Stable' }))
  expect((await admin.ask(APIS.listGroups, { typesFilter: ['Share'] })).groups).toEqual([])
})

test('transactions are refused with codes after which clients do not ask again', async () => {
  const request = { key: 'shop', keyType: 1, coordinatorKeys: ['shop'] }
  const errorMessage = expect.stringContaining('transactions are not supported')
  const errorCode = KafkaError.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
  expect(await admin.ask(APIS.findCoordinator, request, 2)).toMatchObject({ errorCode, errorMessage })
  const { coordinators } = await admin.ask(APIS.findCoordinator, request)
  expect(coordinators).toMatchObject([{ errorCode: KafkaError.INVALID_REQUEST, errorMessage }])
  expect(await admin.ask(APIS.initProducerId, { transactionalId: 'shop' })).toMatchObject({ errorCode })
})
