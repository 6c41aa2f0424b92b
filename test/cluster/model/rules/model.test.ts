/** Each rule must accept a sound history, and reject one with the fault that it is for. */
import { globSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { describe, expect, test } from 'vitest'
import { type DrawnRecord, FIRST_AUDIT_ID, type Request } from '../base/calls.ts'
import type { Attempt, Handling, History, Letter, PartitionLog, StoredRecord, TopicLog } from '../base/history.ts'
import { cutBack } from './backups.ts'
import { GUARANTEES, type Guarantee } from './guarantees.ts'
import { outstandingIn, violationsOf } from './model.ts'

const NEVER = Number.POSITIVE_INFINITY
const IN_GROUP = { topic: 'a', group: 'g' }
const IN_PARTITION = { ...IN_GROUP, partition: 0 }

const LATER = { beganMs: 2_000, endedMs: 2_005 }

function refusal(code: string): Partial<Attempt> {
  return { outcome: 'not_stored', error: { code, message: '' } }
}

/** Writes a history of one partition, in which each step takes 10 ms and follows the one before. */
class Story implements History {
  readonly log: PartitionLog = {
    partition: 0,
    raftGroup: 1,
    records: [],
    starts: [],
    handOuts: new Map(),
    parkings: [],
  }
  readonly topics: TopicLog[] = [
    {
      name: 'a',
      created: { index: 1, appliedMs: 0, node: 1 },
      deleted: undefined,
      isCompacted: false,
      retentionMs: NEVER,
      tombstoneRetentionMs: NEVER,
      groups: new Map([
        [
          'g',
          {
            order: 'key',
            keyConcurrency: 0,
            attemptsMax: 1_000,
            deathsMax: 1_000,
            deadLetters: { topic: 'letters', drop: false },
          },
        ],
      ]),
      partitions: [this.log],
    },
  ]
  readonly attempts: Attempt[] = []
  readonly handlings: Handling[] = []
  readonly letters: Letter[] = []
  readonly divergences: string[] = []
  readonly idWindowMs = 1_000
  readonly skewMs = 0
  #nowMs = 0

  /** An entry that is applied during the last step. */
  get entry() {
    return { index: this.#nowMs, appliedMs: this.#nowMs + 2, node: 1 }
  }

  call(request: Request, fields: Partial<Attempt> = {}): Attempt {
    this.#nowMs += 10
    const span = { beganMs: this.#nowMs, endedMs: this.#nowMs + 5 }
    const id = this.attempts.length + 1
    this.attempts.push({ id, caller: 0, way: 'sdk', request, ...span, outcome: 'ok', answer: {}, ...fields })
    return this.attempts.at(-1)!
  }

  /** The record of the next call. */
  drawn(id?: string): DrawnRecord {
    return { name: `${this.attempts.length + 1}.0`, key: 'k', bytes: 0, headers: [], id }
  }

  store({ name, key, id }: Partial<DrawnRecord>, fields: Partial<StoredRecord> = {}): StoredRecord {
    const place = { partition: 0, offset: this.log.records.length, timestamp: this.#nowMs, ...this.entry }
    const value = name === undefined ? null : `<${name}>`
    const plain = { headers: [], flow: null, scheduledFor: null, isErasure: name === undefined }
    this.log.records.push({ ...place, ...plain, name, key: key!, value, id: id ?? null, ...fields })
    return this.log.records.at(-1)!
  }

  append(drawn = this.drawn(), extra: object = {}, fields: Partial<Attempt> = {}): StoredRecord {
    const results = [{ outcome: fields.outcome ?? 'ok', place: { partition: 0, offset: this.log.records.length } }]
    this.call({ op: 'append', topic: 'a', records: [drawn], ...extra }, { answer: { results }, ...fields })
    return this.store(drawn)
  }

  erase(): StoredRecord {
    this.call({ op: 'erase', topic: 'a', key: 'k', now: true })
    return this.store({ key: 'k' })
  }

  schedule(): DrawnRecord {
    const record = { ...this.drawn(), id: 'id' }
    this.call({ op: 'schedule', topic: 'a', record, delayMs: 5 })
    return record
  }

  /** Releases a scheduled record in a step of its own. */
  release(record: DrawnRecord): void {
    this.call({ op: 'closeClient' })
    this.store(record, { scheduledFor: this.#nowMs })
  }

  handle(record: StoredRecord, fields: Partial<Handling> = {}): void {
    const worker = { forMs: 1, concurrency: 1, handlerMsMax: 1, endings: [], exit: 'stop' } as const
    const { id, beganMs: fence, endedMs } = this.call({ op: 'work', ...IN_GROUP, ...worker })
    this.log.handOuts.set(fence, { ...this.entry, proposedMs: fence, offsets: [record.offset] })
    const times = { leaseMs: undefined, beganMs: fence + 3, dueMs: endedMs, endedMs, confirmedMs: endedMs }
    this.handlings.push({ worker: id, ...IN_GROUP, record, fence, ending: 'ack', ...times, ...fields })
  }

  /** Parks a record after a handler has completed it, so that only the rules of letters have something to say. */
  park(record: StoredRecord, letters: number, fields: Partial<Letter> = {}): void {
    this.handle(record)
    this.log.parkings.push({ ...this.entry, group: 'g', offset: record.offset, time: 7, ended: undefined })
    const failure = JSON.stringify({ ...IN_PARTITION, offset: record.offset, time: 7 })
    const letter = { ...record, id: null, raftGroup: 2, headers: [['millrace-failure', failure] as const], ...fields }
    this.letters.push(...Array.from({ length: letters }, () => letter))
  }

  wait(fields: { offset?: number; latestOf?: string }): void {
    this.call({ op: 'wait', ...IN_PARTITION, offset: 0, ...fields }, { answer: { isDone: true } })
  }

  read(records: StoredRecord[], key?: string): void {
    this.call({ op: 'read', topic: 'a', key }, { answer: { records } })
  }

  backUp(index: number): Attempt<'backup'> {
    const cut = new Map([0, 1].map(group => [group, index]))
    return this.call({ op: 'backup' }, { answer: { cut } }) as Attempt<'backup'>
  }
}

const FAULTS: Record<string, [Guarantee, (story: Story) => unknown]> = {
  'a lost record': ['durable', s => s.append() && s.log.records.pop()],
  'a changed value': ['durable', s => Object.assign(s.append(), { value: '<1.0>!' })],
  'replicas that differ': ['durable', s => s.divergences.push('two states')],
  'a stored record that was called not stored': ['outcome', s => s.append(s.drawn(), {}, { outcome: 'not_stored' })],
  'a record that is stored twice': ['once', s => s.store(s.append() as object)],
  'appends of one client in another order': [
    'once',
    s => {
      const overtaken = s.drawn()
      s.call({ op: 'append', topic: 'a', records: [overtaken] }, { outcome: 'unknown' })
      s.append()
      s.store(overtaken)
    },
  ],
  'an id that is stored twice': ['ids', s => [s.append(s.drawn('id')), s.append(s.drawn('id'))]],
  'a duplicate of an id that has expired': [
    'ids',
    s => {
      const results = [{ outcome: 'ok' as const, place: s.append(s.drawn('id')), isDuplicate: true }]
      s.call({ op: 'append', topic: 'a', records: [s.drawn('id')] }, { ...LATER, answer: { results } })
    },
  ],
  'an offset in the log that is called out of range': [
    'reads',
    s => s.call({ op: 'read', topic: 'a', from: s.append() }, refusal('OFFSET_OUT_OF_RANGE')),
  ],
  'a read of a deleted topic by the audit': [
    'reads',
    s => {
      const [topic] = s.topics
      s.topics.unshift({ ...topic!, deleted: topic!.created, partitions: [{ ...s.log, records: [] }] })
      s.append()
      s.call({ op: 'read', topic: 'a' }, { id: FIRST_AUDIT_ID })
    },
  ],
  'a stale read': ['reads', s => s.read([s.append(), s.append()].slice(0, 1))],
  'a read with a gap': ['reads', s => s.read([s.append(), s.append()].slice(1))],
  'a read without an id': ['gaps', s => s.read([{ ...s.append(s.drawn('id')), id: null }])],
  'a read of an erased key': ['reads', s => s.read([s.append(), s.erase()], 'k')],
  'a removal from a topic without a limit, after a month': [
    'unlimited',
    s => s.append() && s.log.starts.push({ ...s.entry, appliedMs: 30 * 86_400_000, offset: 1 }),
  ],
  'a removal before the age of a limit': [
    'retention',
    s => {
      s.topics[0] = { ...s.topics[0]!, retentionMs: 1_000 }
      s.append()
      s.log.starts.push({ ...s.entry, offset: 1 })
    },
  ],
  'a stale latest': [
    'keys',
    s => s.call({ op: 'latest', topic: 'a', key: 'k' }, { answer: { records: [s.append(), s.append()].slice(0, 1) } }),
  ],
  'a condition that did not hold': ['keys', s => [s.append(), s.append(s.drawn(), { keyOffset: -1 })]],
  'a refusal of a key without a reason': [
    'keys',
    s => s.call({ op: 'append', ...IN_PARTITION, records: [s.drawn()], keyOffset: -1 }, refusal('EXPECTATION_FAILED')),
  ],
  'a refusal of the right end': [
    'keys',
    s =>
      s.call(
        { op: 'append', ...IN_PARTITION, records: [s.drawn()], partitionOffset: 0 },
        refusal('EXPECTATION_FAILED'),
      ),
  ],
  'an erasure without a tombstone': ['erasedKey', s => s.append() && s.erase() && s.log.records.pop()],
  'bytes after a purge': [
    'erasure',
    s => s.append() && s.erase() && s.call({ op: 'purge', topic: 'a' }, { answer: { names: new Set(['1.0']) } }),
  ],
  'a parked job after its erasure': [
    'erasedKey',
    s =>
      s.call({ op: 'openRecords', ...IN_GROUP }, { answer: { failed: [s.append(), s.erase()].slice(0, 1) } }) &&
      s.handle(s.log.records[1]!),
  ],
  'a part of an atomic append': [
    'atomic',
    s => {
      const records = [s.drawn(), { ...s.drawn(), name: '1.1' }].map(record => ({ ...record, topic: 'a' }))
      s.call({ op: 'appendAll', records }, { outcome: 'unknown' })
      s.store(records[0]!)
    },
  ],
  'an early release': ['schedules', s => s.store(s.schedule(), { scheduledFor: 15 })],
  'a scheduled record that never comes': ['schedules', s => s.schedule()],
  'a scheduled record that is gone before its cancel': [
    'schedules',
    s =>
      s.schedule() &&
      s.call({ op: 'cancel', topic: 'a', id: 'id', key: 'k' }, { way: 'http', answer: { isCancelled: false } }),
  ],
  'a release after a cancel': [
    'schedules',
    s => {
      const record = s.schedule()
      s.call({ op: 'cancel', topic: 'a', id: 'id', key: 'k' })
      s.release(record)
    },
  ],
  'a job after its ack': ['acknowledged', s => [s.handle(s.append()), s.handle(s.log.records[0]!)]],
  'a job with another value': ['gaps', s => s.handle({ ...s.append(), value: 'other' })],
  'a job that is listed after its ack': [
    'acknowledged',
    s => [s.handle(s.append()), s.call({ op: 'openRecords', ...IN_GROUP }, { answer: { failed: s.log.records } })],
  ],
  'a job that is listed twice': [
    'groups',
    s => {
      const record = s.append()
      s.call({ op: 'openRecords', ...IN_GROUP }, { answer: { failed: [record, record] } })
      s.handle(record)
    },
  ],
  'two handlers of one key': ['groups', s => [s.handle(s.append(), { endedMs: 100 }), s.handle(s.append())]],
  'jobs of a key in another order': ['groups', s => [s.append(), s.append()].reverse().map(each => s.handle(each))],
  'a job that passes a parked one of its key': [
    'groups',
    s => {
      const [first, second] = [s.append(), s.append()]
      s.handle(first, { ending: 'park' })
      s.handle(second)
      s.handle(first)
    },
  ],
  'a seek that ends a parked job': [
    'groups',
    s => {
      const record = s.append()
      s.park(record, 1)
      s.log.parkings[0]!.ended = { ...s.entry, isDropped: false, isSkipped: true }
    },
  ],
  'a job of a paused key': ['paused', s => [s.call({ op: 'pauseKey', ...IN_GROUP, key: 'k' }), s.handle(s.append())]],
  'a parking without a letter': ['letters', s => s.park(s.append(), 0)],
  'two letters of one parking': ['letters', s => s.park(s.append(), 2)],
  'a letter with another key': ['letters', s => s.park(s.append(), 1, { key: 'other' })],
  'a wait that ends before its job': ['wait', s => [s.append(), s.wait({ offset: 0 }), s.handle(s.log.records[0]!)]],
  'a wait for an older job of the key': [
    'wait',
    s => [s.handle(s.append()), s.append(), s.wait({ latestOf: 'k' }), s.handle(s.log.records[1]!)],
  ],
  'a skipped job': ['groups', s => s.handle(s.append(), { lostMs: 0, confirmedMs: NEVER })],
  'a lost commit': [
    'commits',
    s => [
      s.call({ op: 'commit', ...IN_PARTITION, offset: 1 }),
      s.call({ op: 'committed', ...IN_PARTITION }, { answer: { commit: null } }),
    ],
  ],
  'a backup without an earlier record': ['backup', s => s.backUp(s.append().index - 1)],
}

function broken(history: History): Guarantee[] {
  return [...new Set([...violationsOf(history), ...outstandingIn(history)].map(({ guarantee }) => guarantee))]
}

describe('the model', () => {
  test.each(Object.entries(FAULTS))('finds %s', (_, [guarantee, tell]) => {
    const story = new Story()
    tell(story)
    expect(broken(story)).toEqual([guarantee])
  })

  test('accepts a history without a fault', () => {
    const story = new Story()
    const records = [story.append(story.drawn('id')), story.append(story.drawn(), { keyOffset: 0 })]
    story.read(records)
    story.release(story.schedule())
    for (const record of story.log.records) story.handle(record)
    story.park(story.append(), 1)
    story.wait({ latestOf: 'k' })
    story.handle(story.erase())
    story.read(story.log.records.slice(-1), 'k')
    story.backUp(story.entry.index)
    expect(broken(story)).toEqual([])
  })

  test('a restore excuses the loss of later records only', () => {
    const story = new Story()
    const before = story.append()
    const backup = story.backUp(before.index)
    story.append()
    const restored = cutBack(story, backup)
    expect(restored.topics[0]!.partitions[0]!.records).toEqual([before])
    expect(broken(restored)).toEqual([])
    restored.topics[0]!.partitions[0]!.records.pop()
    expect(broken(restored)).toEqual(['durable'])
  })

  test.for([
    ['before the backup', 0, ['groups']],
    ['after the backup', Number.MAX_SAFE_INTEGER, []],
  ] as const)('a restore keeps only the earlier refusals: an ack is refused %s', ([, lostMs, expected]) => {
    const story = new Story()
    story.handle(story.append(), { lostMs, confirmedMs: NEVER })
    expect(broken(cutBack(story, story.backUp(story.entry.index)))).toEqual(expected)
  })

  test('names only guarantees that the manual gives', () => {
    const manual = readFileSync(join(import.meta.dirname, '../../../../docs/concepts/guarantees.md'), 'utf8')
    const text = manual.replace(/\]\([^)]*\)|\[/g, '').replace(/\s+/g, ' ')
    expect(Object.values(GUARANTEES).filter(phrase => !text.includes(phrase))).toEqual([])
  })

  test('imports nothing of the product', () => {
    const root = join(import.meta.dirname, '..')
    const files = globSync('{base,rules}/*.ts', { cwd: root }).filter(file => !file.endsWith('.test.ts'))
    const imports = files.flatMap(file =>
      Array.from(readFileSync(join(root, file), 'utf8').matchAll(/from '([^']+)'/g), ([, path]) =>
        relative(root, join(root, dirname(file), path!)),
      ),
    )
    expect(imports.length).toBeGreaterThan(files.length)
    expect(imports.filter(path => !files.includes(path))).toEqual([])
  })
})
