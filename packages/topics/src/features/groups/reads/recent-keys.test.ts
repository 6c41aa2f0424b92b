import { RecordSetBuilder } from '@millrace/record'
import { expect, test } from 'vitest'
import { RecentKeys } from './recent-keys.ts'

test.each([
  { recordsPerBatch: 1, kept: 1_024 },
  { recordsPerBatch: 128, kept: 65_536 },
])('keeps the last $kept records that came in batches of $recordsPerBatch', ({ recordsPerBatch, kept }) => {
  const builder = new RecordSetBuilder()
  for (let i = 0; i < recordsPerBatch; i++)
    builder.add({ key: Uint8Array.of(i), value: null, createTime: 0, headers: [] })
  const payload = builder.build().bytes
  const recent = new RecentKeys()
  const end = 2_000 * recordsPerBatch
  for (let offset = 0; offset < end; offset += recordsPerBatch) recent.add(offset, payload)
  expect(recent.from(end - kept)?.baseOffset).toBe(end - kept)
  expect(recent.from(end - kept - 1)).toBeUndefined()
})
