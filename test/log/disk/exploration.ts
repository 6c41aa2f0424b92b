/**
 * Explores every crash point of the recorded workloads and damage to the disks they leave, with many seeds on two
 * threads.
 */
import { Worker } from 'node:worker_threads'
import type { ExplorerReport, ExplorerTask } from './explorer.ts'
import { failed, type Part, passed } from './verdict.ts'

const STATES_MIN = 20_000
const THREADS = 2
const TIMEOUT_MS = 600_000

/** The sources of the checkout must keep all guarantees in at least 20,000 crash states. */
export function explorationPart(seedsPerThread: number): Part {
  return {
    name: 'crash at every operation of recorded workloads',
    async run() {
      const tasks = Array.from({ length: THREADS }, (_, thread) => ({
        seeds: Array.from({ length: seedsPerThread }, (_unused, at) => 1_000 + thread * 100_000 + at),
        damagesPerSeed: 500,
        ...(thread === 0 && { journalStep: 1 }),
      }))
      const reports = await Promise.all(tasks.map(task => exploreInThread(task)))
      const states = reports.reduce((sum, report) => sum + report.crashStates, 0)
      const damaged = reports.reduce((sum, report) => sum + report.damagedDisks, 0)
      const violations = reports.flatMap(report => report.violation ?? [])
      const counts = `${states} crash states visited, ${damaged} damaged disks opened, ${violations.length} violations`
      if (violations.length > 0) return failed(`${counts}\n${violations.join('\n')}`)
      return states < STATES_MIN ? failed(`${counts}; at least ${STATES_MIN} states are required`) : passed(counts)
    },
  }
}

/** @throws Error if the thread fails or takes too long */
export function exploreInThread(task: ExplorerTask, env: NodeJS.ProcessEnv = process.env): Promise<ExplorerReport> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(new URL('./explorer.ts', import.meta.url), { workerData: task, env })
    const timer = setTimeout(() => {
      reject(new Error(`an exploration took longer than ${TIMEOUT_MS / 1_000} s`))
      void worker.terminate()
    }, TIMEOUT_MS)
    worker.once('message', resolve)
    worker.once('error', (error: Error) => {
      // A fatal error of a store ends its thread.
      if (error.name !== 'LogError') reject(error)
      else resolve({ crashStates: 0, damagedDisks: 0, violation: `the store has failed: ${error.message}` })
    })
    worker.once('exit', () => {
      clearTimeout(timer)
      reject(new Error('an exploration ended without a report'))
    })
  })
}
