import { getEventListeners } from 'node:events'
import { crc32, encodeRecordSet, recordSetIndex } from '@millrace/record'
import { nextTurn } from '@millrace/record/real-timers'
import type { Partition } from '@millrace/topics'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'
import { newRecords } from './new-records.ts'

let node: MemoryNode
let partitions: readonly Partition[]
/** Waits at a partition that nobody has cancelled. */
let open: number
const over = new AbortController()
/** Longer than a test may take. */
const LIMITS = { ms: 3_600_000, signal: over.signal }

beforeEach(async () => {
  node = (await startMemoryNodes(1))[0]!
  await node.topics.create({ name: 'demo', config: { partitions: 2 }, ifNotExists: false })
  partitions = [0, 1].map(number => node.topics.partition('demo', number)!)
  open = 0
  for (const partition of partitions) {
    const waitAbove = partition.core.waitAbove.bind(partition.core)
    vi.spyOn(partition.core, 'waitAbove').mockImplementation((offset, wake) => {
      open++
      const wait = waitAbove(offset, wake)
      return {
        cancel: () => {
          open--
          wait.cancel()
        },
      }
    })
  }
})
afterEach(async () => {
  expect(open).toBe(0)
  expect(getEventListeners(over.signal, 'abort')).toHaveLength(0)
  await node.close()
})

async function append(partition: number): Promise<void> {
  const payload = encodeRecordSet([{ key: null, value: 'x', createTime: 5 }]).bytes
  const { count, codec } = recordSetIndex(payload)
  await node.cluster.appendUntilStored('demo', partition, { payload, payloadCrc: crc32(payload), count, codec })
}

async function halt(): Promise<void> {
  node.cluster.halt('demo', 0)
  await vi.waitUntil(() => partitions[0]!.core.readRefusal !== undefined)
}

test('a wait ends with the first record of any partition', async () => {
  const ended = vi.fn()
  const places = partitions.map(partition => ({ partition, offset: 0 }))
  const waiting = newRecords(places, LIMITS).then(ended)
  await nextTurn()
  expect(ended).not.toHaveBeenCalled()
  await append(1)
  await waiting
})

test('a wait ends when a replica halts', async () => {
  const waiting = newRecords([{ partition: partitions[0]!, offset: 0 }], LIMITS)
  await halt()
  await waiting
})

test.each([
  ['records that are there', () => append(0)],
  ['a replica that has halted', halt],
])('a loop that waits for %s stops nobody', async (_what, begin) => {
  await begin()
  let isOthersTurn = false
  void nextTurn().then(() => {
    isOthersTurn = true
  })
  for (let waits = 0; waits < 100 && !isOthersTurn; waits++)
    await newRecords([{ partition: partitions[0]!, offset: 0 }], LIMITS)
  expect(isOthersTurn).toBe(true)
})
