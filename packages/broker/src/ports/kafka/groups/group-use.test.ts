// @module-tag slow
/** At a topic's limit, groups that only Kafka clients have used make room for new ones after seven days without use. */
import { APIS, KafkaError } from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { commit, joinAlone, KafkaTeams } from '../../../testing/kafka-teams.ts'

const { NONE, POLICY_VIOLATION } = KafkaError
const DAY_MS = 86_400_000
const LIMIT = 1_000
const topic = 'prices'

let teams: KafkaTeams
let kafka: ProtocolClient
beforeEach(async () => {
  teams = await KafkaTeams.start({ topics: { [topic]: { partitions: 1 } } })
  kafka = await teams.connect()
})
afterEach(() => teams.close())

const commitFor = (groupId: string) => commit(kafka, { groupId }, topic)
const pass = (days: number) => teams.broker.advanceTime(days * DAY_MS)

/** The groups other than those of `fillUp`. */
async function groups(): Promise<string[]> {
  const listed = await teams.groups.listGroups({ topic })
  return listed.groups.map(({ group }) => group).filter(name => !name.startsWith('filler'))
}

/** Fills the topic with groups that never expire. */
async function fillUp(): Promise<void> {
  for (let count = (await groups()).length; count < LIMIT; count++)
    await teams.groups.createGroup({ topic, group: `filler-${count}` })
}

test('the group that was unused longest makes room first, and none before seven days', async () => {
  for (const group of ['a', 'b', 'c']) await commitFor(group)
  await fillUp()
  await pass(1)
  await commitFor('a')
  await pass(6)
  expect(await commitFor('d')).toBe(POLICY_VIOLATION)
  await pass(30)
  expect(await commitFor('d')).toBe(NONE)
  expect(await groups()).toEqual(['a', 'c', 'd'])
  await teams.groups.createGroup({ topic, group: 'of-the-sdk' })
  expect(await groups()).toEqual(['a', 'd', 'of-the-sdk'])
})

test('below the limit a position stays', async () => {
  await commitFor('old')
  await pass(365)
  await commitFor('new')
  const answer = await kafka.ask(APIS.offsetFetch, { groupId: 'old', topics: null }, 7)
  expect(answer.topics).toMatchObject([{ partitions: [{ committedOffset: 0 }] }])
})

test('a group that others have used never expires, also when Kafka clients use it again', async () => {
  const uses = {
    altered: (group: string) => teams.groups.alterGroup({ topic, group, settings: { attemptsMax: 2 } }),
    ensured: (group: string) => teams.groups.createGroup({ topic, group }),
    moved: (group: string) => teams.groups.seekGroup({ topic, group }),
    taken: (group: string) => teams.groups.takeRecords({ topic, group }),
  }
  for (const [group, use] of Object.entries(uses)) {
    await commitFor(group)
    await use(group)
    await pass(1)
    await commitFor(group)
  }
  await fillUp()
  await pass(30)
  expect(await commitFor('new')).toBe(POLICY_VIOLATION)
  expect(await groups()).toEqual(Object.keys(uses))
})

test('a group with a member stays, also without commits', async () => {
  for (const group of ['idle', 'unused']) await commitFor(group)
  await fillUp()
  await pass(30)
  await joinAlone(kafka, 'idle', topic)
  expect([await commitFor('new'), await commitFor('newer')]).toEqual([NONE, POLICY_VIOLATION])
  expect(await groups()).toEqual(['idle', 'new'])
})
