/** The results of one workload on one system. */
import type { WorkloadName } from './options.ts'
import type { Measured, SystemName } from './orders.ts'

/** One turn of one system in one contest. */
export interface Turn {
  readonly measured: Measured
  /** The highest resident memory of any node during this run. */
  readonly peakRssBytes: number | undefined
}

export interface Row {
  readonly workload: WorkloadName
  readonly title: string
  readonly system: SystemName
  readonly way: string
  readonly turns: readonly Turn[]
  /** Why there are no turns, or fewer than there should be. */
  readonly notRun?: string
  /** It began and could not go on. */
  readonly failed?: boolean
}
