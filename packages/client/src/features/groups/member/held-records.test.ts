import { expect, test } from 'vitest'
import { HeldRecord } from './held-record.ts'
import { HeldRecords } from './held-records.ts'

const NOW_MS = 1_000_000

/** Creates the held records of a member whose heartbeat the leader has just answered. */
function heldRecords(): HeldRecords<HeldRecord> {
  const held = new HeldRecords<HeldRecord>()
  held.answered(NOW_MS)
  return held
}

const record = (offset: number, lock: number, fence = 1): HeldRecord => new HeldRecord(fence, offset, lock, 1)

test('records of one key are handled one after the other, others at the same time', () => {
  const held = heldRecords()
  held.add(1, [record(0, 5), record(1, 5), record(2, 0), record(3, 0), record(4, 6)])
  const started = [held.start(NOW_MS), held.start(NOW_MS), held.start(NOW_MS), held.start(NOW_MS), held.start(NOW_MS)]
  expect(started.map(one => one?.offset)).toEqual([0, 2, 3, 4, undefined])
  held.settle(started[0]!, 'done')
  expect(held.start(NOW_MS)?.offset).toBe(1)
})

test('after a failure nothing of the key starts before the answer, which takes the later records back', () => {
  const held = heldRecords()
  held.add(1, [record(0, 5), record(1, 5)])
  expect(held.settle(held.start(NOW_MS)!, 'failed', { error: 'no' })).toMatchObject({
    offset: 0,
    outcome: 'failed',
    details: { error: 'no' },
  })
  expect([held.start(NOW_MS), held.unanswered.length, held.join()]).toEqual([undefined, 1, [1]])
  expect(held.end(1, [1])).toMatchObject([{ offset: 1, outcome: undefined }])
  expect(held.end(1, [0])).toMatchObject([{ offset: 0, outcome: 'failed' }])
  expect([held.size, held.unanswered, held.join()]).toEqual([0, [], []])
})

test('a record that was taken away cannot be settled', () => {
  const held = heldRecords()
  held.add(1, [record(0, 0), record(1, 0)])
  const lost = held.start(NOW_MS)!
  held.join()
  expect(held.keepOnly(1, new Set([1]))).toEqual([lost])
  expect([held.settle(lost, 'done'), held.unanswered]).toEqual([undefined, []])
})

test('an earlier leader is not listened to, and a hand-out counts once', () => {
  const held = heldRecords()
  expect([4, 3, 4].map(term => held.follow(term, 0))).toEqual([true, false, true])
  // After a restore.
  expect([3, 2].map(term => held.follow(term, 7))).toEqual([true, false])
  held.add(1, [record(0, 0)])
  held.settle(held.start(NOW_MS)!, 'done')
  held.add(1, [record(0, 0)])
  expect(held.start(NOW_MS)).toBeUndefined()
})

test('after a join nothing starts until the leader has said what is left of each hand-out', () => {
  const held = heldRecords()
  held.add(1, [record(0, 5)])
  held.add(2, [record(1, 5, 2)])
  held.add(3, [record(2, 6, 3)])
  const first = held.start(NOW_MS)!
  expect(held.join()).toEqual([1, 2, 3])
  expect(held.keepOnly(1, new Set())).toEqual([first])
  expect(held.start(NOW_MS)).toBeUndefined()
  // The stream breaks before the rest has come.
  expect(held.join()).toEqual([2, 3])
  held.keepOnly(3, new Set([2]))
  expect(held.start(NOW_MS)).toBeUndefined()
  held.keepOnly(2, new Set())
  expect([held.start(NOW_MS)?.offset, held.start(NOW_MS)]).toEqual([2, undefined])
})

test('a failure that was reported before a join still holds its key until it is answered', () => {
  const held = heldRecords()
  held.add(1, [record(0, 5)])
  held.add(2, [record(1, 5, 2)])
  held.settle(held.start(NOW_MS)!, 'failed')
  held.join()
  held.keepOnly(1, new Set())
  held.keepOnly(2, new Set([1]))
  expect([held.start(NOW_MS), held.unanswered.length]).toEqual([undefined, 1])
  held.end(1, [0])
  expect(held.start(NOW_MS)?.offset).toBe(1)
})

test('nothing starts when the leader has not answered for a while: others may have the records', () => {
  const held = heldRecords()
  held.add(1, [record(0, 0)])
  expect(held.start(NOW_MS + 5_000)).toBeUndefined()
  held.answered(NOW_MS + 4_000)
  expect(held.start(NOW_MS + 5_000)?.offset).toBe(0)
})

test('a record that came after a later one of its key was started is given back when that is done', () => {
  const held = heldRecords()
  held.add(1, [record(7, 5), record(8, 5), record(9, 0)])
  const later = held.start(NOW_MS)!
  held.add(2, [record(3, 5, 2)])
  expect(held.giveBack().map(({ offset }) => offset)).toEqual([9, 8])
  held.settle(later, 'done')
  expect(held.giveBack().map(({ offset }) => offset)).toEqual([3])
})

test('a record starts after the leader was told', () => {
  const held = heldRecords()
  held.add(1, [record(0, 5), record(1, 5), record(2, 6), record(3, 0)])
  const offsets = (records: readonly HeldRecord[]) => records.map(({ offset }) => offset)
  expect([held.start(NOW_MS, true), offsets(held.begin(NOW_MS, 2)), held.announced]).toEqual([undefined, [0, 2], 2])
  const first = held.start(NOW_MS, true)!
  expect([first.offset, held.start(NOW_MS, true)?.offset, held.start(NOW_MS, true)]).toEqual([0, 2, undefined])
  expect(offsets(held.begun)).toEqual([0, 2])
  // For handlers that are over at once, also what can only start then.
  expect(offsets(held.begin(NOW_MS, 9, true))).toEqual([3, 1])
  held.settle(first, 'done')
  expect([held.start(NOW_MS, true)?.offset, held.start(NOW_MS, true)?.offset]).toEqual([3, 1])
})

test('a record of which the leader was told does not wait for others of which it was not', () => {
  const held = heldRecords()
  held.add(1, [record(0, 5), record(1, 5)])
  held.begin(NOW_MS, 2, true)
  held.add(2, [record(2, 6, 2)])
  held.settle(held.start(NOW_MS, true)!, 'done')
  expect([held.start(NOW_MS, true)?.offset, held.start(NOW_MS, true)]).toEqual([1, undefined])
})

test('a record starts when the message that names it has left, and another leader has to know, too', () => {
  const held = heldRecords()
  held.add(1, [record(0, 0), record(1, 0)])
  const [first, second] = [{ isSent: false }, { isSent: false }]
  held.begin(NOW_MS, 1, false, first)
  held.begin(NOW_MS, 1, false, second)
  expect(held.start(NOW_MS, true)).toBeUndefined()
  first.isSent = true
  expect([held.start(NOW_MS, true)?.offset, held.start(NOW_MS, true)]).toEqual([0, undefined])
  const again = { isSent: false }
  held.announceAgain(again)
  second.isSent = true
  expect(held.start(NOW_MS, true)).toBeUndefined()
  again.isSent = true
  expect(held.start(NOW_MS, true)?.offset).toBe(1)
})

test('what comes last is given back first', () => {
  const held = heldRecords()
  held.add(1, [record(0, 5), record(1, 5), record(2, 5), record(3, 0)])
  held.begin(NOW_MS, 2)
  expect([held.giveBack(2).map(({ offset }) => offset), held.announced, held.size]).toEqual([[3, 2], 1, 2])
})

test('a record that comes again before the answer to its failure does not hold its key for good', () => {
  const held = heldRecords()
  held.add(1, [record(0, 5)])
  held.settle(held.start(NOW_MS)!, 'failed')
  expect(held.add(2, [record(0, 5, 2)])).toMatchObject([{ fence: 1, outcome: 'failed' }])
  expect(held.giveBack()).toMatchObject([{ offset: 0, fence: 2, outcome: 'returned' }])
  held.end(1, [0])
  expect(held.end(2, [0])).toMatchObject([{ outcome: 'returned' }])
  held.add(3, [record(0, 5, 3), record(1, 5, 3)])
  const next = held.start(NOW_MS)!
  expect(next.fence).toBe(3)
  held.settle(next, 'done')
  expect(held.start(NOW_MS)?.offset).toBe(1)
})

test('a record that comes again while it waits or runs is held once, and the handler of before is to stop', () => {
  const held = heldRecords()
  held.add(1, [record(0, 5), record(1, 5)])
  const first = held.start(NOW_MS)!
  expect(held.add(2, [record(0, 5, 2), record(1, 5, 2), record(1, 5, 2)])).toMatchObject([
    first,
    { offset: 1 },
    { offset: 1 },
  ])
  expect([held.size, held.settle(first, 'done')]).toEqual([2, undefined])
  const again = held.start(NOW_MS)!
  expect([again.offset, again.fence, held.start(NOW_MS)]).toEqual([0, 2, undefined])
  held.settle(again, 'done')
  held.settle(held.start(NOW_MS)!, 'done')
  expect([held.size, held.end(2, [0, 1]).length, held.end(2, [0, 1]), held.unanswered]).toEqual([0, 2, [], []])
})
