/** The parameters of one run of the simulation. */
import type { FaultName } from './cluster/faults.ts'
import type { ClusterSettings, SimCluster } from './cluster/sim-cluster.ts'
import type { Workload } from './workloads/workload.ts'

export interface Plan extends ClusterSettings {
  readonly faultsEndMs: number
  /** One is drawn at a time, so a name that is there twice occurs twice as often. */
  readonly faults: readonly FaultName[]
  /** Between two faults, at most. */
  readonly faultPauseMs: number
  /** How many partitions are added each time, in the first half of the faults. */
  readonly growths: readonly number[]
  /** How often the setting `keys` is turned on or off, in the first half of the faults. */
  readonly keySwitches: number
  /** Whether the second topic is deleted and created again, in the first half of the faults. */
  readonly replacesTopic: boolean
  /** Limits of the product, and what they are in this run. */
  readonly limits: readonly (readonly [limits: object, values: object])[]
  readonly workloads: (cluster: SimCluster) => readonly Workload[]
}

export type FocusPlan = Partial<Plan> &
  Pick<Plan, 'partitions' | 'faultsEndMs' | 'faults' | 'faultPauseMs' | 'workloads'>
