/** Lets other calls have a turn during the work for large requests. Small ones never wait for a turn. */
import { giveWay } from '../../base/support/give-way.ts'

/** Work is measured in bytes of records that could be converted in the same time. This takes about half a millisecond. */
const FREE_BYTES = 65_536
/** A name or a partition that is looked up, and may be refused. */
export const ITEM_COST_BYTES = 1_024

export class Effort {
  #bytes = 0

  /** Counts work. @returns what to wait for before more is done, if anything */
  spend(bytes: number): Promise<void> | undefined {
    this.#bytes += bytes
    if (this.#bytes < FREE_BYTES) return undefined
    this.#bytes = 0
    return giveWay()
  }
}
