/** The event in which the nodes lack memory. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { bytes, MillraceError } from '@millrace/client'
import type { ClusterEvent } from '../base/parts.ts'
import type { Stage } from '../base/stage.ts'

const SMALL_HEAP_MIB = 160
const TOPIC = 'crowd'
/** Large, so that few flows fill the account. */
const LAST_RECORD_BYTES = 200_000
const FLOWS_AT_ONCE = 10

/** The programs that need no further memory. The SDK repeats the calls of the others until there is some. */
const UNAFFECTED = ['kafka', 'streams', 'tokens']

/** On a small heap, waiting flows fill the memory account. The nodes are killed, and have to start again with all of them. */
export const smallHeap: ClusterEvent = async (stage, programs) => {
  await restartWithSmallHeap(stage)
  await stage.client.topics.create(TOPIC, { partitions: 1 })
  const accepted = await scheduleUntilRefused(stage)
  await programs.progress(2, name => UNAFFECTED.includes(name))
  await restartWithSmallHeap(stage)
  const flows = await Promise.all(accepted.map(id => stage.client.flows.get({ topic: TOPIC, id })))
  assert.deepEqual(new Set(flows.map(flow => flow?.state)), new Set(['waiting']))
  await stage.client.topics.delete(TOPIC)
}

/** @returns the ids of the flows that were accepted */
async function scheduleUntilRefused(stage: Stage): Promise<string[]> {
  const topic = stage.connect({ appendTimeoutMs: 2_000 }).topic(TOPIC, { value: bytes })
  const last = { value: randomBytes(LAST_RECORD_BYTES), after: { group: 'nobody', done: 1 } }
  const accepted: string[] = []
  let count = 0
  const schedule = async (): Promise<void> => {
    while (stage.cluster.nodes.every(({ running }) => running)) {
      const id = `flow-${count++}`
      try {
        await topic.schedule({ id, ...last })
        accepted.push(id)
      } catch (error) {
        if (String(error).includes('limits.stateBytesMax')) return
        // The short time limit also ends calls that are only slow.
        if (!(error instanceof MillraceError && error.code === 'APPEND_TIMEOUT')) throw error
      }
    }
  }
  await Promise.all(Array.from({ length: FLOWS_AT_ONCE }, schedule))
  return accepted
}

async function restartWithSmallHeap(stage: Stage): Promise<void> {
  const { cluster } = stage
  await stage.assertNodesRun()
  await cluster.processes.crash()
  const { NODE_OPTIONS = '' } = process.env
  process.env.NODE_OPTIONS = `${NODE_OPTIONS} --max-old-space-size=${SMALL_HEAP_MIB}`
  await cluster.processes.start().finally(() => {
    process.env.NODE_OPTIONS = NODE_OPTIONS
  })
}
