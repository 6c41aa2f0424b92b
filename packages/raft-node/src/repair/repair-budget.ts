/**
 * Shared by all Raft groups of a node that repair their logs: a limit of repairs at a time, a rate limit, and counters.
 */
import { Semaphore } from '@millrace/record'
import type { Clock } from '../base/clock.ts'
import { RateLimit } from '../base/rate-limit.ts'

/** Maximum concurrent log repairs on a node. Each holds a batch of fetched frames in memory. */
const REPAIRS_RUNNING_MAX = 2
/** Node-wide rate limit for fetching frames to repair logs. */
const REPAIR_BYTES_PER_SECOND_MAX = 67_108_864

/** Repair totals since the node started. */
export interface RepairTraffic {
  /** Number of repaired entries. */
  framesRepaired: number
  /** Bytes of the frames that were repaired from peers. */
  bytesRepaired: number
  /** Entries sent to other nodes for their repairs. */
  framesServed: number
  /** Number of state machine states restored from peers. */
  statesFetched: number
  /** Bytes of state that were received from peers, including unused transfers. */
  stateBytesFetched: number
  /** Number of state machine states sent to peers. */
  statesServed: number
}

export class RepairBudget {
  readonly traffic: RepairTraffic = {
    framesRepaired: 0,
    bytesRepaired: 0,
    framesServed: 0,
    statesFetched: 0,
    stateBytesFetched: 0,
    statesServed: 0,
  }
  readonly #rate: RateLimit
  readonly #repairs = new Semaphore(REPAIRS_RUNNING_MAX)

  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimer'>) {
    this.#rate = new RateLimit(clock, REPAIR_BYTES_PER_SECOND_MAX)
  }

  /** Number of running and queued repairs. */
  get running(): number {
    return this.#repairs.size
  }

  /** Runs a repair as soon as the concurrency limit allows. */
  run<T>(repair: () => Promise<T>): Promise<T> {
    return this.#repairs.run(repair)
  }

  /** Resolves when the rate limit allows requesting `bytes`. */
  grant(bytes: number): Promise<void> {
    return new Promise(resolve => this.#rate.after(bytes, resolve))
  }
}
