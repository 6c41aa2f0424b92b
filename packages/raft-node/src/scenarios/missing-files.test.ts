// @module-tag slow
/** Replicas that lack whole segment files, or have damage in entries that are not read: others repair them. */
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openSegmentedLogStore } from '@millrace/log-store'
import { afterEach, expect, test } from 'vitest'
import { damageEntries } from '../testing/damaged-files.ts'
import { FAST, TestCluster } from '../testing/test-cluster.ts'
import { until } from '../testing/until.ts'

const GROUP = 7
const ENTRIES = 30

const cleanup: (() => Promise<void>)[] = []
afterEach(async () => {
  for (const run of cleanup.splice(0).reverse()) await run()
})

/** Three nodes whose logs have several segments each. */
async function cluster(folder: string, checkBytesPerSecondMax: number): Promise<TestCluster> {
  const onFatal = (error: Error): void => {
    throw error
  }
  const c: TestCluster = new TestCluster({
    // A machine that is busy with other tests must not cost a leadership.
    timing: { ...FAST, electionTimeoutMinMs: 2_000 },
    openStore: node =>
      openSegmentedLogStore({
        dir: join(folder, `${node}`),
        onFatal,
        onProblem: () => undefined,
        checkBytesPerSecondMax,
        diskReserveBytes: 0,
        tailCacheBytesMax: 1,
        segmentBytesMax: 100_000,
        checkRoundMsMin: 1,
      }),
    crashStore: (_node, store) => store.close(),
  })
  for (const node of c.nodeIds) await c.startNode(node)
  cleanup.push(() => c.stop())
  for (let i = 0; i < ENTRIES; i++) await c.append(`${i}${'x'.repeat(20_000)}`)
  await c.converged(ENTRIES)
  return c
}

async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'millrace-raft-node-'))
  cleanup.push(() => rm(folder, { recursive: true }))
  return folder
}

async function readsAll(c: TestCluster, node: number): Promise<void> {
  const { log } = c.handle(node)
  for (let index = log.base.index + 1; index <= log.end.index; index++)
    expect((await log.read(index, index + 1, 1))[0]!.header.index).toBe(index)
}

test.each([
  ['at the start of the log', [0]],
  ['in its middle', [2]],
  ['all but the newest', [0, 1, 2, 3]],
])('segment files that are gone, %s, are repaired from others', async (_, gone) => {
  const folder = await temporaryFolder()
  const c = await cluster(folder, 0)
  await c.kill(1)
  const segments = join(folder, '1', 'groups', String(GROUP))
  const names = (await readdir(segments)).filter(name => name.endsWith('.log')).toSorted()
  expect(names.length).toBeGreaterThan(gone.length)
  for (const at of gone) await rm(join(segments, names[at]!))
  await c.startNode(1)
  await c.append('after')
  await c.converged(ENTRIES + 1)
  await until('it is repaired', () => c.handle(1).status().damage?.holes.length === 0)
  expect(c.handle(1).status().damage!.framesRepaired).toBeGreaterThan(0)
  await readsAll(c, 1)
})

test('damage in unread entries is found in the background, and repaired while the node runs', async () => {
  const folder = await temporaryFolder()
  const c = await cluster(folder, 1 << 30)
  await damageEntries(join(folder, '2'), GROUP, [5, 6])
  await until('it is repaired', () => c.handle(2).status().damage?.framesRepaired === 2)
  await readsAll(c, 2)
})
