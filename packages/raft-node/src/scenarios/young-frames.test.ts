// @module-tag slow
/** Frames must die in V8's young generation (docs/decisions/0015-young-buffers.md). */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openSegmentedLogStore } from '@millrace/log-store'
import { collectYoungGarbage } from '@millrace/record/testing'
import { expect, onTestFinished, test } from 'vitest'
import { TestCluster } from '../testing/test-cluster.ts'

const ENTRIES = 12
const ENTRY_BYTES = 500_000

test('the queues of a Raft group that is seldom written do not keep its frames until a full collection', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'millrace-raft-node-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const onFatal = (error: Error): void => {
    throw error
  }
  const options = { onFatal, onProblem: () => undefined, diskReserveBytes: 0, tailCacheBytesMax: 0 }
  const cluster = await TestCluster.start({
    // A heartbeat would renew the queues.
    timing: { heartbeatMs: 1_000, electionTimeoutMinMs: 20_000, campaignRankDelayMs: 20 },
    initialLeader: 1,
    openStore: node => openSegmentedLogStore({ ...options, dir: join(folder, `${node}`) }),
  })
  onTestFinished(() => cluster.stop())
  const bytesAfterScavenges = (): number => {
    collectYoungGarbage()
    return process.memoryUsage().arrayBuffers
  }
  const growths: number[] = []
  for (let i = 1; i <= ENTRIES; i++) {
    const before = bytesAfterScavenges()
    await cluster.append('x'.repeat(ENTRY_BYTES))
    await cluster.converged(i)
    growths.push(bytesAfterScavenges() - before)
  }
  // A scavenge during an append may promote it.
  expect(growths.toSorted((a, b) => a - b)[ENTRIES / 2]).toBeLessThan(ENTRY_BYTES / 2)
})
