import { expect, test } from 'vitest'
import type { GroupChange } from '../state/consumer-change.ts'
import { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { decodeConsumers, encodeGroup } from '../state/consumers-checkpoint.ts'
import { CONSUMER_LIMITS } from './consumer-limits.ts'
import { OUTCOMES_LEVEL } from './record-outcomes.ts'

function apply(state: ConsumerGroupState, change: Partial<GroupChange>, level = OUTCOMES_LEVEL): void {
  const at = { index: 1, level, timeMs: 0, logStartOffset: 0, nextOffset: 10_000 }
  state.apply({ group: 1, epoch: state.epoch, ...change }, at, () => 1)
}

function handOut(state: ConsumerGroupState, ...offsets: number[]): void {
  apply(state, { starts: [{ member: 1, leaseMs: 0, offsets, locks: offsets.map(() => 0) }] })
}

/** The outcomes of the first records, after a restart. */
function outcomes(state: ConsumerGroupState, length: number): string {
  const restored = new ConsumerGroupState(decodeConsumers([encodeGroup(1, state.snapshot())]).groups[0]![1])
  return Array.from({ length }, (_, offset) => restored.outcomeOf(offset) ?? '?').join(' ')
}

test('each way to end has its outcome, until a seek opens the record again', () => {
  const state = ConsumerGroupState.startingAt(0)
  handOut(state, 1, 2, 5)
  apply(state, {
    ends: [{ fence: 1, offsets: [2], outcome: 'parked' }],
    releases: [{ offsets: [2], drop: true }],
    cancels: [3],
  })
  state.removeBelow(2)
  apply(state, { ends: [{ fence: 1, outcome: 'done' }] })
  apply(state, { seek: 7 })
  expect(outcomes(state, 8)).toBe('removed done dropped cancelled cancelled done cancelled ?')
  apply(state, { seek: 4 })
  handOut(state, 4)
  apply(state, { ends: [{ fence: 1, outcome: 'done' }] })
  expect(outcomes(state, 6)).toBe('removed done dropped cancelled done ?')
})

test('an outcome is unknown if it is from before the feature level, was forgotten, or comes from a Kafka commit', () => {
  const state = ConsumerGroupState.startingAt(0)
  apply(state, { cancels: [1] }, OUTCOMES_LEVEL - 1)
  expect(state.snapshot().outcomes).toBeUndefined()
  apply(state, { cancels: [2] })
  expect(outcomes(state, 3)).toBe('? ? cancelled')
  apply(state, { cancels: Array.from({ length: CONSUMER_LIMITS.outcomeRangesMax }, (_, i) => 4 + 2 * i) })
  expect(outcomes(state, 3)).toBe('? ? ?')
  apply(state, { commit: { offset: 6, metadata: '', term: 1, generation: 1 } })
  expect(outcomes(state, 6)).toBe('? ? ? ? cancelled ?')
})
