/**
 * What the writers of counters were told, which has to make sense without a look at the log: each counter is the sum of its
 * raises, and its history is linearizable. The runner checks the latter.
 */
import { invariant } from '../../simulation/invariants/violation.ts'
import type { World } from '../cluster/world.ts'

/** One call on a register, as `checkLinearizable` takes it. Times are milliseconds of the run. */
export interface CounterOperation {
  readonly key: string
  readonly action:
    | { readonly type: 'read'; readonly value: string | null }
    | { readonly type: 'cas'; readonly expected: string | null; readonly value: string; readonly done: boolean }
  readonly calledAt: number
  /** Absent: nobody knows what became of it. */
  readonly returnedAt?: number
}

/** Values are unique: the total, and a number of the record. */
export function counterValue(total: number, record: number): string {
  return `${total}/${record}`
}

/** @param value null: the counter has no record */
export function totalOf(value: string | null): number {
  return value === null ? 0 : Number.parseInt(value, 10)
}

export class CounterHistory {
  readonly #world: World
  readonly #operations: CounterOperation[] = []

  constructor(world: World) {
    this.#world = world
  }

  read(key: string, value: string | null, calledAt: number): void {
    this.#operations.push({ key, action: { type: 'read', value }, calledAt, returnedAt: this.#world.nowMs })
  }

  /** @returns takes the answer, if there is one: whether the counter was raised */
  raise(key: string, expected: string | null, value: string): (done: boolean) => void {
    const action = { type: 'cas', expected, value, done: false } as const
    const call = { key, action, calledAt: this.#world.nowMs }
    const at = this.#operations.push(call) - 1
    return done => {
      this.#operations[at] = { ...call, action: { ...action, done }, returnedAt: this.#world.nowMs }
    }
  }

  of(key: string): readonly CounterOperation[] {
    return this.#operations.filter(operation => operation.key === key)
  }

  /** @param total of the counter after all calls */
  checkSum(key: string, total: number): void {
    let [confirmed, unknown] = [0, 0]
    for (const { action, returnedAt } of this.of(key)) {
      if (action.type !== 'cas') continue
      const amount = totalOf(action.value) - totalOf(action.expected)
      if (returnedAt === undefined) unknown += amount
      else if (action.done) confirmed += amount
    }
    invariant(total >= confirmed && total <= confirmed + unknown, 'a counter is the sum of its raises', () => {
      return `${key} is ${total}; raises by ${confirmed} were confirmed, and raises by ${unknown} got no answer`
    })
    this.#world.count('sums')
  }
}
