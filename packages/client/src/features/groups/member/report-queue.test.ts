import type { MemberReport } from '@millrace/proto'
import { expect, onTestFinished, test } from 'vitest'
import { HeldRecord } from './held-record.ts'
import { ReportQueue } from './report-queue.ts'

function running(offset: number): HeldRecord {
  const record = new HeldRecord(7, offset, 0, 1)
  record.state = 'running'
  return record
}

function queued() {
  const calls = { due: 0 }
  const queue = new ReportQueue(() => calls.due++)
  onTestFinished(() => queue.close())
  const take = (): MemberReport[] => {
    const taken: MemberReport[] = []
    queue.take(taken)
    return taken
  }
  return { queue, calls, take }
}

test('of many reports the last one leaves, and the next one after a pause', async () => {
  const { queue, calls, take } = queued()
  const record = running(4)
  for (let percent = 0; percent <= 50; percent++) queue.add(2, record, { percent })
  expect(take()).toMatchObject([{ partition: 2, fence: 7n, offset: 4n, report: { percent: 50 } }])
  queue.add(2, record, { note: 'x'.repeat(5_000) })
  expect([take(), calls.due]).toEqual([[], 1])
  await expect.poll(() => calls.due).toBe(2)
  expect(take()).toMatchObject([{ report: { note: 'x'.repeat(200) } }])
})

test('a message has a bounded number of reports, and none of handlers that have ended', async () => {
  const { queue, calls, take } = queued()
  const records = Array.from({ length: 600 }, (_, offset) => running(offset))
  for (const record of records) queue.add(0, record, { percent: 1 })
  records[0]!.state = 'settled'
  const first = take()
  expect([first.length, first[0]!.offset]).toEqual([512, 1n])
  await expect.poll(() => calls.due).toBe(2)
  expect(take()).toHaveLength(87)
})
