/** Yields to the event loop while handling large Kafka requests. Small requests never yield. */
import { yieldIfDue } from '../../base/support/yield-if-due.ts'

/** Work between two yields, about half a millisecond. The unit is the time to convert one byte of records. */
const FREE_BYTES = 65_536
/**
 * CPU cost of looking up and authorising one topic name or partition. Counts towards the next yield to the event loop.
 */
export const ITEM_COST_BYTES = 1_024

export class WorkMeter {
  #bytes = 0

  /**
   * Counts CPU work.
   * @returns a promise to await if it is time to yield to the event loop
   */
  spend(bytes: number): Promise<void> | undefined {
    this.#bytes += bytes
    if (this.#bytes < FREE_BYTES) return undefined
    this.#bytes = 0
    return yieldIfDue()
  }
}
