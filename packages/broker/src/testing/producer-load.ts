/** Idempotent producers that append to a cluster until they are stopped, and record the acknowledged batches. */

import { randomBytes } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { type Client, createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { Credentials } from '@millrace/credentials'
import { LogService } from '@millrace/proto'
import { encodeRecordSet, type MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { toMillraceError } from '../base/support/connect-error.ts'

/** Pause between two batches of a producer, since the tested nodes run in the same process. */
const PAUSE_MS = 3

export interface AckedBatch {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly recordSet: Uint8Array
  readonly producer: { readonly id: Uint8Array; readonly epoch: number; readonly sequence: number }
}

export class ProducerLoad {
  /** In the order of the acknowledgements. */
  readonly acked: AckedBatch[] = []
  /** Errors that a client would pass on to its application, since another attempt does not help. */
  readonly failures: MillraceError[] = []
  readonly #stop = new AbortController()
  readonly #clients: readonly Client<typeof LogService>[]
  /** Number of acknowledged batches of each producer. */
  readonly #counts: number[] = []
  readonly #events = new EventEmitter()
  #running: Promise<unknown> = Promise.resolve()

  constructor(urls: readonly string[], credentials?: Credentials) {
    this.#clients = urls.map(url => logClient(url, credentials))
  }

  /** Starts one producer for each partition of each topic. */
  start(topics: Readonly<Record<string, number>>): void {
    const producers = Object.entries(topics).flatMap(([topic, partitions]) =>
      Array.from({ length: partitions }, (_, partition) => this.#produce(topic, partition)),
    )
    this.#running = Promise.all(producers)
  }

  /** Resolves when each producer has had `batches` more acknowledged. Only the time limit of the test applies. */
  async acknowledged(batches: number): Promise<void> {
    const goals = this.#counts.map(count => count + batches)
    while (goals.some((goal, producer) => this.#counts[producer]! < goal)) await once(this.#events, 'acknowledged')
  }

  /** Resolves when no append is in flight. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#running
  }

  async #produce(topic: string, partition: number): Promise<void> {
    const id = randomBytes(16)
    const index = this.#counts.push(0) - 1
    for (let sequence = 0; !this.#stop.signal.aborted; sequence++) {
      const producer = { id, epoch: 1, sequence }
      const key = Buffer.from(`${topic}-${partition}-${sequence % 7}`)
      const value = `value ${sequence} ${'x'.repeat((sequence * 37) % 900)}`
      const headers = [{ name: 'sequence', value: Buffer.from(String(sequence)) }]
      const records = [
        { key, value, headers, createTime: 1_000 + sequence },
        { key: null, value, createTime: 5 },
      ]
      const { bytes: recordSet } = encodeRecordSet(records, { codec: 'none' })
      if (!(await this.#append({ topic, partition, recordSet, producer }))) return
      this.#counts[index] = sequence + 1
      this.#events.emit('acknowledged')
      await sleep(PAUSE_MS, this.#stop.signal)
    }
  }

  /** Repeats the batch until it is stored. Its sequence number prevents duplicates. False if the load was stopped first. */
  async #append(batch: Omit<AckedBatch, 'offset' | 'timestamp'>): Promise<boolean> {
    for (let attempt = 0; ; attempt++) {
      const client = this.#clients[attempt % this.#clients.length]!
      try {
        this.acked.push({ ...batch, ...(await appendBatch(client, batch, attempt > 0)) })
        return true
      } catch (error) {
        const failure = toMillraceError(error)
        if (!failure.retryable && failure.outcome === 'not_stored') this.failures.push(failure)
        // After any error the batch is sent again with the same sequence number, unless the test is over.
        if (this.#stop.signal.aborted) return false
        await sleep(20, this.#stop.signal)
      }
    }
  }
}

export function logClient(url: string, credentials: Credentials = new Credentials()): Client<typeof LogService> {
  const nodeOptions = { agent: credentials.agent(url, { keepAlive: true }) }
  return createClient(LogService, createConnectTransport({ baseUrl: url, httpVersion: '1.1', nodeOptions }))
}

export async function appendBatch(
  client: Client<typeof LogService>,
  { topic, partition, recordSet, producer }: Omit<AckedBatch, 'offset' | 'timestamp'>,
  retry = false,
): Promise<{ readonly offset: number; readonly timestamp: number; readonly duplicate: boolean }> {
  const body = { case: 'recordSet', value: recordSet } as const
  const { appended } = await client.append({ topic, partition, body, producer: { ...producer, retry } })
  const [stored] = appended
  if (stored === undefined) throw new Error('an append was answered without its place')
  return { offset: Number(stored.baseOffset), timestamp: Number(stored.timestamp), duplicate: stored.duplicate }
}
