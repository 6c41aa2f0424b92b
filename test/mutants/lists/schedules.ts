/** Defects in records for later. */
import type { Mutant } from './mutant.ts'

const HOST = 'topics/features/schedules/leader/schedule-host.ts'
const LEADER = 'topics/features/schedules/state/schedule-leader.ts'
const WAITING = 'topics/features/schedules/state/schedule-table.ts'
const LEAVING = 'topics/features/schedules/leader/record-forwarder.ts'
const RECURRENCE = 'topics/features/schedules/leader/recurrence.ts'
const TIME = 'topics/time/cluster-time.ts'

const simulation = 'schedules'

export const SCHEDULES: readonly Mutant[] = [
  {
    name: 'release-ignores-changes-under-way',
    description: 'a leader releases a record whose cancellation or replacement is under way',
    simulation,
    edits: [{ file: LEADER, from: '? undefined : true\n  }\n}', to: '? true : true\n  }\n}' }],
  },
  {
    name: 'record-is-not-checked-after-its-read',
    description: 'a record is released as it was before its content was read',
    simulation,
    edits: [
      {
        file: 'topics/features/schedules/leader/record-release.ts',
        from: 'const mayRelease = this.#leader.mayRelease(content.number)',
        to: 'const mayRelease = true as boolean | undefined',
      },
    ],
  },
  {
    name: 'trim-ignores-waiting-records',
    description: 'a log is trimmed although records still wait in that part',
    simulation,
    edits: [
      {
        file: 'topics/partition/core-replica.ts',
        from: 'Math.min(first, features.keepFromIndex) - 1',
        to: 'first - 1',
      },
    ],
  },
  {
    name: 'copy-revives-a-record',
    description: 'a copy, made before a trim, brings back a record that was cancelled meanwhile',
    simulation,
    edits: [
      {
        file: 'topics/features/schedules/state/partition-schedules.ts',
        from: 'this.waiting.move(Number(numbers[i]), place)',
        to: 'if (this.waiting.state(Number(numbers[i])) === 0) this.waiting.schedule({ ...place, dueMs: at.timestamp, repetition: 0 }, false, { rules: undefined, timeMs: 0 })\n      else this.waiting.move(Number(numbers[i]), place)',
      },
    ],
  },
  {
    name: 'schedules-go-by-the-own-clock',
    description: 'the leader goes by the clock of its node, whatever the others say',
    simulation,
    edits: [
      {
        file: TIME,
        from: 'const nowMs = this.wallMs()\n    return this.#isKnown',
        to: 'const nowMs = this.#clocks.wallMs()\n    return true',
      },
    ],
  },
  {
    name: 'clock-counts-before-it-was-compared',
    description: 'a node that was just started trusts its clock before it was compared',
    simulation,
    edits: [{ file: TIME, from: 'if (!this.#isCompared && !isAlone) return undefined', to: '' }],
  },
  {
    name: 'silence-confirms-a-clock',
    description: 'a clock that no majority confirmed counts again as soon as no other node answers',
    simulation,
    edits: [{ file: TIME, from: 'if (peerSkewsMs.length > 0) {', to: '{' }],
  },
  {
    name: 'replicas-work-out-the-next-time',
    description: 'each replica works out by its own clock when a repeated record comes next',
    simulation,
    edits: [
      {
        file: WAITING,
        from: 'this.#rows.setState(number, RowState.past)\n    this.observer?.isPast(number)',
        to: 'const record = this.get(number)\n    this.#remove(number)\n    this.#add({ ...record, dueMs: record.dueMs + 4_000 + (this.observer === undefined ? 1 : 0) }, RowState.waiting)',
      },
    ],
  },
  {
    name: 'every-missed-occurrence-comes',
    description: 'after a pause all missed occurrences come, not one',
    simulation,
    edits: [{ file: RECURRENCE, from: 'Math.max(1, Math.floor((nowMs - lastMs) / everyMs) + 1)', to: '1' }],
  },
  {
    name: 'next-time-goes-by-the-clock-only',
    description: 'the next occurrence follows the clock, although that is behind the last occurrence',
    simulation,
    edits: [
      {
        file: RECURRENCE,
        from: 'Math.max(1, Math.floor((nowMs - lastMs) / everyMs) + 1)',
        to: '(Math.floor((nowMs - lastMs) / everyMs) + 1)',
      },
    ],
  },
  {
    name: 'delay-counts-from-a-doubted-clock',
    description: 'a delay is counted from a clock that no majority confirms',
    simulation,
    edits: [
      {
        file: HOST,
        from: 'if (timeMs === undefined && schedules.some(({ atMs, rules }) => atMs === undefined || rules !== undefined))',
        to: 'if (false)',
      },
    ],
  },
  {
    name: 'interval-starts-again',
    description: 'scheduling the same repetition again starts its interval again',
    simulation,
    edits: [
      { file: WAITING, from: 'record.repetition !== 0 && before?.repetition === record.repetition', to: 'false' },
    ],
  },
  {
    name: 'repeated-call-is-a-new-one',
    description: 'a schedule whose answer was lost is taken for a new one',
    simulation,
    edits: [
      {
        file: HOST,
        from: 'this.#options.append(batch, {',
        to: 'const { producer: _, ...anonymous } = batch\n    this.#options.append(anonymous, {',
      },
    ],
  },
  {
    name: 'home-of-a-record-moves',
    description: 'the partition in which a record waits follows the number of partitions',
    simulation,
    edits: [
      {
        file: 'topics/features/schedules/leader/schedules.ts',
        from: '(entry.growths[0]?.partitions ?? entry.info.partitions.length)',
        to: 'entry.info.partitions.length',
      },
    ],
  },
  {
    name: 'leaving-record-is-removed-first',
    description: 'a record for another partition is removed before that one has it',
    simulation,
    edits: [
      {
        file: LEAVING,
        from: 'const appended = await this.#options.appendTo(this.#replica, partition, {',
        to: "await this.#propose({ case: 'left', value: { numbers: sent.map(({ number }) => BigInt(number)) } })\n        const appended = await this.#options.appendTo(this.#replica, partition, {",
      },
    ],
  },
  {
    name: 'leaving-record-has-no-id',
    description: 'a record for another partition is sent without an id, so that a repeated attempt stores it twice',
    simulation,
    edits: [{ file: LEAVING, from: 'id: movedRecordId(', to: 'name: movedRecordId(' }],
  },
  {
    name: 'leaving-record-can-be-cancelled',
    description: 'somebody is told that a record is cancelled that is on its way to another partition',
    simulation,
    edits: [{ file: HOST, from: 'if (leader.isLeaving(hash)) throw forwardingError()', to: '' }],
  },
]
