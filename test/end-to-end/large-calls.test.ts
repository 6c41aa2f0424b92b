// @module-tag slow
// @module-tag one-mode
/** Large calls get an answer from a node with little memory, and the node serves others meanwhile. */
import { expect, it } from 'vitest'
import { appendOne, createTopic } from './testkit.ts'
import { startWatchedNode } from './watched-node.ts'

it('a node with a small heap stores the largest record', async () => {
  await using node = await startWatchedNode()
  await createTopic(node.cluster, 'large', 1)
  await node.watch('one record of 1 MB', () => appendOne(node.cluster, 'large', 'x'.repeat(1_000_000)))
  process.stdout.write(node.report())
  expect(node.faults).toEqual([])
})
