/**
 * The handlers and `onFailure` callbacks of a client that have not returned. A closing client waits for them, because
 * they may still write after their record is settled, when their worker no longer waits for them.
 */
import { Condition } from '@millrace/record'
import { SlotTable } from '../../../base/slot-table.ts'
import { currentRun, type HandlerRun } from './current-handler.ts'

export class OpenRuns {
  readonly #runs = new SlotTable<HandlerRun>()
  readonly #changed = new Condition()

  get isEmpty(): boolean {
    return this.#runs.size === 0
  }

  /** Whether the current call comes from one of these handlers. Its worker may have stopped already. */
  get hasCallingHandler(): boolean {
    const run = currentRun()
    return run !== undefined && !run.isOver && this.#has(run)
  }

  add(run: HandlerRun): void {
    run.openSlot = this.#runs.add(run)
  }

  delete(run: HandlerRun): void {
    if (this.#has(run)) this.#runs.delete(run.openSlot)
    if (this.isEmpty) this.#changed.notify()
  }

  /** Stops waiting for the handlers of a worker that has failed, and has thereby lost their records. */
  deleteWorker(worker: object): void {
    for (const run of this.#runs.slots) if (run?.worker === worker) this.delete(run)
  }

  /** Stops waiting for the callback that makes the current call, since it would wait for itself. */
  deleteCaller(): void {
    const run = currentRun()
    if (run !== undefined) this.delete(run)
  }

  /** Resolves when no handler or callback is left. */
  async ended(): Promise<void> {
    if (!this.isEmpty) await this.#changed.until(() => this.isEmpty)
  }

  /** The run may have ended, or belong to another client. */
  #has(run: HandlerRun): boolean {
    return this.#runs.at(run.openSlot) === run
  }
}
