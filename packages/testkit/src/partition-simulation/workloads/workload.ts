/** Clients of one kind, with the checks of what they are told. */
export interface Workload {
  /** What it still waits for; undefined: nothing. Asked once faults are over and the workloads before it have finished. */
  unfinished(): string | undefined
}
