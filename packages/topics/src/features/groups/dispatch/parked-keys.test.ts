import { keyHash } from '@millrace/record'
import { describe, expect, test, vi } from 'vitest'
import type { PartitionSettings } from '../../../catalogue/group-settings.ts'
import { OneMemberGroup } from '../../../testing/one-member-group.ts'
import { keyIdOf } from '../tables/paused-keys.ts'
import { Holders } from './holders.ts'

/** These two have the same CRC-32. */
const [ANN, TWIN] = ['plumless', 'buckeroo']
const BOB = 'bob'
const idOf = (name: string) => keyIdOf(Buffer.from(name))

/** A group that has parked its first record, while its member held the others. */
function withParked(names: readonly string[], settings: Partial<PartitionSettings> = {}) {
  const locks = names.map(name => (settings.order === 'partition' ? 1 : keyHash(Buffer.from(name))))
  const group = new OneMemberGroup({ order: 'key', mayBlockKeys: true, ...settings }, locks)
  group.digests = names.map(name => idOf(name).digest)
  expect(group.take()).toHaveLength(names.length)
  group.settle([0], 'parked')
  group.take(0)
  return group
}

const held = (group: OneMemberGroup) => [...group.state.handOuts.values()].flatMap(({ records }) => records.offsets())

describe.each([false, true])('with a new leader: %s', isNew => {
  test('a parked record holds its key, and none with the same hash', () => {
    const group = withParked([ANN, TWIN, BOB, ANN, TWIN])
    expect(held(group)).toEqual([2])
    if (isNew) group.elect()
    expect(group.take()).toEqual([1, 4])
    expect(group.leader.dispatcher.reports.behindParked(idOf(ANN).hash)).toMatchObject({ count: 1, first: 3 })
    expect(group.leader.dispatcher.reports.progressOf(idOf(ANN).hash).hasBegun).toBe(true)
  })

  test.for<[string, (group: OneMemberGroup) => void, number[]]>([
    ['a retry', ({ leader }) => leader.release({ offsets: [0], drop: false }), [0, 1, 2]],
    ['a drop', ({ leader }) => leader.release({ offsets: [0], drop: true }), [1, 2]],
    ['a release of the key', ({ leader }) => leader.release({ offsets: [0], drop: false, freesKey: true }), [1, 2]],
    ['a cancel', ({ leader }) => leader.exclusive.cancel({ offset: 0, isCancelled: false }), [1, 2]],
    ['retention', ({ state }) => state.removeBelow(1), [1, 2]],
    ['passParked', group => group.alter({ passParked: true }), [1, 2]],
  ])('%s frees the key', ([, free, next]) => {
    for (const order of ['key', 'partition'] as const) {
      const group = withParked([ANN, ANN, ANN], { order })
      if (isNew) group.elect()
      expect(group.take()).toEqual([])
      expect(group.leader.dispatcher.reports.countBehindRetries()).toBe(2)
      free(group)
      expect(group.take()).toEqual(next)
    }
  })
})

test('with the order partition, a parked record holds all keys', () => {
  const group = withParked([ANN, BOB], { order: 'partition' })
  expect([held(group), group.take()]).toEqual([[], []])
})

test.for<Partial<PartitionSettings>>([{ passParked: true }, { order: 'none' }, { mayBlockKeys: false }])(
  'the key goes on with %j',
  settings => {
    const group = withParked([ANN, ANN], settings)
    expect([held(group), group.state.blocking.size]).toEqual([[1], 0])
  },
)

test('a key that is both parked and paused needs a retry and a resume, in either order', () => {
  const steps = [
    ({ leader }: OneMemberGroup) => leader.release({ offsets: [0], drop: false }),
    ({ leader }: OneMemberGroup) => leader.exclusive.setPaused({ key: idOf(ANN), isPaused: false }),
  ]
  for (const [first, second] of [steps, steps.toReversed()]) {
    const group = withParked([ANN, ANN, ANN])
    group.take()
    group.leader.exclusive.setPaused({ key: idOf(ANN), isPaused: true })
    group.take()
    first!(group)
    expect(group.take()).toEqual([])
    second!(group)
    expect(group.take()).toEqual([0, 1, 2])
  }
})

test('a record that was cleared waits once its own key is parked', () => {
  const group = withParked([ANN, TWIN, TWIN])
  expect(group.take(1)).toEqual([1])
  group.settle([1], 'parked')
  group.take(0)
  expect(group.take()).toEqual([])
  group.leader.release({ offsets: [1], drop: true })
  expect(group.take()).toEqual([2])
})

test('a parked record that has left the log holds its whole hash', () => {
  const group = withParked([ANN, ANN])
  group.digests = [undefined, idOf(ANN).digest]
  group.elect()
  expect(group.take()).toEqual([])
})

test('the keys of many blocked hashes are read together, in the order of the log', () => {
  const names = Array.from({ length: 6 }, (_, i) => `key ${i}`)
  const group = new OneMemberGroup({ order: 'key' }, [])
  for (const name of names) group.leader.exclusive.setPaused({ key: idOf(name), isPaused: true })
  group.take(0)
  const { scan, stopped } = group.leader.dispatcher
  scan.add([...names, ...names].map(name => idOf(name).hash))
  expect(stopped.nextUnread(8, 12)?.offsets).toEqual([0, 1, 2, 3, 4, 5, 6, 7])
})

test('parking many keys at once takes linear work', () => {
  /** A member holds one record of each key, parks half of them, and gets the next records of the other half. */
  function countOffers(count: number): number {
    const locks = Array.from({ length: count }, (_, i) => i + 1)
    const group = new OneMemberGroup({ order: 'key', mayBlockKeys: true }, locks)
    const taken = group.take(count)
    group.keys.push(...locks)
    group.settle(taken.slice(0, count / 2), 'parked')
    using offer = vi.spyOn(Holders.prototype, 'offer')
    expect(group.take(count).filter(offset => offset >= 1.5 * count)).toHaveLength(count / 2)
    return offer.mock.calls.length
  }
  expect(countOffers(400)).toBeLessThanOrEqual(5 * countOffers(100))
})
