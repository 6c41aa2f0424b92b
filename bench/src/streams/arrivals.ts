/** Compares what the readers get with what was sent, and keeps how long each chunk took. */
import type { Faults } from '@millrace/cli/bench'
import { type Chunk, type ChunkPlan, chunkOf } from './chunk-plan.ts'

export class Arrivals {
  /** From the time at which a chunk was due to its first arrival. */
  readonly latenciesMs: number[] = []
  readonly #plan: ChunkPlan
  /** By chunk; NaN until it is sent. */
  readonly #dueMs: Float64Array
  readonly #hasArrived: Uint8Array
  /** By session: the highest number that its reader has got. */
  readonly #highest: Int32Array
  #duplicated = 0
  #reordered = 0
  #foreign = 0

  constructor(plan: ChunkPlan) {
    this.#plan = plan
    this.#dueMs = new Float64Array(plan.chunks).fill(Number.NaN)
    this.#hasArrived = new Uint8Array(plan.chunks)
    this.#highest = new Int32Array(plan.sessions).fill(-1)
  }

  sent(number: number, dueMs: number): void {
    this.#dueMs[number] = dueMs
  }

  /** The reader of `session` has got a chunk. */
  arrived(session: number, { number, delta }: Chunk, atMs: number): void {
    const dueMs = this.#dueMs[number] ?? Number.NaN
    if (Number.isNaN(dueMs) || this.#plan.sessionOf(number) !== session || delta !== chunkOf(number).delta) {
      this.#foreign++
    } else if (this.#hasArrived[number] === 1) {
      this.#duplicated++
    } else {
      this.#hasArrived[number] = 1
      this.latenciesMs.push(atMs - dueMs)
      if (number < this.#highest[session]!) this.#reordered++
      else this.#highest[session] = number
    }
  }

  /** Chunks of the plan that have not arrived. */
  get missing(): number {
    return this.#plan.chunks - this.latenciesMs.length
  }

  get faults(): Faults {
    return { lost: this.missing, duplicated: this.#duplicated, reordered: this.#reordered, foreign: this.#foreign }
  }
}
