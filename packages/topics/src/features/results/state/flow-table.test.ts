import { create } from '@bufbuild/protobuf'
import { FlowEndSchema, FlowState, WaitingFlowSchema } from '@millrace/proto'
import { encodeRecordSet, FEATURE_LEVEL } from '@millrace/record'
import { collectGarbage } from '@millrace/record/testing'
import { expect, test } from 'vitest'
import { FlowTable } from './flow-table.ts'

const FLOWS = 100_000

async function heapBytes(): Promise<number> {
  await collectGarbage()
  return process.memoryUsage().heapUsed
}

// In a whole node, so few bytes vanish in what compiled code and buffers take.
test('a finished flow keeps at most 200 bytes, and about as many as the account has', { tags: ['slow'] }, async () => {
  const recordSet = encodeRecordSet([{ value: 'x', createTime: 1 }]).bytes
  const flow = create(WaitingFlowSchema, { after: [{ group: 'packing', done: 3n, awaitsAll: true }], recordSet })
  const end = create(FlowEndSchema, { target: {}, counts: [{ appended: 3n, done: 3n }] })
  const table = new FlowTable([])
  const before = await heapBytes()
  for (let index = 1; index <= FLOWS; index++) {
    const id = `order-${index}`
    const entry = { index, timestamp: 1_800_000_000_000, level: FEATURE_LEVEL }
    table.start({ ...flow, id }, entry)
    table.end([{ ...end, id, startIndex: BigInt(index) }], entry, () => undefined)
    if (index % 1_000 === 0) table.takeChanges()
  }
  const bytes = (await heapBytes()) - before
  expect(table.stateOf('order-1')).toBe(FlowState.FINISHED)
  expect(bytes / FLOWS).toBeLessThan(200)
  expect(table.endedBytes).toBeGreaterThan(0.8 * bytes)
})
