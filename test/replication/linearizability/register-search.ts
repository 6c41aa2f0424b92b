/**
 * The search for a linearization of the operations on one register.
 *
 * The algorithm of Wing & Gong, "Testing and verifying concurrent objects" (1993): take any operation that was called
 * before the first return among those not taken yet, check that the register allows its response, and continue;
 * backtrack if no operation can be taken. From Lowe, "Testing for linearizability" (2017): never visit the same set of
 * taken operations with the same value twice. Three observations about registers keep the search small without missing
 * a linearization:
 *
 * - An operation that changes nothing and whose response is correct now is taken at once: taking it later is never
 * better.
 * - An operation with an unknown outcome is taken only if the next one observes it: a read or a compare-and-set.
 * Leaving out one   that is not observed does not affect the others. One that is never taken never took effect.
 * - Writes with an unknown outcome whose value no other operation mentions are equivalent: only one is tried.
 */
import type { RegisterOperation, RegisterValue } from './register-history.ts'

export interface SearchResult {
  readonly verdict: 'linearizable' | 'violation' | 'undecided'
  readonly configurations: number
}

/** A state of the search: the operations taken so far, and the value of the register. */
interface Configuration {
  /** All known operations before this index are taken. */
  readonly low: number
  /** Indexes from `low` on of known operations that are taken, ascending. */
  readonly ahead: readonly number[]
  /** Indexes of unknown operations that are taken, ascending. */
  readonly used: readonly number[]
  readonly value: RegisterValue
  /** Whether the last one taken has an unknown outcome and was not observed yet. */
  readonly unobserved: boolean
}

type Known = RegisterOperation & { readonly returnedAt: number }

export class RegisterSearch {
  readonly #known: readonly Known[]
  readonly #unknown: readonly RegisterOperation[]
  /** Values that a read or a compare-and-set mentions. */
  readonly #named = new Set<RegisterValue>()
  readonly #configurationsMax: number

  /** @param configurationsMax limit of the search; each configuration takes some microseconds */
  constructor(operations: readonly RegisterOperation[], configurationsMax: number) {
    const sorted = [...operations].sort((a, b) => a.calledAt - b.calledAt)
    this.#known = sorted.filter((operation): operation is Known => operation.returnedAt !== undefined)
    this.#unknown = sorted.filter(({ returnedAt, action }) => returnedAt === undefined && action.type !== 'read')
    this.#configurationsMax = configurationsMax
    for (const { action } of sorted) {
      if (action.type === 'read') this.#named.add(action.value)
      if (action.type === 'cas') this.#named.add(action.expected)
    }
  }

  run(initial: RegisterValue): SearchResult {
    const seen = new Set<string>()
    const stack: Configuration[] = [{ low: 0, ahead: [], used: [], value: initial, unobserved: false }]
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      const at = this.#takeObservers(next)
      if (at.low === this.#known.length) return { verdict: 'linearizable', configurations: seen.size }
      const id = identityOf(at)
      if (seen.has(id)) continue
      if (seen.size >= this.#configurationsMax) return { verdict: 'undecided', configurations: seen.size }
      seen.add(id)
      // The last one pushed is tried first: first known operations in the order of their calls, then unknown ones.
      stack.push(...this.#unknownSteps(at), ...this.#knownSteps(at).reverse())
    }
    return { verdict: 'violation', configurations: seen.size }
  }

  /** Takes all operations that change nothing and whose response is correct. */
  #takeObservers(start: Configuration): Configuration {
    let at = start
    for (;;) {
      const fitting = this.#nextOf(at).known.filter(index => observes(this.#known[index]!, at.value))
      if (fitting.length === 0) return at
      at = { ...this.#taken(at, fitting), unobserved: false }
    }
  }

  #knownSteps(at: Configuration): Configuration[] {
    return this.#nextOf(at).known.flatMap(index => {
      const { action } = this.#known[index]!
      if (action.type === 'read') return []
      const fits = action.type === 'write' ? !at.unobserved : action.done && swaps(action, at.value)
      if (!fits) return []
      return [{ ...this.#taken(at, [index]), value: action.value, unobserved: false }]
    })
  }

  #unknownSteps(at: Configuration): Configuration[] {
    const { firstReturn } = this.#nextOf(at)
    const steps: Configuration[] = []
    let anonymousTried = false
    for (const [index, { action, calledAt }] of this.#unknown.entries()) {
      if (calledAt > firstReturn) break
      if (action.type === 'read' || at.used.includes(index)) continue
      if (action.type === 'cas' ? !swaps(action, at.value) : at.unobserved) continue
      const anonymous = action.type === 'write' && !this.#named.has(action.value)
      if (anonymous && anonymousTried) continue
      anonymousTried ||= anonymous
      steps.push({ ...at, used: inserted(at.used, index), value: action.value, unobserved: true })
    }
    return steps
  }

  /** Known operations that may come next, and the first return among those not taken. */
  #nextOf({ low, ahead }: Configuration): { known: number[]; firstReturn: number } {
    const known: number[] = []
    let firstReturn = Number.POSITIVE_INFINITY
    for (let index = low; index < this.#known.length; index++) {
      const { calledAt, returnedAt } = this.#known[index]!
      if (calledAt > firstReturn) break
      if (ahead.includes(index)) continue
      known.push(index)
      firstReturn = Math.min(firstReturn, returnedAt)
    }
    return { known, firstReturn }
  }

  #taken(at: Configuration, indexes: readonly number[]): Configuration {
    const ahead = indexes.reduce(inserted, at.ahead)
    let gone = 0
    while (ahead[gone] === at.low + gone) gone += 1
    return { ...at, low: at.low + gone, ahead: ahead.slice(gone) }
  }
}

/** Whether an operation changes nothing and its response matches the register. */
function observes({ action }: RegisterOperation, value: RegisterValue): boolean {
  if (action.type === 'read') return action.value === value
  return action.type === 'cas' && !action.done && action.expected !== value
}

function swaps(action: RegisterOperation['action'], value: RegisterValue): boolean {
  return action.type === 'cas' && action.expected === value
}

function inserted(sorted: readonly number[], index: number): readonly number[] {
  const at = sorted.findIndex(other => other > index)
  return at < 0 ? [...sorted, index] : [...sorted.slice(0, at), index, ...sorted.slice(at)]
}

function identityOf({ low, ahead, used, value, unobserved }: Configuration): string {
  return JSON.stringify([low, ahead, used, value, unobserved])
}
