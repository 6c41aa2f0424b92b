/**
 * Limits the concurrency of per-record calls, which applications make by the thousand. Sent together, they would queue
 * at the node and time out; here an attempt's timeout starts when it leaves the queue. A stalled partition or node
 * blocks only its own calls.
 */
import { Semaphore } from '@millrace/record'
import { untilAborted } from '../base/cancellation.ts'

/** Maximum in-flight calls per partition and per node. */
export interface CallsMax {
  readonly partition: number
  readonly node: number
}

export interface CallTarget {
  readonly topic: string
  readonly partition: number
  /** The partition's leader, or 0 if unknown. */
  readonly node: number
}

export class CallQueues {
  /** Queues by partition or node. Idle queues are removed. */
  readonly #queues = new Map<string | number, Semaphore>()
  readonly #callsMax: CallsMax

  constructor(callsMax: CallsMax = { partition: 16, node: 64 }) {
    this.#callsMax = callsMax
  }

  /**
   * Runs `call` when the concurrency limits of its partition and node allow.
   * @throws CANCELLED if the signal fires first
   */
  run<T>({ topic, partition, node }: CallTarget, call: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const atNode = (): Promise<T> => this.#runQueued(node, this.#callsMax.node, call, signal)
    return this.#runQueued(`${topic}/${partition}`, this.#callsMax.partition, atNode, signal)
  }

  async #runQueued<T>(name: string | number, max: number, call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const queue = this.#queues.get(name) ?? new Semaphore(max)
    this.#queues.set(name, queue)
    const turn = queue.take()
    try {
      await untilAborted(turn, signal)
      return await call()
    } finally {
      // A cancelled caller still acquires the semaphore eventually, and must release it.
      void turn.then(() => {
        queue.release()
        if (queue.size === 0) this.#queues.delete(name)
      })
    }
  }
}
