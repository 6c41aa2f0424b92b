/**
 * The committed records of one partition and the state of its consumer group. Every later leader starts from a copy.
 */
import { FEATURE_LEVEL } from '@millrace/record'
import {
  type ChangeEffect,
  ConsumerGroupState,
  decodeConsumersEntry,
  encodeConsumersEntry,
  type GroupChange,
  HandOutRecords,
} from '@millrace/topics/consumers'
import { invariant } from '../simulation/invariants/violation.ts'

export type Entry =
  | { readonly type: 'record'; readonly key: number }
  /** Retention removes the records below `offset`. */
  | { readonly type: 'logStart'; readonly offset: number }
  | { readonly type: 'change'; readonly change: GroupChange; readonly timeMs: number }

export class PartitionLog {
  /** Key of each record. */
  readonly keys: number[]
  readonly state: ConsumerGroupState
  index: number
  #logStartOffset: number
  #lastFence: number

  constructor(from?: PartitionLog) {
    this.keys = [...(from?.keys ?? [])]
    this.state = from === undefined ? ConsumerGroupState.startingAt(0) : new ConsumerGroupState(from.state.snapshot())
    this.index = from?.index ?? 0
    this.#logStartOffset = from === undefined ? 0 : from.#logStartOffset
    this.#lastFence = from === undefined ? 0 : from.#lastFence
  }

  apply(entry: Entry): ChangeEffect | undefined {
    this.index++
    if (entry.type === 'record') {
      this.keys.push(entry.key)
      return undefined
    }
    if (entry.type === 'logStart') {
      this.#logStartOffset = Math.max(this.#logStartOffset, entry.offset)
      this.state.removeBelow(this.#logStartOffset)
      return undefined
    }
    const [change] = decodeConsumersEntry(encodeConsumersEntry([entry.change], FEATURE_LEVEL)) ?? []
    const logStartOffset = this.#logStartOffset
    const at = { index: this.index, timeMs: entry.timeMs, logStartOffset, nextOffset: this.keys.length }
    const fence = (): number => {
      this.#lastFence = Math.max(this.#lastFence + 1, 1000 * entry.timeMs)
      return this.#lastFence
    }
    const effect = this.state.apply(change!, at, fence)
    invariant(this.state.stoppedAt === 0, 'no entry contradicts the state', () => `entry ${this.index}`)
    return effect
  }

  /** Equal for equal state. */
  digest(): string {
    return JSON.stringify(this.state.snapshot(), (_, value) => (value instanceof HandOutRecords ? [...value] : value))
  }
}
