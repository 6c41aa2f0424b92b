/** A thread that runs seeds once or twice, and shrinks those that fail. */
import { parentPort } from 'node:worker_threads'
import {
  type RunResult,
  type Schedule,
  shrink,
  simulate,
  withSealedGlobals,
} from '../../../packages/testkit/src/simulation/index.ts'

export interface SeedTask {
  readonly schedule: Schedule
  /** Whether to run it a second time and compare the hashes. */
  readonly twice: boolean
  /** Whether to look for a smaller schedule if it fails. */
  readonly shrink: boolean
}

export interface SeedReport {
  readonly result: RunResult
  /** Hash of the second run, if there was one. */
  readonly secondHash: string | undefined
  /** The smallest schedule that fails in the same way, with its own newest events. */
  readonly smallest: RunResult | undefined
}

function run(schedule: Schedule): Promise<RunResult> {
  return withSealedGlobals(() => simulate(schedule))
}

parentPort?.on('message', async (task: SeedTask) => {
  const result = await run(task.schedule)
  const secondHash = task.twice ? (await run(task.schedule)).hash : undefined
  const smallest = task.shrink && result.failure !== undefined ? await shrink(result, run) : undefined
  const report: SeedReport = { result, secondHash, smallest }
  parentPort?.postMessage(report)
})
