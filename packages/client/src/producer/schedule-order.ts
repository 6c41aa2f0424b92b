/**
 * Orders the calls that schedule and cancel one record. The two kinds use different RPCs, so each call waits for
 * earlier calls of the other kind.
 */
import { keyHash } from '@millrace/record'

type Kind = 'schedule' | 'cancel'

/** A run of consecutive `schedule` calls, or consecutive `cancel` calls, for one record. */
interface Run {
  readonly kind: Kind
  /**
   * Reference count of this run of consecutive `schedule` (or `cancel`) calls for one record: one per unfinished call,
   * and one while it waits for the preceding run.
   */
  open: number
  /**
   * Resolves when the record's earlier calls of the opposite kind (`schedule` versus `cancel`) have finished. Undefined
   * if there are none to wait for.
   */
  turn: Promise<void> | undefined
  readonly ended: PromiseWithResolvers<void>
}

export interface OrderedCall {
  /** Resolves when the call may be sent. Undefined if it may be sent immediately. */
  readonly turn: Promise<void> | undefined
  /** Marks the schedule or cancel call as no longer in flight. Must be called; idempotent. */
  readonly end: () => void
}

export class ScheduleOrder {
  /**
   * The latest series of `schedule` or `cancel` calls per record. A key hash collision only causes harmless waiting.
   */
  readonly #runs = new Map<string, Run>()
  /** The promises on which `schedule` calls are blocked. `flush` waits for them. */
  readonly turns: Set<Promise<void>> = new Set()

  begin(kind: Kind, id: string, key: Uint8Array | null): OrderedCall {
    const name = `${key && keyHash(key)} ${id}`
    const last = this.#runs.get(name)
    const run = last?.kind === kind ? last : this.#follow(name, kind, last?.ended.promise)
    run.open++
    let isOpen = true
    const end = (): void => {
      if (isOpen) this.#end(name, run)
      isOpen = false
    }
    return { turn: run.turn, end }
  }

  #follow(name: string, kind: Kind, turn: Promise<void> | undefined): Run {
    const run: Run = { kind, open: 0, turn, ended: Promise.withResolvers() }
    this.#runs.set(name, run)
    if (turn === undefined) return run
    run.open++
    if (kind === 'schedule') this.turns.add(turn)
    void turn.then(() => {
      run.turn = undefined
      this.turns.delete(turn)
      this.#end(name, run)
    })
    return run
  }

  #end(name: string, run: Run): void {
    if (--run.open > 0) return
    if (this.#runs.get(name) === run) this.#runs.delete(name)
    run.ended.resolve()
  }
}
