import { expect, test } from 'vitest'
import type { GroupChange } from '../state/consumer-change.ts'
import { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { HandOutRecords } from '../state/hand-out-records.ts'
import { GroupLeader } from './group-leader.ts'
import { NO_OUTBOX, QueuedResults } from './job-results.ts'
import { CLOSED_MS, SILENT_MS } from './member-deadlines.ts'
import type { Credit } from './member-table.ts'

const SETTINGS = { attemptsMax: 10, backoffMinMs: 1_000, backoffMaxMs: 1_000, deathsMax: 3, isPaused: false }
const MEMBER = 7

/** A leader whose member holds record 0. */
function leaderWith(credit: Credit): GroupLeader {
  const records = new HandOutRecords([0], [0])
  const state = new ConsumerGroupState({
    ...ConsumerGroupState.startingAt(0).snapshot(),
    handOuts: [{ fence: 1, member: MEMBER, leaseMs: 0, records }],
  })
  const leader = new GroupLeader({ group: 1, state, settings: () => SETTINGS, random: () => 0, timeMs: 0 })
  leader.tick(0)
  leader.join(MEMBER, 0, [1], credit)
  return leader
}

function apply(leader: GroupLeader, change: GroupChange): void {
  const at = { index: 1, timeMs: 0, logStartOffset: 0, nextOffset: 1 }
  leader.applied(
    change,
    leader.state.apply(change, at, () => 2),
  )
}

test.each([
  [{ left: 0 }, 'died'],
  [{ left: 0, isStopping: true }, 'returned'],
] as const)('a member that goes away with %j: its records have %s', (credit, outcome) => {
  const leader = leaderWith(credit)
  leader.members.closed(MEMBER)
  for (let ms = 0; ms <= CLOSED_MS; ms += 500) leader.tick(ms)
  expect(leader.nextChange()).toBeUndefined()
  leader.tick(CLOSED_MS + 500)
  expect(leader.nextChange()?.ends?.[0]).toMatchObject({ fence: 1, outcome })
})

test('a call that took a record is forgotten when that is settled, and not after its lease', () => {
  const leader = leaderWith({ left: 0 })
  leader.members.closed(MEMBER)
  leader.settlements.settle(MEMBER, [{ fence: 1, offsets: [0], outcome: 'done' }], true)
  apply(leader, leader.nextChange()!)
  expect([leader.nextChange(), leader.members.list(), leader.isIdle]).toEqual([undefined, [], true])
})

test('a member that was given up hears that its records were taken, whether it had begun them or not', () => {
  const leader = leaderWith({ left: 0, handlers: 1 })
  for (let ms = 0; ms <= SILENT_MS + 500; ms += 500) leader.tick(ms)
  const change = leader.nextChange()!
  expect(change.ends).toMatchObject([{ outcome: 'returned' }])
  leader.settlements.settle(MEMBER, [{ fence: 1, offsets: [0], outcome: 'done' }])
  leader.takeMessages()
  apply(leader, change)
  expect(leader.takeMessages()).toMatchObject([{ member: MEMBER, message: { type: 'ended', as: 'taken' } }])
})

test('what a member is sent after it has joined does not change while records of it end', () => {
  const leader = leaderWith({ left: 0 })
  leader.takeMessages()
  leader.join(MEMBER, 0, [], { left: 0 })
  const [sent] = leader.takeMessages()
  leader.settlements.settle(MEMBER, [{ fence: 1, offsets: [0], outcome: 'done' }], true)
  apply(leader, leader.nextChange()!)
  const { message } = sent!
  expect(message.type === 'handOut' && [...message.handOut.records.keys()]).toEqual([0])
})

test('what an operator takes from a member is free again, and the member hears it', () => {
  const leader = leaderWith({ left: 0 })
  leader.takeMessages()
  const [wrong, right] = [
    { offsets: new Set([5]), taken: 0 },
    { member: MEMBER, taken: 0 },
  ]
  leader.takeBacks.add(wrong)
  expect(leader.nextChange()).toBeUndefined()
  leader.takeBacks.add(right)
  const refused = leader.nextChange()
  leader.refused()
  const change = leader.nextChange()!
  expect(change).toEqual(refused)
  apply(leader, change)
  expect([wrong.taken, right.taken, leader.state.handedOut]).toEqual([0, 1, 0])
  expect(leader.takeMessages()).toMatchObject([{ member: MEMBER, message: { type: 'ended', as: 'taken' } }])
})

test('an acknowledgement that the leader does not remember is in doubt if a seek may have opened its job again', () => {
  const outbox = { ...NO_OUTBOX, hasCounted: () => undefined }
  const outcomeIn = (epoch: number) =>
    new QueuedResults(1, ConsumerGroupState.startingAt(0, epoch), outbox).outcomeOf({ fence: 1, offset: 0 })
  expect([outcomeIn(1), outcomeIn(2)]).toEqual(['taken', 'inDoubt'])
})
