/** Positions that members of Kafka groups commit, alone and beside members of the SDK. */
import { FEATURE_LEVEL } from '@millrace/record'
import * as fc from 'fast-check'
import { beforeEach, describe, expect, test } from 'vitest'
import type { ChangeEffect } from './change-effect.ts'
import type { GroupChange } from './consumer-change.ts'
import { decodeConsumersEntry, encodeConsumersEntry } from './consumer-entry-codec.ts'
import { ConsumerGroupState } from './consumer-group-state.ts'
import { decodeConsumers, encodeGroup } from './consumers-checkpoint.ts'
import { PartitionConsumers } from './partition-consumers.ts'

const GROUP = 3
const RECORDS = 100
const AT = { index: 77, timeMs: 1_000, logStartOffset: 2, nextOffset: RECORDS }

let state: ConsumerGroupState
let fence: number
beforeEach(() => {
  state = ConsumerGroupState.startingAt(0)
  fence = 0
})

/** Goes through the bytes of an entry, in a log of 100 records that begins with record 2, and through a checkpoint. */
function apply(change: Omit<GroupChange, 'group' | 'epoch'>): ChangeEffect {
  const [decoded] = decodeConsumersEntry(
    encodeConsumersEntry([{ group: GROUP, epoch: state.epoch, ...change }], FEATURE_LEVEL),
  )!
  const effect = state.apply(decoded!, AT, () => ++fence)
  const [restored] = decodeConsumers([encodeGroup(GROUP, state.snapshot())]).groups
  expect(new ConsumerGroupState(restored![1]).snapshot()).toEqual(state.snapshot())
  return effect
}

function commit(offset: number, { term = 1, generation = 1, metadata = '' } = {}): ChangeEffect {
  return apply({ commit: { offset, metadata, term, generation } })
}

function handOut(...offsets: readonly number[]): number {
  return apply({ starts: [{ member: 1, leaseMs: 0, offsets, locks: offsets.map(() => 0) }] }).started[0]!.fence
}

test('a commit is where the group goes on, with the text of the member', () => {
  expect(commit(10, { metadata: 'host a' }).commit).toBe('forward')
  expect([state.cursor, state.kafka.committed]).toEqual([10, { offset: 10, metadata: 'host a' }])
  expect(commit(4).commit).toBe('back')
  expect([state.cursor, state.kafka.committed!.offset]).toEqual([4, 4])
})

test('positions beyond the end, and those that stand for the beginning and the end, come back as they are', () => {
  for (const [offset, cursor] of [
    [500, RECORDS],
    [-2, 2],
    [-1, RECORDS],
  ] as const) {
    commit(offset)
    expect([state.kafka.committed!.offset, state.cursor]).toEqual([offset, cursor])
  }
})

test('a group that was opened without a member has no position until it changes, from feature level 9 on', () => {
  const opened = (level: number): PartitionConsumers => {
    const consumers = new PartitionConsumers()
    consumers.apply(encodeConsumersEntry([{ group: GROUP, epoch: 1, open: 5, isUnused: true }], level), AT)
    return new PartitionConsumers(consumers.entries())
  }
  expect(opened(8).positionOf(GROUP)).toEqual({ offset: 5, metadata: '' })
  const consumers = opened(9)
  expect(consumers.positionOf(GROUP)).toBeUndefined()
  const key = { hash: 1, digest: '0'.repeat(32) }
  for (const change of [{ pauses: [key] }, { resumes: [key.digest] }])
    consumers.apply(encodeConsumersEntry([{ group: GROUP, epoch: 1, ...change }], 22), AT)
  expect(consumers.positionOf(GROUP)).toBeUndefined()
  consumers.apply(encodeConsumersEntry([{ group: GROUP, epoch: 1, seek: 7 }], 9), AT)
  expect(consumers.positionOf(GROUP)).toEqual({ offset: 7, metadata: '' })
  // Without a position a consumer might begin at the end.
  consumers.interrupt()
  expect(consumers.positionOf(GROUP)).toEqual({ offset: 7, metadata: '' })
})

test('a coordinator that was replaced, and members of an earlier generation, commit nothing', () => {
  commit(10, { term: 4, generation: 7 })
  for (const old of [
    { term: 3, generation: 9 },
    { term: 4, generation: 6 },
  ])
    expect([commit(50, old).commit, state.kafka.committed!.offset]).toEqual(['old', 10])
  apply({ seek: 5 })
  expect(commit(50, { term: 4, generation: 6 }).commit).toBe('old')
  expect(commit(50, { term: 5, generation: 1 }).commit).toBe('forward')
})

describe('beside members of the SDK', () => {
  test('what is committed past is over for them, and parked records stay', () => {
    const first = handOut(2, 3, 4, 5, 60)
    apply({ ends: [{ fence: first, offsets: [2], outcome: 'parked', error: 'broken' }] })
    apply({ ends: [{ fence: first, offsets: [3], outcome: 'retry', waitMs: 50, error: 'no' }] })
    const { ended, cancelled, passed } = commit(20)
    expect(ended).toEqual([{ fence: first, member: 1, offsets: [4, 5], outcome: 'superseded' }])
    expect([cancelled, [...state.listed.keys()], state.handedOut, state.cursor]).toEqual([[3], [2], 1, 20])
    expect(passed).toBe(19)
  })

  test('a member of Kafka that is behind them takes nothing back', () => {
    commit(10)
    const held = handOut(10, 11, 12, 13)
    apply({ ends: [{ fence: held, offsets: [10, 11, 12], outcome: 'done' }] })
    expect(commit(11).commit).toBe('forward')
    expect([state.cursor, state.kafka.committed!.offset, state.handedOut]).toEqual([13, 11, 1])
  })

  test('they go on where it has stopped, and it goes on where they have', () => {
    commit(10)
    const held = handOut(10, 11, 12)
    expect(state.kafka.committed!.offset).toBe(10)
    apply({ ends: [{ fence: held, outcome: 'done' }] })
    expect(state.kafka.committed).toEqual({ offset: 13, metadata: '' })
  })
})

/** Members of both kinds, and what they have handled. */
class BothKinds {
  readonly handled = new Set<number>()
  #generation = 1
  #position = 2

  take(count: number): void {
    const free = Array.from({ length: RECORDS - 2 }, (_, at) => at + 2).filter(offset => state.isFree(offset))
    if (free.length > 0) handOut(...free.slice(0, count))
  }

  settle(isDone: boolean): void {
    const [first] = state.handOuts.values()
    if (first === undefined) return
    if (isDone) for (const offset of first.records.offsets()) this.handled.add(offset)
    apply({ ends: [{ fence: first.fence, outcome: isDone ? 'done' : 'returned' }] })
  }

  /** The member of Kafka that has the partition. */
  read(count: number): void {
    const end = Math.min(RECORDS, this.#position + count)
    for (; this.#position < end; this.#position++) this.handled.add(this.#position)
    commit(this.#position, { generation: this.#generation })
  }

  /** Another member gets the partition, and the one before it does not know that yet. */
  replace(): void {
    const late = { offset: this.#position + 3, generation: this.#generation++ }
    this.#position = state.kafka.committed!.offset
    commit(this.#position, { generation: this.#generation })
    expect(commit(late.offset, late).commit).toBe('old')
  }
}

test('whatever members of both kinds do, and in whatever order: no record is over that nobody has handled', async () => {
  const count = fc.integer({ min: 1, max: 8 })
  const step: fc.Arbitrary<(members: BothKinds) => void> = fc.oneof(
    count.map(taken => (members: BothKinds) => members.take(taken)),
    fc.boolean().map(isDone => (members: BothKinds) => members.settle(isDone)),
    count.map(read => (members: BothKinds) => members.read(read)),
    fc.constant((members: BothKinds) => members.replace()),
  )
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), steps => {
      state = ConsumerGroupState.startingAt(2)
      const members = new BothKinds()
      for (const act of steps) {
        act(members)
        const over = Array.from({ length: RECORDS - 2 }, (_, at) => at + 2).filter(offset => state.isSettled(offset))
        expect(over.filter(offset => !members.handled.has(offset))).toEqual([])
      }
    }),
  )
})
