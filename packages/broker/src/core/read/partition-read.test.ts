import { crc32, encodeRecordSet, recordSetIndex } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'
import { openPartitionRead } from './partition-read.ts'

let node: MemoryNode
beforeEach(async () => {
  node = (await startMemoryNodes(1))[0]!
  await node.topics.create({ name: 'demo', ifNotExists: false })
})
afterEach(() => node.close())

test.each([true, false])('a live read ends when its replica halts (any replica: %s)', async anyReplica => {
  const partition = node.topics.partition('demo', 0)!
  const waitAbove = partition.core.waitAbove.bind(partition.core)
  // Further waits would end at once, in a loop that lets nothing else in the process run.
  const waits = vi.spyOn(partition.core, 'waitAbove').mockImplementation((offset, wake) => {
    if (partition.core.readRefusal !== undefined) throw new Error('the read waits again for what cannot come')
    return waitAbove(offset, wake)
  })
  const read = await openPartitionRead(node.context, partition, {
    from: { type: 'earliest' },
    live: true,
    anyReplica,
    batchBytesMax: 1_000,
    idleMs: 60_000,
    signal: new AbortController().signal,
  })
  const next = read.events.next()
  await vi.waitFor(() => expect(waits).toHaveBeenCalledTimes(1))
  node.cluster.halt('demo', 0)
  await expect(next).rejects.toMatchObject({ code: 'PARTITION_HALTED' })
})

test('a read that is not live ends at the high watermark of its start', async () => {
  const append = async (): Promise<void> => {
    const payload = encodeRecordSet([{ key: null, value: 'x', createTime: 5 }]).bytes
    const { count, codec } = recordSetIndex(payload)
    await node.cluster.appendUntilStored('demo', 0, { payload, payloadCrc: crc32(payload), count, codec })
  }
  await append()
  const read = await openPartitionRead(node.context, node.topics.partition('demo', 0)!, {
    from: { type: 'earliest' },
    live: false,
    anyReplica: false,
    batchBytesMax: 10_000,
    idleMs: 60_000,
    signal: new AbortController().signal,
  })
  await append()
  expect((await read.events.next()).value).toMatchObject({ frames: [{ header: { baseOffset: 0 } }], nextOffset: 1 })
  expect((await read.events.next()).done).toBe(true)
})
