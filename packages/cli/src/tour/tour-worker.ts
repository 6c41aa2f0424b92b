/** Common wrapper of the tour's child processes: exits with the parent, and prints errors as one line. */

import { LIFELINE_FD, watchLifeline } from '../process/lifeline.ts'
import { describeError } from '../terminal/cli-error.ts'
import type { TourJob } from './tour-messages.ts'

/** Runs the job of a child process of `millrace tour`, then disconnects from the parent. */
export async function runTourWorker(work: (job: TourJob) => Promise<void>): Promise<void> {
  watchLifeline(LIFELINE_FD)
  try {
    await work(JSON.parse(process.argv[2] ?? '{}') as TourJob)
  } catch (error) {
    process.stderr.write(`${describeError(error)}\n`)
    process.exitCode = 1
  }
  process.disconnect()
}
