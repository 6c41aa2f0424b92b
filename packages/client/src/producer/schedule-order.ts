/**
 * Keeps the order of the calls that schedule and cancel one record. They take different ways to its partition, so a call waits
 * for the earlier ones of the other kind, and for nothing else.
 */
import { keyHash } from '@millrace/record'

type Kind = 'schedule' | 'cancel'

/** Calls of one kind that follow each other. */
interface Run {
  readonly kind: Kind
  /** Calls that have not ended; the run before this one counts as one. */
  open: number
  /** Resolves when the run before has ended; undefined: it has. */
  turn: Promise<void> | undefined
  readonly ended: PromiseWithResolvers<void>
}

export interface OrderedCall {
  /** The call may be sent when this resolves; undefined: at once. */
  readonly turn: Promise<void> | undefined
  /** To be called when it is not under way any more. Further calls do nothing. */
  readonly end: () => void
}

export class ScheduleOrder {
  /** The last run of each record. Keys with the same hash wait for each other, which does no harm. */
  readonly #runs = new Map<string, Run>()
  /** Turns for which calls of `schedule` wait. */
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
