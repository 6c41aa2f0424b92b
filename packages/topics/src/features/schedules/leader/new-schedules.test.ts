import { encodePartitionCommand } from '@millrace/proto'
import { encodeRecordSet } from '@millrace/record'
import { expect, test } from 'vitest'
import { newSchedules } from './new-schedules.ts'

function stepsFor(crons: readonly string[]): number {
  const recordSet = encodeRecordSet(crons.map(() => ({ value: 'a', createTime: 1 }))).bytes
  const schedules = crons.map((cron, i) => ({ id: String(i), cron }))
  return [...newSchedules(encodePartitionCommand({ case: 'schedule', value: { recordSet, schedules } }), 0)].length
}

test('each cron expression of a batch is a step of its own', () => {
  expect(stepsFor(Array.from({ length: 20 }, (_, i) => `${i} * * * *`))).toBe(20)
})

test('cron expressions are limited in length', () => {
  expect(() => stepsFor([`${'1,'.repeat(600)}1 * * * *`])).toThrow('above the limit of 1024 characters')
})
