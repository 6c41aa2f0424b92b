/** A thread that explores crashes or damage. */
import { parentPort, workerData } from 'node:worker_threads'
import { CRASH_MODES, exploreCrashes } from '../../../packages/log-store/src/testing/crash-exploration.ts'
import { WORKLOAD_NAMES } from '../../../packages/log-store/src/testing/crash-workloads.ts'
import { exploreDamage } from '../../../packages/log-store/src/testing/damage-exploration.ts'
import { exploreJournalDamage } from '../../../packages/log-store/src/testing/journal-damage.ts'

export interface ExplorerTask {
  readonly seeds: readonly number[]
  /** Damaged disks to open per seed. */
  readonly damagesPerSeed: number
  /** A bit is flipped in every so many bytes of a journal. Default: 101. */
  readonly journalStep?: number
}

export interface ExplorerReport {
  readonly crashStates: number
  readonly damagedDisks: number
  /** The first violated guarantee, which ends the exploration. */
  readonly violation: string | undefined
}

const task = workerData as ExplorerTask

async function explore(): Promise<ExplorerReport> {
  let crashStates = 0
  let damagedDisks = 0
  try {
    damagedDisks += await exploreJournalDamage(task.journalStep ?? 101)
    for (const seed of task.seeds) {
      for (const workload of WORKLOAD_NAMES)
        for (const mode of CRASH_MODES) crashStates += await exploreCrashes(workload, mode, seed)
      damagedDisks += (await exploreDamage(seed, task.damagesPerSeed)).disks
    }
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'CrashViolation') throw error
    return { crashStates, damagedDisks, violation: error.message }
  }
  return { crashStates, damagedDisks, violation: undefined }
}

parentPort?.postMessage(await explore())
