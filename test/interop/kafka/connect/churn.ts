/** Keeps Connect writing to its own topics, so that compaction has to bound them. */
import { randomBytes } from 'node:crypto'
import { performance, sleep } from '@millrace/record/real-timers'
import { mebibytes } from '../../../../bench/src/catch-up/promises.ts'
import { storedBytes } from '../../../../bench/src/stored-files.ts'
import type { TestCluster } from '../../../../packages/testkit/src/index.ts'

const STEP_MS = 5_000
const STEPS_PER_REPORT = 60
const PADDING_BYTES = 200_000
/** Without compaction, the paddings alone would take 72 MB in half an hour. */
const GROWTH_BYTES_MAX = 16 * 1_048_576

/**
 * @param step stores the padding in a connector's configuration, and makes the others commit offsets
 * @throws Error if a node's files grow beyond the bound
 */
export async function churn(
  cluster: TestCluster,
  minutes: number,
  step: (padding: string) => Promise<unknown>,
): Promise<void> {
  const largest = async (): Promise<number> =>
    Math.max(...(await Promise.all(cluster.nodes.map(({ layout }) => storedBytes(layout.dataDir)))))
  const startBytes = await largest()
  const endMs = performance.now() + minutes * 60_000
  let growth = 0
  for (let steps = 1; performance.now() < endMs; steps++) {
    await Promise.all([step(randomBytes(PADDING_BYTES / 2).toString('hex')), sleep(STEP_MS)])
    growth = Math.max(growth, (await largest()) - startBytes)
    const line = `after ${mebibytes(steps * PADDING_BYTES)} of configurations, a node has grown by at most ${mebibytes(growth)}`
    if (growth > GROWTH_BYTES_MAX) throw new Error(line)
    if (steps % STEPS_PER_REPORT === 0) process.stdout.write(`${line}\n`)
  }
}
