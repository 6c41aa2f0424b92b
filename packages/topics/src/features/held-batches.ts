/** Keeps the batches of a producer in order while one of them waits for an asynchronous check. */
import { LIMITS, MillraceError } from '@millrace/record'
import type { AppendDone } from '../partition/partition.ts'

/**
 * Keeps a producer's batches in order while one of them waits. Batches without a producer use the key '', and are not
 * kept in order.
 */
export class HeldBatches {
  /** The callbacks that append the later batches of each blocked producer. */
  readonly #queues = new Map<string, (() => void)[]>()

  get isEmpty(): boolean {
    return this.#queues.size === 0
  }

  /** Whether a batch of the producer is waiting. */
  has(producer: string): boolean {
    return !this.isEmpty && this.#queues.has(producer)
  }

  /**
   * Holds a producer's later batches while one of its batches waits for the promise `over`.
   *
   * @param done fails if the promise rejects
   * @param resume continues with the waiting batch if the promise resolves, before the later ones
   */
  holdUntil(producer: string, over: Promise<void>, done: AppendDone, resume?: () => void): void {
    const queue: (() => void)[] = []
    if (producer !== '') this.#queues.set(producer, queue)
    const release = (first: (() => void) | undefined): void => {
      this.#queues.delete(producer)
      first?.()
      for (const again of queue) again()
    }
    over.then(
      () => release(resume),
      (error: unknown) => release(() => done.failed(error)),
    )
  }

  /**
   * Calls `resume` for a batch once the promise `check`, if any, has resolved and the producer's earlier batches have
   * resumed. The promises of several batches may be pending concurrently.
   */
  inOrder(producer: string, check: Promise<void> | undefined, done: AppendDone, resume: () => void): void {
    if (this.has(producer)) {
      // The batch fails with this error when it is next in line.
      check?.catch(() => undefined)
      this.enqueue(producer, done, () => this.inOrder(producer, check, done, resume))
    } else if (check === undefined) resume()
    else this.holdUntil(producer, check, done, resume)
  }

  /**
   * Queues a batch behind the producer's waiting batch, or refuses it with THROTTLED. Call only while {@link has} is
   * true.
   */
  enqueue(producer: string, done: AppendDone, again: () => void): void {
    const queue = this.#queues.get(producer)!
    if (queue.length < LIMITS.producerRememberedBatches) queue.push(again)
    else done.failed(new MillraceError('THROTTLED', `${queue.length} batches of the producer wait, the limit`))
  }
}
