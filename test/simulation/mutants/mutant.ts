/** A planted defect: its description, and the edits that create it. */
import type { SmallSimulation } from '../sources.ts'

export interface Edit {
  /** Path below packages/PACKAGE/src; `simulation/…` is below packages/testkit/src. */
  readonly file: `${'raft-core' | 'log-store' | 'raft-node' | 'topics' | 'broker' | 'client' | 'simulation'}/${string}`
  /** The text to replace. It must occur exactly once. */
  readonly from: string
  readonly to: string
}

export interface Mutant {
  readonly name: string
  /** What goes wrong, in a sentence. */
  readonly description: string
  readonly edits: readonly Edit[]
  /** The simulation that has to find it. Default: that of Raft groups. */
  readonly simulation?: SmallSimulation
  /** Whether replicas run in the host of a node instead of the simulator's own. */
  readonly hosted?: boolean
  /** Number of seeds that must find it. Default {@link SEEDS}. */
  readonly seeds?: number
}

export const SEEDS = 300
