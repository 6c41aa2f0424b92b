import { expect, test } from 'vitest'
import { recordHash } from '../../../base/record-hash.ts'
import type { PartitionSchedules } from './partition-schedules.ts'
import { ScheduleLeader } from './schedule-leader.ts'
import { ScheduleTable } from './schedule-table.ts'

test('a due record is not looked at again before the entry that may change it is applied', () => {
  const waiting = new ScheduleTable()
  const leader = new ScheduleLeader({ waiting } as PartitionSchedules, () => {})
  const hash = recordHash(Buffer.from('id'), null) as Uint8Array
  const record = { hash, dueMs: 100, index: 1, position: 0, bytes: 10, repetition: 0 }
  waiting.schedule(record, false, { rules: undefined, timeMs: 0 })
  const number = waiting.find(hash)!
  leader.changing([hash])
  expect([leader.takeDue(100, 1), leader.mayRelease(number)]).toEqual([[number], undefined])
  leader.awaitChange(number)
  expect([leader.nextMs, leader.isAwaiting]).toEqual([Number.POSITIVE_INFINITY, true])
  leader.changed([hash])
  expect([leader.nextMs, leader.isAwaiting, leader.mayRelease(number)]).toEqual([100, false, true])
})
