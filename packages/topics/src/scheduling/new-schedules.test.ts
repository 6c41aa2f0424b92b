import { encodePartitionCommand } from '@millrace/proto'
import { encodeRecordSet } from '@millrace/record'
import { expect, test } from 'vitest'
import { newSchedules } from './new-schedules.ts'

function withCrons(crons: readonly string[]): () => unknown {
  const recordSet = encodeRecordSet(crons.map(() => ({ value: 'a', createTime: 1 }))).bytes
  const schedules = crons.map((cron, i) => ({ id: String(i), cron }))
  return () => newSchedules(encodePartitionCommand({ case: 'schedule', value: { recordSet, schedules } }))
}

test('cron expressions of a batch are limited in length, and in how many different ones there are', () => {
  const crons = Array.from({ length: 1_001 }, (_, i) => `${i % 60} ${Math.floor(i / 60)} * * *`)
  expect(withCrons(crons)).toThrow('1001 is above the limit of 1000 different expressions')
  expect(withCrons(crons.map(() => '0 3 * * *'))).not.toThrow()
  expect(withCrons([`${'1,'.repeat(600)}1 * * * *`])).toThrow('above the limit of 1024 characters')
})
