/** A defect that a simulation must find, or the test that it names. */

import type { SmallSimulation } from '../../replication/sim/sources.ts'
import type { Defect } from '../planting/defect.ts'

export interface Mutant extends Defect {
  /** What goes wrong, in a sentence. */
  readonly description: string
  /** The simulation that has to find it. Default: that of Raft groups. */
  readonly simulation?: SmallSimulation
  /** The row of the table, or another run of the simulated world, that has to find it, instead of a simulation. */
  readonly row?: string
  /** Whether the drawn seeds of the simulated world have to find it, instead of a simulation. */
  readonly isDrawn?: boolean
  /** Whether replicas run in the host of a node instead of the simulator's own. */
  readonly hosted?: boolean
  /** Number of seeds that must find it. Default {@link SEEDS}. */
  readonly seeds?: number
}

export const SEEDS = 300
