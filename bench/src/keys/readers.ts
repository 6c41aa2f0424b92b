/** What live readers of different keys cost the node: memory, processor time while nothing comes, and for each record. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Topic } from '@millrace/client'
import { waitFor } from '@millrace/testkit'
import { figure } from '../catch-up/promises.ts'
import { monotonicMs } from '../peers/process-figures.ts'
import { grouped, threeDigits } from '../statistics.ts'
import { appendInCalls, inFlight, keyOf, VALUE } from './load.ts'
import { type MeasuredNode, TIMEOUT_MS } from './measured-node.ts'

const SIZES = {
  full: { readers: 10_000, quietMs: 20_000, rounds: 5 },
  quick: { readers: 300, quietMs: 1_000, rounds: 2 },
}
const OPENED_AT_ONCE = 100

export async function measureReaders(node: MeasuredNode, size: keyof typeof SIZES): Promise<void> {
  const { readers: count, quietMs, rounds } = SIZES[size]
  const { signal } = node
  process.stdout.write(`\nreaders: ${grouped(count)} live readers of different keys\n`)
  const topic = await node.createTopic('readers', true)
  const keys = Uint32Array.from({ length: count }, (_, key) => key)
  await appendInCalls(topic, keys, VALUE, signal)
  await node.quiet()
  const bytesBefore = node.residentBytes
  const idleShare = await quietShare(node, quietMs / 4)

  await using readers = new LiveReaders(topic)
  await inFlight({ count, atOnce: OPENED_AT_ONCE, signal }, key => readers.open(keyOf(key)))
  await node.quiet()
  const share = await quietShare(node, quietMs)
  figure('memory of the node for each', `${threeDigits((node.residentBytes - bytesBefore) / count / 1_024)} KiB`)
  figure(
    'processor while nothing is appended',
    `${share.toFixed(1)} % of a core; ${idleShare.toFixed(1)} % without readers`,
  )

  const deliver = async (times: number): Promise<void> => {
    for (let round = 0; round < times; round++) {
      const total = readers.received + count
      await appendInCalls(topic, keys, VALUE, signal)
      await readers.receive(total, signal)
    }
  }
  await deliver(1)
  const beforeMs = node.cpuMs
  await deliver(rounds)
  const each = (1_000 * (node.cpuMs - beforeMs)) / (rounds * count)
  figure('processor for each record received', `${threeDigits(each)} µs, with its append`)
}

/** Percent of one core. */
async function quietShare(node: MeasuredNode, durationMs: number): Promise<number> {
  const [cpuMs, startMs] = [node.cpuMs, monotonicMs()]
  await sleep(durationMs, undefined, { signal: node.signal })
  return (100 * (node.cpuMs - cpuMs)) / (monotonicMs() - startMs)
}

type Read = ReturnType<Topic<Uint8Array>['read']>

class LiveReaders implements AsyncDisposable {
  /** Records, of all readers together. */
  received = 0
  readonly #topic: Topic<Uint8Array>
  readonly #reads: Read[] = []
  #failure: { readonly error: unknown } | undefined

  constructor(topic: Topic<Uint8Array>) {
    this.#topic = topic
  }

  /** Resolves when the reader will get whatever is appended. */
  open(key: string): Promise<void> {
    const read = this.#topic.read({ key, from: 'latest', live: true })
    this.#reads.push(read)
    this.#follow(read, key).catch((error: unknown) => (this.#failure ??= { error }))
    return read.ready
  }

  /** Resolves when `received` has reached `total`. @throws what has ended a reader */
  async receive(total: number, signal: AbortSignal): Promise<void> {
    const isOver = (): boolean => this.received >= total || this.#failure !== undefined
    await waitFor(isOver, { what: 'a record for each reader', timeoutMs: TIMEOUT_MS, everyMs: 5, signal })
    if (this.#failure !== undefined) throw this.#failure.error
    if (this.received > total) throw new Error(`the readers got ${this.received} records of ${total}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#reads.map(read => read.return()))
  }

  async #follow(read: Read, key: string): Promise<void> {
    for await (const { records } of read) {
      for (const record of records) {
        if (record.key !== key) throw new Error(`the reader of ${key} got a record of ${record.key}`)
        this.received += 1
      }
    }
  }
}
