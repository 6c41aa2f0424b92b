import { CrashTrials } from './crash-trials.ts'

const trials = new CrashTrials()

/** The trials of all clients, because a crash ends the whole process. */
export function trialsOfProcess(): CrashTrials {
  return trials
}
