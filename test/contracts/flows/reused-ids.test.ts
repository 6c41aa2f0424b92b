/** A last record in an `ack`, under the id of a flow that all partitions have forgotten. */
import { connect, text } from '@millrace/client'
import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'
import { ReservedIds } from '../../../packages/topics/src/features/results/leader/home/reserved-ids.ts'

const FLOW = { topic: 'reports', id: 'import' }

/** Runs a flow of three rows to its end. Afterwards its id is no longer reserved for late calls. */
async function afterFirstFlow() {
  const [node] = await startMemoryNodes(1)
  const { url, topics } = node!
  const client = connect(url)
  onTestFinished(async () => {
    vi.restoreAllMocks()
    await client.close()
    await node!.close()
  })
  for (const name of ['files', 'rows', 'reports']) await client.topics.create(name, { partitions: 1 })
  const topic = (name: string) => client.topic(name, { value: text })
  const [files, rows, reports] = [topic('files'), topic('rows'), topic('reports')]
  const isReserved = vi.spyOn(ReservedIds.prototype, 'has').mockReturnValue(false)
  const reserve = vi.spyOn(ReservedIds.prototype, 'reserve')
  const reportJobs = vi.spyOn(topics.peers, 'reportJobs')
  const handled: string[] = []
  const released: [string, number | undefined][] = []
  files.consume({ group: 'split' }).run(({ value }, delivery) => {
    if (value === 'unrelated') return delivery.ack({ append: [rows.record({ value })] })
    const last = reports.record({ id: FLOW.id, value, after: { group: 'import' } })
    return delivery.ack({ append: [last, ...Array.from(value, row => rows.record({ value: row, partOf: FLOW }))] })
  })
  rows.consume({ group: 'import' }).run(({ value }) => void handled.push(value))
  reports.consume({ group: 'mail' }).run(({ value, flow }) => void released.push([value, flow?.after[0]?.done]))
  await files.append({ value: 'abc' })
  await expect.poll(() => released).toEqual([['abc', 3]])
  await topics.results.allSettled()
  expect(reserve).toHaveBeenCalledWith([FLOW.id], expect.any(Number))
  return { client, topics, files, handled, released, isReserved, reportJobs }
}

test('neither the new flow nor a later result waits for the ended flow to be closed again', async () => {
  const { topics, files, handled, released } = await afterFirstFlow()
  vi.spyOn(topics.peers, 'closeJobs').mockRejectedValue(new MillraceError('NO_LEADER', 'down'))
  await files.appendMany([{ value: 'de' }, { value: 'unrelated' }])
  await expect.poll(() => handled).toContain('unrelated')
  await expect.poll(() => released.at(-1)).toEqual(['de', 2])
})

test('the new flow waits while a late call may close it', { tags: ['slow'] }, async () => {
  const { client, files, handled, released, isReserved } = await afterFirstFlow()
  isReserved.mockReturnValue(true)
  await files.append({ value: 'de' })
  await expect.poll(() => isReserved.mock.calls.length).toBeGreaterThan(1)
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'finished', after: [{ done: 3 }] })
  expect(handled).toHaveLength(3)
  isReserved.mockReturnValue(false)
  await expect.poll(() => released.at(-1)).toEqual(['de', 2])
})

test('a late report about the last record of the ended flow begins no new one', async () => {
  const { client, topics, reportJobs } = await afterFirstFlow()
  const [first] = reportJobs.mock.calls[0]!
  expect(first.flows[0]!.lastRecordNumber).toBeGreaterThan(0n)
  await topics.peers.reportJobs(first)
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'finished', after: [{ done: 3 }] })
})
