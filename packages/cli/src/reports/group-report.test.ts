import { PassThrough } from 'node:stream'
import type { GroupDescription, GroupMember, GroupPartition } from '@millrace/client'
import { expect, test } from 'vitest'
import { streamTerminal } from '../terminal/terminal.ts'
import { printFoundRecord, printGroup } from './group-report.ts'

const NOW = 10_000_000
const MEMBER: GroupMember = {
  member: 7,
  handedOut: 1,
  connected: true,
  name: 'web-1:42\u001b[2J',
  address: '10.0.0.9',
  identity: 'billing',
  joinedTime: 0,
  heldSince: NOW - 7_200_000,
  overdueHandlers: 0,
  done: 0,
}

function partition(number: number, more: Partial<GroupPartition>): GroupPartition {
  const counts = {
    highWatermark: 9,
    cursor: 0,
    unsettled: 9,
    handedOut: 0,
    waiting: 0,
    parked: 0,
    removed: 0,
    deferred: 0,
    parkedKeys: 0,
    pausedKeys: 0,
  }
  const lists = { members: [], failed: [], handedOutRecords: [], waitingRecords: [], parkedRecords: [] }
  const rest = { oldestTime: undefined, oldestOpenTime: undefined, stoppedAt: 0, full: false, lettersWaiting: 0 }
  return { partition: number, leaderNode: 1, ...counts, ...lists, ...rest, ...more }
}

test('a group shows its members once, and parked, waiting and held records apart', () => {
  const out = new PassThrough()
  const failed = { attempts: 2, deaths: 0, member: undefined }
  const parked = { ...failed, partition: 0, offset: 3, state: 'parked', dueTime: undefined, error: 'no\ncustomer' }
  const waiting = { ...failed, partition: 1, offset: 4, state: 'waiting', dueTime: NOW, error: 'down' }
  const held = { ...failed, partition: 1, offset: 5, state: 'handedOut', dueTime: undefined, error: '', member: MEMBER }
  const group: GroupDescription = {
    ...{ topic: 'jobs', group: 'g', order: 'key', paused: false },
    ...{ attemptsMax: 10, backoffMinMs: 1_000, backoffMaxMs: 300_000, deathsMax: 3, ratePerSecond: 0.5 },
    ...{ keyConcurrency: 0, keyRatePerSecond: 0, passParked: false },
    kafkaMembers: [],
    partitions: [
      partition(0, {
        members: [{ ...MEMBER, handedOut: 0, overdueHandlers: 2 }],
        parked: 4,
        parkedRecords: [{ ...parked, since: 0 } as never],
      }),
      partition(1, {
        ...{ members: [{ ...MEMBER, overdueHandlers: 2 }], waiting: 1, handedOut: 1 },
        waitingRecords: [{ ...waiting, since: NOW - 5_000 } as never],
        handedOutRecords: [{ ...held, since: NOW - 7_200_000 } as never],
      }),
    ],
  }
  printGroup(streamTerminal(out as unknown as NodeJS.WriteStream, out), group, NOW)
  const text = String(out.read())
  expect(text).toMatch(/^jobs +g +key +10 +1s–5m +3 +at most 0\.5\/s$/m)
  expect(text.slice(text.indexOf('WORKER  '))).toBe(`WORKER             FROM                 HAS  FOR
web-1:42\\u{1b}[2J  billing at 10.0.0.9    1   2h  2 handlers past the time limit

Parked, until you retry or drop them:
partition 0 offset 3: 2 attempts, parked: no\\u{a}customer (2h ago)
3 more: millrace groups records jobs g --state parked

Failed, awaiting redelivery:
partition 1 offset 4: 2 attempts, again at 1970-01-01T02:46:40.000Z: down (5s ago)

Held longest by workers:
partition 1 offset 5: web-1:42\\u{1b}[2J has held it for 2h
`)
})

test('Kafka consumers are shown with their partitions, also one that has none', () => {
  const out = new PassThrough()
  const reader = { ...MEMBER, name: 'reader', handedOut: 0, heldSince: undefined }
  const group: GroupDescription = {
    ...{ topic: 'jobs', group: 'g', order: 'key', paused: false },
    ...{ attemptsMax: 10, backoffMinMs: 1_000, backoffMaxMs: 300_000, deathsMax: 3, ratePerSecond: 0 },
    ...{ keyConcurrency: 0, keyRatePerSecond: 0, passParked: false },
    kafkaMembers: [reader, { ...reader, member: 8, name: 'spare' }],
    partitions: [0, 1].map(number => partition(number, { members: [reader] })),
  }
  printGroup(streamTerminal(out as unknown as NodeJS.WriteStream, out), group, NOW)
  expect(String(out.read())).toMatch(/\nreader .* Kafka, partitions 0 1\nspare .* Kafka, no partition\n/)
})

test('a job whose results are in transit is not shown as held by a member', () => {
  const out = new PassThrough()
  const job = { partition: 0, offset: 5, attempts: 0, deaths: 0, dueTime: undefined, error: '', since: NOW }
  printFoundRecord(
    streamTerminal(out as unknown as NodeJS.WriteStream, out),
    { ...job, state: 'handedOut', member: undefined },
    NOW,
  )
  expect(String(out.read())).toContain('acknowledged, but its results have not arrived')
})
