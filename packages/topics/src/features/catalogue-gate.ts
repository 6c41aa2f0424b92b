/**
 * Delays jobs of flows until this node's catalogue is current. A job names the topic of its flow, and a leader that has missed
 * the replacement of that topic would forget the job together with those of the deleted one.
 */
import { MillraceError } from '@millrace/record'
import type { AppendBatch, AppendDone } from '../partition/partition.ts'
import { producerKey } from '../partition/producer-table.ts'

export class CatalogueGate {
  readonly #name: string
  readonly #waitCatalogue: () => Promise<void>
  /** For each producer with waiting batches: resolves when the last one has passed or failed. */
  readonly #tails = new Map<string, Promise<void>>()

  /** @param name `topic/partition` */
  constructor(name: string, waitCatalogue: () => Promise<void>) {
    this.#name = name
    this.#waitCatalogue = waitCatalogue
  }

  /** Resolves when the catalogue has everything that was committed before the call. @throws MillraceError LEADER_STARTING */
  async confirm(): Promise<void> {
    await this.#waitCatalogue().catch((cause: unknown) => {
      const message = `${this.#name} takes records with partOf when its leader has caught up with the catalogue; try again`
      throw new MillraceError('LEADER_STARTING', message, { cause })
    })
  }

  /** Whether the batch has jobs, or follows a waiting batch of its producer. */
  delays({ hasFlows, producer }: AppendBatch): boolean {
    if (hasFlows === true) return true
    return this.#tails.size > 0 && producer !== undefined && this.#tails.has(producerKey(producer.id))
  }

  /** Calls `append` later, in the order of the producer's batches. Their waits overlap. */
  hold({ hasFlows, producer }: AppendBatch, done: AppendDone, append: () => void): void {
    const key = producer === undefined ? '' : producerKey(producer.id)
    const tail = Promise.allSettled([hasFlows === true && this.confirm(), this.#tails.get(key)]).then(([result]) => {
      if (this.#tails.get(key) === tail) this.#tails.delete(key)
      if (result.status === 'rejected') done.failed(result.reason)
      else append()
    })
    if (producer !== undefined) this.#tails.set(key, tail)
  }
}
