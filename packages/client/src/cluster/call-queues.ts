/**
 * Queues for calls about single records, which programs make by the thousand. Sent at once, they would wait at the node until
 * all have reached their time limit; here that limit begins with their turn. A partition or a node that stands still holds up
 * its own calls only.
 */
import { Semaphore } from '@millrace/record'
import { untilAborted } from '../base/cancellation.ts'

/** How many calls may be under way. */
export interface CallsMax {
  readonly partition: number
  readonly node: number
}

export interface CallPlace {
  readonly topic: string
  readonly partition: number
  /** That leads the partition; 0: not known. */
  readonly node: number
}

export class CallQueues {
  /** Only those that are in use. */
  readonly #queues = new Map<string | number, Semaphore>()
  readonly #callsMax: CallsMax

  constructor(callsMax: CallsMax = { partition: 16, node: 64 }) {
    this.#callsMax = callsMax
  }

  /** @throws what `call` throws; CANCELLED where the signal fires before it was made */
  run<T>({ topic, partition, node }: CallPlace, call: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const atNode = (): Promise<T> => this.#inTurn(node, this.#callsMax.node, call, signal)
    return this.#inTurn(`${topic}/${partition}`, this.#callsMax.partition, atNode, signal)
  }

  async #inTurn<T>(name: string | number, max: number, call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const queue = this.#queues.get(name) ?? new Semaphore(max)
    this.#queues.set(name, queue)
    const turn = queue.take()
    try {
      await untilAborted(turn, signal)
      return await call()
    } finally {
      // A caller that has given up gets its turn all the same, and passes it on.
      void turn.then(() => {
        queue.release()
        if (queue.size === 0) this.#queues.delete(name)
      })
    }
  }
}
