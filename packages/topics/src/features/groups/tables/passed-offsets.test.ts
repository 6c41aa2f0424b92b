/** A state with a small window and deferred records must answer as one with an unlimited window. */
import { FEATURE_LEVEL } from '@millrace/record'
import { afterEach, expect, test } from 'vitest'
import { SettledRanges } from '../../results/state/settled-ranges.ts'
import type { GroupChange } from '../state/consumer-change.ts'
import { encodeConsumersEntry } from '../state/consumer-entry-codec.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { PartitionConsumers } from '../state/partition-consumers.ts'
import { CONSUMER_LIMITS } from './consumer-limits.ts'

const END = 600
const OFFSETS = Array.from({ length: END }, (_, offset) => offset)
const LIMITS = { ...CONSUMER_LIMITS }
afterEach(() => void Object.assign(CONSUMER_LIMITS, LIMITS))

function answersOf(state: ConsumerGroupState, from: number): unknown {
  const settled: number[] = []
  new SettledRanges(state).each(from, END, (first, end) => settled.push(...OFFSETS.slice(first, end)))
  expect(settled).toEqual(OFFSETS.slice(from).filter(offset => state.isSettled(offset)))
  const { cursor, removed, firstUnsettled, firstOpen, stoppedAt } = state
  const each = OFFSETS.map(offset => `${state.isFree(offset)} ${state.outcomeOf(offset)}`)
  const ranges = [state.areFree(from, from + 5), state.arePast(from, from + 5), state.unsettledBelow(from)]
  return { cursor, removed, firstUnsettled, firstOpen, stoppedAt, each, ranges, settled }
}

test.for([1, 2, 3, 4, 5, 6])('deferring changes no answer, and checkpoints keep the table: seed %i', seed => {
  let last = seed
  const int = (count: number): number => {
    last = (last * 48_271) % 2_147_483_647
    return last % count
  }
  Object.assign(CONSUMER_LIMITS, { deferredRowOffsets: 16 })
  let small = new PartitionConsumers()
  const large = new PartitionConsumers()
  const stored = new Map<string, { key: Uint8Array; value: Uint8Array }>()
  const at = { index: 1, level: FEATURE_LEVEL, timeMs: 1, logStartOffset: 0, nextOffset: END }
  const applyTo = (consumers: PartitionConsumers, offsetsAheadMax: number, change: Partial<GroupChange>): void => {
    Object.assign(CONSUMER_LIMITS, { offsetsAheadMax })
    const epoch = consumers.get(1)?.epoch ?? 0
    consumers.apply(encodeConsumersEntry([{ group: 1, epoch, ...change }], FEATURE_LEVEL), at)
  }
  const apply = (change: Partial<GroupChange>): void => {
    applyTo(large, END, { ...change, defers: { offsets: [], keys: [] } })
    applyTo(small, 40, change)
  }
  apply({ open: 0 })
  const applyAny = (step: number): void => {
    const state = small.get(1)!
    const { windowStart, reach } = state.past
    const inReach = OFFSETS.slice(0, reach)
    const free = inReach.filter(offset => state.isFree(offset) && int(offset < windowStart ? 12 : 2) === 0)
    const [fence] = state.handOuts.keys()
    const choice = int(100)
    if (choice < 30) {
      // The leader also names records that the same entry settles.
      const offsets = inReach.filter(offset => offset >= windowStart && (!state.isSettled(offset) || int(4) === 0))
      apply({
        defers: { offsets: offsets.slice(0, 12), keys: offsets.slice(0, 12).map(offset => 2 ** 32 - 1 - offset) },
      })
    } else if (choice < 55 && free.length > 0)
      apply({ starts: [{ member: 1, leaseMs: 0, offsets: free, locks: free.map(() => 0) }] })
    else if (choice < 85 && fence !== undefined)
      apply({ ends: [{ fence, outcome: (['done', 'done', 'returned', 'parked'] as const)[int(4)]! }] })
    else if (choice < 92) apply({ cancels: free.slice(0, 2) })
    else if (choice < 94) apply({ gaps: [[int(Math.min(reach, END - 1)), Math.min(reach, END)]] })
    else if (choice < 96) apply({ commit: { offset: state.cursor + int(20), metadata: '', term: 1, generation: step } })
    else if (choice < 97) apply({ seek: int(reach) })
    else {
      at.logStartOffset = Math.min(END, Math.max(at.logStartOffset, state.cursor + int(30)))
      for (const consumers of [small, large]) consumers.removeBelow(at.logStartOffset)
    }
  }
  let most = 0
  for (let step = 0; step < 250; step++) {
    applyAny(step)
    const { puts, deletes, retain } = small.takeChanges()
    if (int(4) === 0) retain()
    else {
      for (const key of deletes) stored.delete(Buffer.from(key).toString('hex'))
      for (const entry of puts) stored.set(Buffer.from(entry.key).toString('hex'), entry)
      const reopened = new PartitionConsumers([...stored.values()])
      expect(reopened.entries()).toEqual(small.entries())
      small = reopened
    }
    const from = int(END)
    expect(answersOf(small.get(1)!, from)).toEqual(answersOf(large.get(1)!, from))
    const { deferred } = small.get(1)!.past
    const { offsets, keys } = deferred.from(from, 3)
    expect(keys).toEqual(offsets.map(offset => 2 ** 32 - 1 - offset))
    most = Math.max(most, deferred.size)
  }
  expect(most).toBeGreaterThan(40)
  const rows = [...stored.values()].filter(({ key }) => key.length === 17).map(({ key }) => key)
  apply({ close: true })
  expect(small.takeChanges().deletes).toEqual(expect.arrayContaining(rows))
})
