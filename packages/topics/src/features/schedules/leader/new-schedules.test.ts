import { encodePartitionCommand } from '@millrace/proto'
import { encodeRecordSet } from '@millrace/record'
import { expect, test } from 'vitest'
import { newSchedules } from './new-schedules.ts'

const stepsFor = (crons: readonly string[]): number => stepsOf(crons.map(cron => ({ cron })))

function stepsOf(times: readonly { readonly cron?: string; readonly atMs?: bigint }[]): number {
  const recordSet = encodeRecordSet(times.map(() => ({ value: 'a', createTime: 1 }))).bytes
  const schedules = times.map((time, i) => ({ id: String(i), ...time }))
  return [...newSchedules(encodePartitionCommand({ case: 'schedule', value: { recordSet, schedules } }), 0)].length
}

test('each cron expression of a batch is a step of its own', () => {
  expect(stepsFor(Array.from({ length: 20 }, (_, i) => `${i} * * * *`))).toBe(20)
})

test('cron expressions are limited in length', () => {
  expect(() => stepsFor([`${'1,'.repeat(600)}1 * * * *`])).toThrow('above the limit of 1024 characters')
})

test('a refusal names the records that have the same fault as the first, as far as they fit', () => {
  const naming = (records: string) => expect.objectContaining({ code: 'INVALID_ARGUMENT', details: { records } })
  expect(() => stepsFor(['@daily', 'bad', 'worse', '@daily', 'bad'])).toThrow(naming('1,4'))
  expect(() => stepsOf([{ atMs: 10n ** 15n }, { atMs: 5n }, {}, { atMs: 10n ** 14n }])).toThrow(naming('0,3'))
  const first = Array.from({ length: 400 }, (_, i) => i).join()
  expect(() => stepsOf(Array.from({ length: 2_000 }, () => ({ atMs: 10n ** 15n })))).toThrow(naming(first))
})

test.for([
  [{ id: '', rules: { times: 2 } }, /\bid\b/],
  [{ id: 'generated', rules: { times: 2, isUnnamed: true } }, /needs a fixed id/],
] as const)('a recurring record is refused with %j', ([fields, why]) => {
  const recordSet = encodeRecordSet([{ value: 'a', createTime: 1 }]).bytes
  const value = { recordSet, schedules: [{ everyMs: 1_000n, ...fields }] }
  expect(() => [...newSchedules(encodePartitionCommand({ case: 'scheduleWithRules', value }), 0)]).toThrow(why)
})
