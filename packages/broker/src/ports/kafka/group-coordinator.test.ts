import { KafkaError } from '@millrace/kafka'
import { expect, onTestFinished, test } from 'vitest'
import { MEMBER } from '../../testing/kafka-member.ts'
import { GroupCoordinator } from './group-coordinator.ts'

/** A coordinator whose term the test sets, and the generations that it begins. */
function coordinatorAt(term: number) {
  const catalogue = { leading: true, leaderNode: 1, term }
  const coordinator = new GroupCoordinator({ catalogue, identities: { revokedAccount: () => undefined } }, 0)
  onTestFinished(() => coordinator.close())
  let groups = 0
  const begin = () => {
    let generation = Number.NaN
    expect(coordinator.term).toBe(catalogue.term)
    coordinator.open(`group ${++groups}`).classic.join(MEMBER, 0, answer => {
      generation = answer.generation
    })
    return generation
  }
  return { catalogue, coordinator, begin }
}

test('commits are told by the term and generation in which their member joined', () => {
  const { catalogue, coordinator, begin } = coordinatorAt(3)
  const old = [begin(), begin()] as const
  catalogue.term = 5
  const now = begin()
  expect(old[0]).toBeLessThan(old[1])
  expect(old[1]).toBeLessThan(now)
  expect([...old, now].map(generation => coordinator.fenceOf(generation))).toEqual([
    { term: 3, generation: old[0] },
    { term: 3, generation: old[1] },
    { term: 5, generation: now },
  ])
  expect(coordinator.fenceOf(-1)).toEqual({ term: 5, generation: now })
})

test('generations stay positive numbers of 32 bits in any term', () => {
  for (const term of [1, 2 ** 14 - 1, 2 ** 14, 2 ** 40]) {
    const generation = coordinatorAt(term).begin()
    expect(generation).toBeGreaterThan(0)
    expect(generation).toBeLessThan(2 ** 31)
  }
})

test('a group is not listed any more when its last member has left, nor does that one come back', () => {
  const { coordinator } = coordinatorAt(3)
  expect(coordinator.term).toBe(3)
  const group = coordinator.open('a').classic
  const ids: string[] = []
  group.join(MEMBER, 0, ({ memberId }) => ids.push(memberId))
  expect(coordinator.list().map(({ name }) => name)).toEqual(['a'])
  group.leave(ids[0]!, null, 0)
  expect(coordinator.list()).toEqual([])
  coordinator.find('a').classic.join({ ...MEMBER, memberId: ids[0]! }, 0, ({ error }) => ids.push(`${error}`))
  expect(ids[1]).toBe(`${KafkaError.UNKNOWN_MEMBER_ID}`)
})

test('a node that does not lead coordinates no group', () => {
  const { catalogue, coordinator, begin } = coordinatorAt(3)
  begin()
  expect(coordinator.list()).toHaveLength(1)
  catalogue.leading = false
  expect([coordinator.term, coordinator.list()]).toEqual([0, []])
})
