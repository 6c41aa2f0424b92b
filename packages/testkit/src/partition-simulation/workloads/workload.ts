/** Clients of one kind, with the checks of what they are told. */
import type { CounterOperation } from '../checks/counter-history.ts'

export interface Workload {
  /** What it still waits for; undefined: nothing. Asked once faults are over and the workloads before it have finished. */
  unfinished(): string | undefined
  /** Calls that have to be linearizable. Asked at the end. */
  history?(): readonly CounterOperation[]
}
