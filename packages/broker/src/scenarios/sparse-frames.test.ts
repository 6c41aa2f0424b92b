// @module-tag slow
/** Earlier SDKs cannot decode the sparse frames in which scattered records travel. */
import { once } from 'node:events'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { GroupService, type HandedOut, LogService } from '@millrace/proto'
import { decodeFrame, encodeRecordSet, type Frame, FrameRecords, isSparse } from '@millrace/record'
import { expect, onTestFinished, test } from 'vitest'
import { startBroker } from '../node/start-broker.ts'

/** The first hand-out to a member with credit for 3 of a frame's 100 records. */
async function firstHandOut(acceptsSparseFrames: boolean): Promise<HandedOut> {
  const broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
  const over = new AbortController()
  onTestFinished(async () => {
    over.abort()
    await broker.close()
  })
  const transport = createConnectTransport({ baseUrl: broker.url, httpVersion: '2' })
  const { bytes } = encodeRecordSet(Array.from({ length: 100 }, () => ({ value: 'x'.repeat(300), createTime: 1 })))
  await createClient(LogService, transport).append({
    topic: 'jobs',
    partition: 0,
    body: { case: 'recordSet', value: bytes },
  })
  async function* requests() {
    yield { topic: 'jobs', group: 'g', member: 1n, joins: [{ partition: 0 }], grant: 3, acceptsSparseFrames }
    await once(over.signal, 'abort')
  }
  for await (const { events } of createClient(GroupService, transport).consume(requests(), { signal: over.signal }))
    for (const { event } of events) if (event.case === 'handedOut') return event.value
  throw new Error('the stream has ended without a hand-out')
}

test('a member that accepts sparse frames gets its records in one', async () => {
  const { frames, records } = await firstHandOut(true)

  const frame = decodeFrame(frames, 0) as Frame
  expect(isSparse(frame)).toBe(true)
  expect(new FrameRecords(frame)).toMatchObject({ first: 0, end: 3, count: 3 })
  expect(records).toEqual([])
})

test('any other member gets them decoded', async () => {
  const { frames, records } = await firstHandOut(false)

  expect(frames).toHaveLength(0)
  expect(records.map(({ offset }) => offset)).toEqual([0n, 1n, 2n])
})
