import { encodeRecordSet, FEATURE_LEVEL, framePayload, recordSetIndex } from '@millrace/record'
import { expect, test } from 'vitest'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'

const TIMES = [1_600_000_000_000, 1_700_000_000_000]

test('plain records of one call may be years apart', async () => {
  await using node = (await startMemoryNodes(1))[0]!
  await expect.poll(() => node.topics.featureLevel).toBe(FEATURE_LEVEL)
  await node.topics.create({ name: 'history', config: { partitions: 1 }, ifNotExists: false })
  const records = TIMES.map(time => ({ value: 'YQ==', createTime: String(time) }))
  const body = JSON.stringify({ topic: 'history', records: { records } })
  const headers = { 'content-type': 'application/json' }
  const answer = await fetch(`${node.url}/millrace.v1alpha1.LogService/Append`, { method: 'POST', headers, body })
  expect(answer.status, await answer.text()).toBe(200)
  const { frames } = await node.topics.partition('history', 0)!.core.read(0, 1_000)
  const set = recordSetIndex(framePayload(frames[0]!))
  expect([set.createTime(0), set.createTime(1)]).toEqual(TIMES)
})

test('a set that cannot hold such times names them as the cause, and not its size', () => {
  const records = TIMES.map(createTime => ({ value: 'a', createTime }))
  expect(() => encodeRecordSet(records)).toThrow('record 1: its createTime is more than 24 days from')
})
