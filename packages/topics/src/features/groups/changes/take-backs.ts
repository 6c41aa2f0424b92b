/** Requests to take records back from members for redelivery, until a change carries them. */
import type { HandOutEnd } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'

/** A request to take records back. It also unlocks the keys of cancelled records. */
export interface TakeBack {
  /** The member to take records from; undefined matches all. */
  readonly member?: number | undefined
  /** The records to take back; undefined matches all. */
  readonly offsets?: ReadonlySet<number> | undefined
  /** Set on apply: the number of records taken back. */
  taken: number
}

export class TakeBacks {
  readonly #state: Pick<ConsumerGroupState, 'handOuts'>
  #queue: TakeBack[] = []

  constructor(state: Pick<ConsumerGroupState, 'handOuts'>) {
    this.#state = state
  }

  get queued(): readonly TakeBack[] {
    return this.#queue
  }

  add(takeBack: TakeBack): void {
    this.#queue.push(takeBack)
  }

  /** Requests the held records of these key locks. @param isSpared whether a record stays with its member */
  addLocks(locks: ReadonlySet<number>, isSpared: (record: { fence: number; offset: number }) => boolean): void {
    if (locks.size === 0) return
    const offsets = [...this.#state.handOuts.values()].flatMap(({ fence, records }) =>
      records.offsets().filter(offset => locks.has(records.lockOf(offset)!) && !isSpared({ fence, offset })),
    )
    if (offsets.length > 0) this.add({ offsets: new Set(offsets), taken: 0 })
  }

  /** The ends of hand-outs that the queued requests ask for. */
  ends(): readonly HandOutEnd[] {
    return this.#queue.flatMap(({ member: wanted, offsets: some }) => {
      const held = [...this.#state.handOuts.values()].filter(({ member }) => wanted === undefined || member === wanted)
      if (some === undefined) return held.map(({ fence }): HandOutEnd => ({ fence, outcome: 'returned' }))
      return held.flatMap(({ fence, records }): HandOutEnd[] => {
        const offsets = [...records.keys()].filter(offset => some.has(offset))
        return offsets.length === 0 ? [] : [{ fence, offsets, outcome: 'returned' }]
      })
    })
  }

  take(): readonly TakeBack[] {
    const taken = this.#queue
    this.#queue = []
    return taken
  }

  /** Returns requests to the front of the queue after Raft refused their proposal. */
  putBack(takeBacks: readonly TakeBack[]): void {
    this.#queue.unshift(...takeBacks)
  }
}

/** The first request that names this record of the member. */
export function takeBackOf(takeBacks: readonly TakeBack[], member: number, offset: number): TakeBack | undefined {
  return takeBacks.find(({ member: wanted = member, offsets }) => wanted === member && (offsets?.has(offset) ?? true))
}
