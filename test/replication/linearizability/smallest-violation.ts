/**
 * Shrinks a history that is not linearizable. No step makes a linearizable history violate, so the result shows a real
 * violation and not one that was caused by leaving out operations:
 *
 * - drop everything after some time: operations that had not returned by then get an unknown outcome;
 * - drop an observer, which is a read or a refused compare-and-set;
 * - give a write or a compare-and-set an unknown outcome, so that it may take effect later, or never;
 * - drop an operation with an unknown outcome if no remaining operation can have observed it.
 */
import type { RegisterAction, RegisterOperation, RegisterValue } from './register-history.ts'

type History = readonly RegisterOperation[]

/** @param violates whether a history is certainly not linearizable; true for `history`, which is of one key */
export function smallestViolation(history: History, violates: (history: History) => boolean): History {
  let left = shortestPrefix(history, violates)
  // Try observers again at the end: some may have been needed only for a write whose outcome was still known.
  for (const [ofKind, replace] of [DROP_OBSERVERS, FORGET_RETURNS, DROP_OBSERVERS])
    left = replaced(left, ofKind, replace, violates)
  return withoutUnnoticed(left).toSorted((a, b) => a.calledAt - b.calledAt)
}

type Replacement = readonly [ofKind: (operation: RegisterOperation) => boolean, replace: (some: History) => History]

const DROP_OBSERVERS: Replacement = [isObserver, () => []]
const FORGET_RETURNS: Replacement = [isKnownChange, changes => changes.map(unknownFrom)]

/**
 * Tries the replacement on all operations of a kind at once, then on halves, quarters and so on, down to single ones.
 */
function replaced(
  history: History,
  ofKind: Replacement[0],
  replace: Replacement[1],
  violates: (history: History) => boolean,
): History {
  let left = history
  for (let size = history.length; size >= 1; size = Math.floor(size / 2)) {
    const kind = left.filter(ofKind)
    for (let from = 0; from < kind.length; from += size) {
      const some = kind.slice(from, from + size)
      const others = left.filter(operation => !some.includes(operation))
      const shorter = [...others, ...replace(some)]
      if (violates(shorter)) left = shorter
    }
  }
  return left
}

/**
 * Drops unobserved operations. None if a refused compare-and-set is left, since that observes every value except one.
 */
function withoutUnnoticed(history: History): History {
  if (history.some(operation => operation.action.type === 'cas' && isObserver(operation))) return history
  const named = new Set(history.flatMap(({ action }) => valueNeeded(action)))
  const noticed = history.filter(({ action, returnedAt }) => returnedAt !== undefined || named.has(action.value))
  return noticed.length === history.length ? history : withoutUnnoticed(noticed)
}

/** The shortest prefix that violates. Binary search works, since longer prefixes violate, too. */
function shortestPrefix(history: History, violates: (history: History) => boolean): History {
  const ends = history.flatMap(({ returnedAt }) => returnedAt ?? []).toSorted((a, b) => a - b)
  let [low, high] = [0, ends.length - 1]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (violates(until(history, ends[middle]!))) high = middle
    else low = middle + 1
  }
  return until(history, ends[high]!)
}

function until(history: History, end: number): History {
  return history
    .filter(({ calledAt }) => calledAt <= end)
    .map(operation =>
      operation.returnedAt !== undefined && operation.returnedAt > end ? unknownFrom(operation) : operation,
    )
    .filter(({ action, returnedAt }) => action.type !== 'read' || returnedAt !== undefined)
}

function unknownFrom({ returnedAt, ...operation }: RegisterOperation): RegisterOperation {
  return operation
}

function isObserver({ action, returnedAt }: RegisterOperation): boolean {
  return action.type === 'read' || (action.type === 'cas' && !action.done && returnedAt !== undefined)
}

function isKnownChange(operation: RegisterOperation): boolean {
  return operation.returnedAt !== undefined && !isObserver(operation)
}

/** The value that the register must hold for this response. */
function valueNeeded(action: RegisterAction): readonly RegisterValue[] {
  if (action.type === 'write') return []
  return [action.type === 'read' ? action.value : action.expected]
}
