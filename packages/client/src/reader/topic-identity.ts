/**
 * Pins a read to one topic id. Offsets of a deleted topic are meaningless in a new topic with the same name, so
 * continuing there would silently skip or repeat records. Topic ids only increase.
 */
import { MillraceError } from '@millrace/record'
import type { Connection } from '../transport/connection.ts'

/** Topic id queries to one node, shared by all callers: at most one in flight and one queued. */
interface Queries {
  running: Promise<number>
  next: Promise<number> | null
}

const QUERY_TIMEOUT_MS = 5_000

export class TopicIdentity {
  readonly #topic: string
  readonly #signal: AbortSignal
  readonly #queries = new Map<string, Queries>()
  #id: number

  /**
   * @param id the expected topic id, or 0 to adopt the first id seen
   * @param signal the read's abort signal
   */
  constructor(topic: string, id: number, signal: AbortSignal) {
    this.#topic = topic
    this.#id = id
    this.#signal = signal
  }

  /** The pinned topic id, or 0 if not yet known. */
  get id(): number {
    return this.#id
  }

  /**
   * Checks the topic id that a node reports against the pinned one.
   *
   * @param found 0 if the node reports none
   * @throws TOPIC_REPLACED; REPLICA_BEHIND if the node still has an older topic
   */
  check(found: number): void {
    if (found === 0 || found === this.#id) return
    if (this.#id === 0) this.#id = found
    else if (found > this.#id) throw this.#error(found)
    else {
      const message = `a node still has the topic ${this.#topic} that was deleted before this one was created`
      throw new MillraceError('REPLICA_BEHIND', message, { details: { topic: this.#topic, topicId: found } })
    }
  }

  /** Queries and checks the topic id of a node that did not report it on subscription. */
  async confirm(connection: Connection): Promise<void> {
    this.check(await this.#queryId(connection))
  }

  /** Converts a node's TOPIC_REPLACED error to the error that the reader receives. */
  replaced(refusal: MillraceError): MillraceError {
    return this.#error(Number(refusal.details.newTopicId ?? 0), refusal)
  }

  #error(newTopicId: number, cause?: unknown): MillraceError {
    return new MillraceError(
      'TOPIC_REPLACED',
      `topic ${this.#topic} was deleted, and another topic has its name now. Positions and offsets of the old topic do ` +
        "not apply to it. To read the new topic, start over: read({ from: 'earliest' })",
      {
        details: { topic: this.#topic, topicId: this.#id, ...(newTopicId === 0 ? {} : { newTopicId }) },
        ...(cause === undefined ? {} : { cause }),
      },
    )
  }

  /** Returns the topic id from a query that starts after this call. */
  #queryId(connection: Connection): Promise<number> {
    const known = this.#queries.get(connection.url)
    if (known === undefined) {
      const queries: Queries = { running: this.#describe(connection), next: null }
      this.#queries.set(connection.url, queries)
      return queries.running
    }
    known.next ??= known.running
      .catch(() => 0)
      .then(() => {
        known.running = this.#describe(connection)
        known.next = null
        return known.running
      })
    return known.next
  }

  async #describe({ topics }: Connection): Promise<number> {
    const options = { signal: this.#signal, timeoutMs: QUERY_TIMEOUT_MS }
    const { topic } = await topics.describeTopic({ name: this.#topic }, options)
    return Number(topic?.id ?? 0)
  }
}
