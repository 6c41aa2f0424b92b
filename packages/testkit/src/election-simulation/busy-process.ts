/** The one thread of a node on a busy machine: work takes time, and timers, writes and messages wait until it is done. */
import type { Clock, Transport } from '@millrace/raft-node'
import { Fifo } from '@millrace/record'
import type { EventQueue } from '../simulation/base/event-queue.ts'
import { replacing } from '../simulation/host/watched-store.ts'

const TURN_MS = 0.2

export class BusyProcess implements Clock {
  readonly #queue: EventQueue
  readonly #due = new Fifo<() => void>()
  #busyUntilUs = 0
  #isAlive = true

  constructor(queue: EventQueue) {
    this.#queue = queue
  }

  wallMs(): number {
    return Math.floor(this.monotonicMs())
  }

  monotonicMs(): number {
    return this.#nowUs / 1_000
  }

  setTimer(delayMs: number, run: () => void): { cancel(): void } {
    let wanted: (() => void) | undefined = run
    this.#queue.at(this.#nowUs + Math.round(delayMs * 1_000), () => this.#whenFree(() => wanted?.()))
    const cancel = (): void => {
      wanted = undefined
    }
    return { cancel }
  }

  nextTurn(run: () => void): void {
    this.setTimer(TURN_MS, run)
  }

  /** What runs now takes so much longer. */
  work(ms: number): void {
    this.#busyUntilUs = this.#nowUs + Math.round(ms * 1_000)
  }

  crash(): void {
    this.#isAlive = false
  }

  /** The same transport, whose messages leave when the work before them is done, and are read when the thread is free. */
  connect(transport: Transport, messageMs: () => number): Transport {
    const leave = (send: () => void): void => this.#queue.at(this.#nowUs, () => this.#isAlive && send())
    return replacing(transport, {
      send: (node, messages) => leave(() => transport.send(node, messages)),
      sendBeat: (node, beat) => leave(() => transport.sendBeat(node, beat)),
      start: handler =>
        transport.start(
          replacing(handler, {
            beat: (node, beat) => this.#whenFree(() => handler.beat(node, beat)),
            receive: (node, messages) =>
              this.#whenFree(() => {
                this.work(messages.length * messageMs())
                handler.receive(node, messages)
              }),
          }),
        ),
    })
  }

  get #nowUs(): number {
    return Math.max(this.#queue.nowUs, this.#busyUntilUs)
  }

  #whenFree(run: () => void): void {
    this.#due.push(run)
    if (this.#due.length === 1) this.#runNext()
  }

  #runNext(): void {
    if (!this.#isAlive) return
    if (this.#queue.nowUs >= this.#busyUntilUs) this.#due.shift()?.()
    if (this.#due.length > 0) this.#queue.at(this.#busyUntilUs, () => this.#runNext())
  }
}
