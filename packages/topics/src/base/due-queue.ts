/** A min-heap of scheduled records or record ids by due time. Two typed arrays hold their row numbers and times. */
export class DueQueue {
  #dueMs = new Float64Array(64)
  #numbers = new Float64Array(64)
  #size = 0

  get size(): number {
    return this.#size
  }

  /** The earliest due time; Infinity if the queue is empty. */
  get firstMs(): number {
    return this.#size === 0 ? Number.POSITIVE_INFINITY : this.#dueMs[0]!
  }

  push(dueMs: number, number: number): void {
    if (this.#size === this.#numbers.length) this.#grow()
    let at = this.#size++
    while (at > 0) {
      const parent = (at - 1) >>> 1
      if (!isBefore(dueMs, number, this.#dueMs[parent]!, this.#numbers[parent]!)) break
      this.#move(parent, at)
      at = parent
    }
    this.#dueMs[at] = dueMs
    this.#numbers[at] = number
  }

  /** Dequeues the scheduled record or record id that is due first, and returns its row number. */
  shift(): number | undefined {
    if (this.#size === 0) return undefined
    const first = this.#numbers[0]!
    this.#size--
    const dueMs = this.#dueMs[this.#size]!
    const number = this.#numbers[this.#size]!
    let at = 0
    for (;;) {
      let child = at * 2 + 1
      if (child >= this.#size) break
      const [left, right] = [child, child + 1]
      const isRight = right < this.#size && this.#isFirst(right, left)
      if (isRight) child = right
      if (!isBefore(this.#dueMs[child]!, this.#numbers[child]!, dueMs, number)) break
      this.#move(child, at)
      at = child
    }
    this.#dueMs[at] = dueMs
    this.#numbers[at] = number
    return first
  }

  /** Counts the queued scheduled records or record ids that are due by `timeMs` and pass `test`. */
  count(timeMs: number, test: (number: number) => boolean, at = 0): number {
    if (at >= this.#size || this.#dueMs[at]! > timeMs) return 0
    const below = this.count(timeMs, test, at * 2 + 1) + this.count(timeMs, test, at * 2 + 2)
    return test(this.#numbers[at]!) ? below + 1 : below
  }

  #isFirst(a: number, b: number): boolean {
    return isBefore(this.#dueMs[a]!, this.#numbers[a]!, this.#dueMs[b]!, this.#numbers[b]!)
  }

  #move(from: number, to: number): void {
    this.#dueMs[to] = this.#dueMs[from]!
    this.#numbers[to] = this.#numbers[from]!
  }

  #grow(): void {
    const dueMs = new Float64Array(this.#dueMs.length * 2)
    const numbers = new Float64Array(this.#numbers.length * 2)
    dueMs.set(this.#dueMs)
    numbers.set(this.#numbers)
    this.#dueMs = dueMs
    this.#numbers = numbers
  }
}

function isBefore(dueMs: number, number: number, otherMs: number, otherNumber: number): boolean {
  return dueMs < otherMs || (dueMs === otherMs && number < otherNumber)
}
