// @module-tag secure
/** All three processes are killed with SIGKILL while appends are running, and started again, several times in a row. */
import { setTimeout as sleep } from 'node:timers/promises'
import { samplePositions } from '@millrace/log-store/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createTopic, readAll, runMillrace, type Stored, startCluster, type TestCluster, waitFor } from './testkit.ts'

const ROUNDS = samplePositions(10, 3).map(at => at + 1)
const WRITERS = 6

let cluster: TestCluster
const acknowledged: (Stored & { readonly value: string })[] = []
let unanswered = 0

beforeAll(async () => {
  cluster = await startCluster()
  await createTopic(cluster, 'orders')
})
afterAll(() => cluster?.[Symbol.asyncDispose]())

it.for(ROUNDS)('round %i: after a crash of all nodes, every acknowledged record is at its offset', async round => {
  await cluster.leaders('orders')
  const stop = new AbortController()
  // The crash comes at a different time in each round, and only after some appends were acknowledged.
  const enough = acknowledged.length + 15 * round
  const writers = Array.from({ length: WRITERS }, (_, writer) => write(`${round}-${writer}`, stop.signal))
  try {
    await waitFor(() => acknowledged.length >= enough, { what: 'acknowledgements', timeoutMs: 60_000, everyMs: 1 })
    await cluster.processes.crash()
  } finally {
    stop.abort()
    await Promise.all(writers)
  }
  await cluster.processes.start()
  await expectAcknowledgedRecords()
})

it('the crashes have interrupted appends, and have left logs that verify', async () => {
  expect(unanswered).toBeGreaterThan(0)
  await cluster.processes.crash()
  const verified = await Promise.all(cluster.nodes.map(({ layout }) => runMillrace(['log', 'verify', layout.dataDir])))
  for (const { exitCode, stdout, stderr } of verified) expect(exitCode, stdout + stderr).toBe(0)
})

/** Appends until the signal aborts. Failed appends may be stored or not. */
async function write(name: string, signal: AbortSignal): Promise<void> {
  for (let count = 0; !signal.aborted; count++) {
    const value = `${name}-${count}`
    const url = cluster.urls[count % 3]!
    try {
      const response = await cluster.fetch(`${url}/v1/topics/orders/records`, {
        method: 'POST',
        body: Buffer.from(value),
      })
      if (response.ok) acknowledged.push({ ...((await response.json()) as Stored), value })
    } catch {
      unanswered += 1
      if (signal.aborted) return
      await sleep(5)
    }
  }
}

async function expectAcknowledgedRecords(): Promise<void> {
  await cluster.leaders('orders')
  const stored = await readAll(cluster, 'orders')
  const at = new Map(stored.map(record => [`${record.partition}/${record.offset}`, record.value]))
  expect(at.size, 'each offset once').toBe(stored.length)
  for (const { value, partition, offset } of acknowledged) expect(at.get(`${partition}/${offset}`)).toBe(value)
  for (const partition of [0, 1, 2]) {
    const offsets = stored.filter(record => record.partition === partition).map(record => record.offset)
    expect(offsets, `dense offsets of partition ${partition}`).toEqual(offsets.map((_, index) => index))
  }
  const values = stored.map(record => record.value)
  expect(new Set(values).size, 'no duplicate').toBe(values.length)
}
