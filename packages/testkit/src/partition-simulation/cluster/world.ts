/** Time and randomness of one run, connections that deliver in order, and the failure that ends the run. */
import { EventQueue } from '../../simulation/base/event-queue.ts'
import { RandomStream } from '../../simulation/base/random-stream.ts'
import { invariant, Violation } from '../../simulation/invariants/violation.ts'

/** When a run begins, in milliseconds since 1970. */
export const START_MS = 1_800_000_000_000

/** A node that reads its clock so often in one moment is in a loop. */
const READINGS_MAX = 100_000

export class World {
  readonly seed: number
  readonly random: RandomStream
  /** False once faults are over. */
  hasFaults = true
  /** The first invariant that broke. */
  failure: Violation | undefined
  /** How much has happened, by what it is. */
  readonly counts: Record<string, number> = {}
  /** Undefined: nobody reads a trace. */
  readonly trace: ((text: string) => void) | undefined
  /** In this simulation the unit of the event queue is a millisecond, not a microsecond. */
  readonly #queue = new EventQueue()
  readonly #arrivals = new WeakMap<object, number>()
  #readings = 0

  constructor(seed: number, print?: (line: string) => void) {
    this.seed = seed
    this.random = new RandomStream(seed, 'partitions')
    this.trace = print && (text => print(`${String(this.nowMs).padStart(6)} ${text}`))
  }

  /** Whole milliseconds since the run began. */
  get nowMs(): number {
    return this.#queue.nowUs
  }

  /** The same for a node. @throws Violation where that would wait indefinitely without letting time pass */
  readClock(): number {
    invariant(++this.#readings < READINGS_MAX, 'no node loops without waiting', () => new Error().stack!)
    return this.nowMs
  }

  after(delayMs: number, run: () => void): void {
    this.#queue.after(delayMs, run)
  }

  sleep(ms: number): Promise<void> {
    return new Promise(resolve => this.after(ms, resolve))
  }

  /** Runs something again and again, with pauses of up to `pauseMs`. */
  repeat(pauseMs: number, run: () => void): void {
    this.after(1 + this.random.int(pauseMs), () => {
      run()
      this.repeat(pauseMs, run)
    })
  }

  /** Delivers with a delay, after everything else that was sent to `receiver`. */
  send(receiver: object, deliver: () => void): void {
    const at = Math.max(this.nowMs + 1 + this.random.int(30), this.#arrivals.get(receiver) ?? 0)
    this.#arrivals.set(receiver, at)
    this.#queue.at(at, deliver)
  }

  count(what: string, times = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + times
  }

  /** Ends the run. For callbacks of the product, which may catch what they throw. */
  fail(error: unknown): void {
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.failure ??= error instanceof Violation ? error : new Violation('nothing throws', detail)
  }

  /** @returns false: the run has failed, or there is no event before `limitMs` */
  runNext(limitMs: number): boolean {
    this.#readings = 0
    return this.failure === undefined && this.#queue.runNext(limitMs)
  }
}
