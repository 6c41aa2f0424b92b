/**
 * Random linearizable histories for tests of the checker. Operations take effect one after the other on real registers;
 * their calls and returns are then moved apart until the operations overlap.
 */
import type { RegisterAction, RegisterOperation, RegisterValue } from './register-history.ts'

export interface RandomHistoryOptions {
  readonly operations: number
  readonly keys: number
  /** Number of clients. Each has one operation at a time. */
  readonly clients: number
  /** Share of writes and compare-and-sets with an unknown outcome, 0 to 1. */
  readonly unknownShare: number
}

/** Uniform in [0, 1), the same for the same seed (Marsaglia, "Xorshift RNGs", 2003). */
export function seededRandom(seed: number): () => number {
  let state = (seed * 2_654_435_761 + 1) >>> 0 || 1
  return () => {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    return (state >>> 0) / 2 ** 32
  }
}

/** A linearizable history, in random order. */
export function randomHistory(options: RandomHistoryOptions, random: () => number): RegisterOperation[] {
  const registers = new Map<string, RegisterValue>()
  const freeFrom = new Array<number>(options.clients).fill(0)
  const history: RegisterOperation[] = []
  for (let i = 0; i < options.operations; i++) {
    const moment = (i + 1) * 10
    const client = Math.floor(random() * options.clients)
    const key = `k${Math.floor(random() * options.keys)}`
    // Not before the client's last operation has returned, which may be after the moment of this one.
    const calledAt = Math.max(freeFrom[client]!, moment - random() * 10 * options.clients)
    if (calledAt > moment) continue
    const returnedAt = moment + random() * 10 * options.clients
    freeFrom[client] = returnedAt
    const unknown = random() < options.unknownShare
    const held = registers.get(key) ?? null
    const action = randomAction(held, i, random)
    const lost = unknown && random() < 0.5
    if (!lost && (action.type === 'write' || (action.type === 'cas' && action.done))) registers.set(key, action.value)
    const known = !unknown || action.type === 'read'
    history.push({ key, action, calledAt, client: `c${client}`, ...(known && { returnedAt }) })
  }
  return shuffled(history, random)
}

function randomAction(held: RegisterValue, i: number, random: () => number): RegisterAction {
  const kind = random()
  if (kind < 0.5) return { type: 'read', value: held }
  if (kind < 0.55) return { type: 'write', value: null }
  if (kind < 0.75) return { type: 'write', value: `v${i}` }
  const expected = random() < 0.6 ? held : `v${Math.floor(random() * (i + 1))}`
  return { type: 'cas', expected, value: `v${i}`, done: expected === held }
}

/** The items in random order. */
export function shuffled<T>(items: readonly T[], random: () => number): T[] {
  return items
    .map(item => ({ item, at: random() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item)
}
