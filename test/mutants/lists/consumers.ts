/**
 * Defects of consumer groups: in the state, in the leader that hands out records, and in the member that handles them.
 */
import type { Mutant } from './mutant.ts'

const STATE = 'topics/features/groups/state'
const DISPATCH = 'topics/features/groups/dispatch'
const CHANGES = 'topics/features/groups/changes'
const ENDS = `${STATE}/apply-ends.ts`
const RULES = `${DISPATCH}/hand-out-rules.ts`
const HELD = `${DISPATCH}/holdings.ts`
const RECONNECTS = `${CHANGES}/reconnects.ts`
const SETTLEMENTS = `${CHANGES}/settlements.ts`
const MEMBER = 'client/features/groups/member/held-records.ts'
const ROOM = 'client/features/groups/member/capacity.ts'
const PACE = 'client/features/groups/member/pace.ts'

export const CONSUMERS: readonly Mutant[] = [
  {
    name: 'record-sent-before-its-hand-out-is-committed',
    description: 'a member gets records as soon as the leader has proposed to hand them out',
    simulation: 'consumers',
    edits: [
      {
        file: `${CHANGES}/group-leader.ts`,
        from: 'const deadlines = members.takeDeadlines()',
        to: `for (const { member, offsets, locks } of starts) {
      const records = new Map(offsets.map((offset, i) => [offset, { lock: locks[i]!, attempts: 0, deaths: 0 }]))
      members.notify(member, { type: 'handOut', handOut: { fence: 1000 * members.nowMs, member, leaseMs: 0, records } })
    }
    const deadlines = members.takeDeadlines()`,
      },
    ],
  },
  {
    name: 'late-settlement-counts',
    description: 'a settlement counts although its hand-out has ended',
    simulation: 'consumers',
    edits: [
      {
        file: `${CHANGES}/settlement-queue.ts`,
        from: 'const records = handOut?.member === member ? handOut.records : undefined',
        to: 'const records = { among: all => all, hasRun: () => false, has: () => true, get: () => ({ deaths: 0 }), lockOf: () => 0 }',
      },
      {
        file: SETTLEMENTS,
        from: 'const left = records === undefined ? [] : records.among(offsets)',
        to: 'const left = offsets',
      },
      { file: SETTLEMENTS, from: 'if (left.length === records!.size)', to: 'if (false)' },
      {
        file: ENDS,
        from: `if (handOut === undefined) return false
  const { records }`,
        to: `if (handOut === undefined) {
      for (const offset of end.outcome === 'done' ? end.offsets ?? [] : []) {
        ledger.past.add(offset)
        ledger.listed.delete(offset)
        for (const other of [...ledger.handOuts.all.values()]) if (other.records.has(offset)) ledger.handOuts.release(other, offset)
      }
      return
    }
    const { records }`,
      },
    ],
  },
  {
    name: 'taken-back-record-is-over',
    description: 'a record that an operator takes from its member counts as done',
    simulation: 'consumers',
    edits: [
      {
        file: `${CHANGES}/take-backs.ts`,
        from: "if (some === undefined) return held.map(({ fence }): HandOutEnd => ({ fence, outcome: 'returned' }))",
        to: "if (some === undefined) return held.map(({ fence }): HandOutEnd => ({ fence, outcome: 'done' }))",
      },
    ],
  },
  {
    name: 'key-of-a-waiting-record-is-free',
    description: 'records of a key are handed out while an earlier one waits for another attempt',
    simulation: 'consumers',
    edits: [{ file: RULES, from: 'earlierRecords(candidate) ??', to: '' }],
  },
  {
    name: 'retried-record-overtakes-held-ones',
    description: 'a parked record is handed out again while its member holds later records with a lower fence',
    simulation: 'consumers',
    edits: [{ file: RULES, from: ' && offset >= ordered.lastHeld', to: '' }],
  },
  {
    name: 'member-keeps-the-records-behind-a-cancelled-one',
    description: 'a member starts the next record of a key while the handler of a cancelled one still runs',
    simulation: 'consumers',
    edits: [
      {
        file: `${CHANGES}/recalls.ts`,
        from: 'if (waiting.length > 0) this.#members',
        to: 'if (waiting.length < 0) this.#members',
      },
    ],
  },
  {
    name: 'recall-precedes-the-missed-hand-out',
    description: 'a member that rejoins starts a missed record beside the handler of a cancelled one of its key',
    simulation: 'consumers',
    seeds: 1_000,
    edits: [
      {
        file: RECONNECTS,
        from: 'const own = ',
        to: 'recalls.ofCancelled([...state.lockedByCancel.keys()]); const own = ',
      },
      { file: RECONNECTS, from: 'recalls.ofCancelled(cancelled.map(([offset]) => offset))', to: '' },
    ],
  },
  {
    name: 'member-returns-a-cancelled-record-at-once',
    description: 'a member lets the leader unlock a key while the handler of its cancelled record still runs',
    simulation: 'consumers',
    edits: [{ file: MEMBER, from: "fence && record.state === 'running')", to: "fence && record.state === 'over')" }],
  },
  {
    name: 'failure-leaves-later-records',
    description: 'after a failure members keep the later records of the key',
    simulation: 'consumers',
    edits: [{ file: ENDS, from: 'if (failed.size > 0) ended', to: 'if (failed.size < 0) ended' }],
  },
  {
    name: 'member-goes-on-after-a-failure',
    description: 'a member starts the next record of a key before its failure is confirmed',
    simulation: 'consumers',
    edits: [{ file: MEMBER, from: "if (outcome !== 'done') lockQueue.failures++", to: '' }],
  },
  {
    name: 'member-goes-on-after-the-first-answer',
    description: 'after a join a member starts records before the leader has spoken of all its hand-outs',
    simulation: 'consumers',
    edits: [{ file: MEMBER, from: 'this.#unconfirmed.size === 0 && ', to: '' }],
  },
  {
    name: 'member-goes-on-without-an-answer',
    description: 'a member that stood still, or was cut off, starts records that others have',
    simulation: 'consumers',
    edits: [{ file: MEMBER, from: ' && this.isTrusted(nowMs) &&', to: ' &&' }],
  },
  {
    name: 'seek-ends-the-first-hand-out-first',
    description: 'a member hears of an earlier record of a key first, and goes on with a later one that was taken, too',
    simulation: 'consumers',
    edits: [
      {
        file: `${STATE}/record-ledger.ts`,
        from: '[...this.handOuts.all.values()].reverse().map(',
        to: '[...this.handOuts.all.values()].map(',
      },
    ],
  },
  {
    name: 'lost-hand-out-is-not-sent-again',
    description: 'a new leader does not send hand-outs that a member never received',
    simulation: 'consumers',
    edits: [
      {
        file: RECONNECTS,
        from: 'if (fences.includes(handOut.fence)) continue',
        to: 'if (true) continue',
      },
    ],
  },
  {
    name: 'silence-from-before-the-term-counts',
    description: 'a new leader drops members without waiting for them',
    simulation: 'consumers',
    edits: [
      {
        file: `${CHANGES}/member-table.ts`,
        from: 'deadlineMs: remainingMs,',
        to: 'deadlineMs: -1,',
      },
    ],
  },
  {
    name: 'seek-leaves-hand-outs',
    description: 'a hand-out from before a seek stays active',
    simulation: 'consumers',
    edits: [{ file: `${STATE}/record-ledger.ts`, from: 'this.handOuts.clear()', to: '' }],
  },
  {
    name: 'retention-contradicts-hand-outs',
    description: 'a group stops when retention takes records that are being handed out',
    simulation: 'consumers',
    seeds: 2_000,
    edits: [
      {
        file: `${STATE}/apply-starts.ts`,
        from: 'if (offset < at.logStartOffset) continue\n    const isListed',
        to: 'const isListed',
      },
    ],
  },
  {
    name: 'failure-under-way-is-forgotten',
    description: 'records of a key are given out while the change that brings back an earlier one is under way',
    simulation: 'consumers',
    edits: [
      {
        file: `${CHANGES}/changes-in-flight.ts`,
        from: 'all.union(returning)',
        to: 'all',
      },
    ],
  },
  {
    name: 'all-records-of-a-dead-member-count-a-death',
    description: 'records that a dead member never began come back as if it could have died of them',
    simulation: 'consumers',
    edits: [
      {
        file: `${CHANGES}/lost-members.ts`,
        from: 'const isKnown = credit.handlers !== undefined',
        to: 'const isKnown = false',
      },
    ],
  },
  {
    name: 'no-record-of-a-dead-member-counts-a-death',
    description: 'the leader forgets what a member has begun',
    simulation: 'consumers',
    edits: [
      { file: HELD, from: 'this.#begun.setRange(from, to, 1)', to: 'return' },
      { file: HELD, from: 'if (this.#locks.has(offset)) this.#begun.set(offset, 1)', to: 'offset' },
    ],
  },
  {
    name: 'records-that-cannot-start-use-up-the-room',
    description: 'a member with idle handlers gets records that wait for another one of their key',
    simulation: 'consumers',
    edits: [
      {
        file: `${DISPATCH}/holders.ts`,
        from: 'return room > (handlers ??',
        to: 'return room > 0 || room > (handlers ??',
      },
      { file: ROOM, from: 'return handlers - running > granted', to: 'return handlers < 0' },
    ],
  },
  {
    name: 'slow-member-keeps-what-it-fetched',
    description: 'a handler that takes long does not count as slow before its end',
    simulation: 'consumers',
    edits: [{ file: PACE, from: 'ms / Math.max(this.#averageMs, nowMs - begunMs)', to: 'ms / this.#averageMs' }],
  },
  {
    name: 'range-settles-one-record-too-many',
    description: 'a run that is settled as a range also settles the record behind it',
    edits: [{ file: ENDS, from: '+ offsets.length)', to: '+ offsets.length + 1)' }],
    test: ['topics/features/groups/tables/offset-run.test.ts', 'equals processing each record'],
  },
  {
    name: 'shortcut-ignores-the-limit-on-open-records',
    description: 'a run of records is handed out although the rules would refuse a part of it',
    edits: [{ file: `${DISPATCH}/run-shortcut.ts`, from: 'Math.min(countMax, roomForNew())', to: 'countMax' }],
    test: ['topics/features/groups/dispatch/run-shortcut.test.ts', 'decides as the rules do'],
  },
  {
    name: 'range-ignores-earlier-settlements',
    description: 'a run is added to the next change although some of its records have a settlement',
    edits: [{ file: SETTLEMENTS, from: 'return !this.#others.has(fence) &&', to: 'return true ||' }],
    test: ['topics/features/groups/tables/offset-run.test.ts', 'equals processing each record'],
  },
]
