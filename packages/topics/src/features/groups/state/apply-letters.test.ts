/** A parking gets one letter, whatever a leader proposes. */
import { create } from '@bufbuild/protobuf'
import { AddressedRecordsSchema } from '@millrace/proto'
import { FEATURE_LEVEL } from '@millrace/record'
import { beforeEach, expect, test } from 'vitest'
import type { GroupChange, Letter } from './consumer-change.ts'
import { decodeConsumersEntry, encodeConsumersEntry } from './consumer-entry-codec.ts'
import { ConsumerGroupState } from './consumer-group-state.ts'
import { decodeConsumers, encodeGroup } from './consumers-checkpoint.ts'

const records = create(AddressedRecordsSchema, { topic: 'failed', topicId: 2n, recordSet: Uint8Array.of(1) })

let state: ConsumerGroupState
let timeMs: number
let sent: number
beforeEach(() => {
  state = ConsumerGroupState.startingAt(0)
  timeMs = 0
  sent = 0
})

/** Goes through the bytes of an entry, and continues from a checkpoint. */
function apply(change: Omit<GroupChange, 'group' | 'epoch'>): void {
  const [decoded] = decodeConsumersEntry(
    encodeConsumersEntry([{ group: 1, epoch: state.epoch, ...change }], FEATURE_LEVEL),
  )!
  const at = {
    index: 9,
    level: FEATURE_LEVEL,
    timeMs: ++timeMs,
    logStartOffset: 0,
    nextOffset: 5,
    onLetter: () => sent++,
  }
  state.apply(decoded!, at, () => timeMs)
  state = new ConsumerGroupState(decodeConsumers([encodeGroup(1, state.snapshot())]).groups[0]![1])
}

/** @returns the letter of this parking */
function park(fields: Partial<Letter> = {}): Letter {
  apply({ starts: [{ member: 1, leaseMs: 0, offsets: [0], locks: [0] }] })
  apply({ ends: [{ fence: timeMs, outcome: 'parked' }] })
  return { offset: 0, parkedMs: timeMs, records, drop: false, ...fields }
}

const RETRY = { releases: [{ offsets: [0], drop: false }] }

test('a repeated letter has no effect, and the next parking gets its own', () => {
  const letter = park()
  apply({ letters: [letter] })
  apply({ letters: [letter] })
  expect([sent, state.isSettled(0)]).toEqual([1, false])
  apply(RETRY)
  apply({ letters: [park()] })
  expect(sent).toBe(2)
})

test('the letter of an earlier parking has no effect', () => {
  const late = park({ drop: true })
  apply(RETRY)
  park()
  apply({ letters: [late] })
  expect([sent, state.isSettled(0)]).toEqual([0, false])
})

test.each<[string, Partial<GroupChange>]>([
  ['retry', RETRY],
  ['drop', { releases: [{ offsets: [0], drop: true }] }],
  ['cancel', { cancels: [0] }],
])('a %s in the same entry prevents the letter', (_, change) => {
  apply({ ...change, letters: [park()] })
  expect(sent).toBe(0)
})

test('a record is dropped with its letter, and never without one', () => {
  apply({ letters: [park({ drop: true, records: undefined })] })
  expect([sent, state.listed.get(0)?.hasLetter]).toEqual([0, true])
  apply(RETRY)
  apply({ letters: [park({ drop: true })] })
  expect([sent, state.outcomeOf(0)]).toEqual([1, 'dropped'])
})
