/** Delivers each endpoint's events in order. An endpoint that keeps failing is paused until its owner resumes it. */
import { type Client, type GroupDelivery, json, type ReceivedRecord, type Topic } from 'millrace'

export interface Endpoint {
  readonly url: string
  /** The address to tell when the endpoint is disabled. */
  readonly owner: string
  /** Why the endpoint is disabled. */
  readonly failure?: string
}

export interface Outside {
  /** Sends one event, and rejects if the endpoint has not accepted it. */
  post(url: string, event: unknown, id: string, signal: AbortSignal): Promise<void>
  /** Tells the owner that the endpoint is disabled. After a crash this is repeated with the same id. */
  tell(endpoint: Endpoint, id: string): Promise<void>
}

/** With the backoff below, an endpoint has failed for two to four hours by then. */
const ATTEMPTS_BEFORE_PAUSE = 13

const SENDER = {
  group: 'send',
  keyRatePerSecond: 5,
  backoffMinMs: 10_000,
  backoffMaxMs: 3_600_000,
  // A parked event would need a retry as well as a resume, so the pause must come first.
  attemptsMax: 1_000,
} as const

/** Both topics have the key `customer/endpoint`. */
export class Webhooks {
  readonly #client: Client
  readonly #events: Topic<unknown>
  readonly #endpoints: Topic<Endpoint>

  private constructor(client: Client) {
    this.#client = client
    this.#events = client.topic('webhooks', { value: json<unknown>() })
    this.#endpoints = client.topic('endpoints', { value: json<Endpoint>() })
  }

  static async open(client: Client): Promise<Webhooks> {
    const { group, ...settings } = SENDER
    await client.topics.ensure('webhooks', { keys: true })
    await client.topics.ensure('endpoints', { keys: true })
    await client.groups.ensure('webhooks', group, settings)
    return new Webhooks(client)
  }

  /** Adds an endpoint, or changes and enables it. Its oldest event is sent at once. After a failure, call again. */
  async enable(key: string, { url, owner }: Endpoint): Promise<void> {
    // In this order, a handler that has just seen the endpoint disabled cannot pause it again.
    await this.#endpoints.append({ key, value: { url, owner } })
    await this.#client.groups.resume(this.#events.name, SENDER.group, { key })
    await this.#client.groups.retryNow(this.#events.name, SENDER.group, { key })
  }

  async send(key: string, event: unknown): Promise<void> {
    await this.#events.append({ key, value: event })
  }

  /** Erases the customer's endpoints and events, which also ends their pauses. After a failure, call again. */
  async erase(customer: string): Promise<void> {
    for (const topic of [this.#endpoints, this.#events]) await topic.eraseAll({ prefix: `${customer}/` })
  }

  /** Works until the client is closed. Any number of processes may do so. */
  async work(outside: Outside, onFailure: (error: unknown) => void): Promise<void> {
    const sender = this.#events
      .consume({ group: SENDER.group })
      .run((record, delivery) => this.#deliver(outside, record, delivery), { concurrency: 64, onFailure })
    const teller = this.#endpoints
      .consume({ group: 'tell' })
      .run(record => this.#follow(outside, record), { onFailure })
    await Promise.all([sender.finished, teller.finished])
  }

  /** Each disabling is one record, so its owner is told once. */
  async #follow(outside: Outside, record: ReceivedRecord<Endpoint>): Promise<void> {
    // Erasing the events misses the pause of an endpoint whose events have all expired.
    if (record.isTombstone) await this.#client.groups.resume(this.#events.name, SENDER.group, { key: record.key! })
    else if (record.value.failure !== undefined) await outside.tell(record.value, idOf(record))
  }

  async #deliver(outside: Outside, record: ReceivedRecord<unknown>, delivery: GroupDelivery<unknown>): Promise<void> {
    if (record.isTombstone || record.key === null) return
    const endpoint = await this.#endpoints.latest(record.key)
    if (endpoint === undefined || endpoint.isTombstone) return
    if (endpoint.value.failure === undefined) {
      try {
        return await outside.post(endpoint.value.url, record.value, idOf(record), delivery.signal)
      } catch (error) {
        if (delivery.attempt < ATTEMPTS_BEFORE_PAUSE || delivery.signal.aborted) throw error
        // The condition fails if the endpoint was changed or erased meanwhile.
        const value = { ...endpoint.value, failure: String(error) }
        await this.#endpoints.append({ key: record.key, value, expect: { after: endpoint } })
      }
    }
    delivery.pauseKey()
  }
}

function idOf({ partition, offset }: ReceivedRecord<unknown>): string {
  return `${partition}-${offset}`
}
