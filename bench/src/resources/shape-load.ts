/** The clients of a shape: its workers, and appends at a fixed rate. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { bytes, type Client, type Topic } from '@millrace/client'
import { openLoop } from '../peers/open-loop.ts'
import { monotonicMs } from '../peers/process-figures.ts'
import type { Shape } from './shapes.ts'

/** On a busy machine, appends wait longer than the SDK's default allows. These runs measure no latency. */
export const PATIENT: { readonly appendTimeoutMs: number } = { appendTimeoutMs: 120_000 }

const TOPIC = 'sized'
const HANDLERS = 16
/** A call that is due beyond this is left out, so a slow machine lowers the rate instead of filling the client's buffer. */
const CALLS_IN_FLIGHT_MAX = 100

export class ShapeLoad {
  readonly topic: Topic<Uint8Array>
  /** Records that the cluster has acknowledged. */
  acknowledged: number = 0
  /** Records that workers have handled, in all groups together. */
  handled: number = 0
  readonly #shape: Shape
  #calls = 0
  #callsInFlight = 0

  static async create(client: Client, shape: Shape): Promise<ShapeLoad> {
    const { partitions, keys = false } = shape
    await client.topics.create(TOPIC, { partitions, keys })
    return new ShapeLoad(client.topic(TOPIC, { value: bytes }), shape)
  }

  private constructor(topic: Topic<Uint8Array>, shape: Shape) {
    this.topic = topic
    this.#shape = shape
  }

  /** The workers end when the client is closed. */
  startWorkers(): void {
    for (let group = 0; group < (this.#shape.groups ?? 0); group++)
      this.topic.consume({ group: `group-${group}` }).run(() => void this.handled++, { concurrency: HANDLERS })
  }

  /** Appends for `ms`, and waits for the acknowledgements. An idle shape only waits. @throws the first failure */
  async run(ms: number, signal: AbortSignal): Promise<void> {
    const { appends } = this.#shape
    if (appends === undefined) return await sleep(ms, undefined, { signal })
    const ratePerSecond = appends.recordsPerSecond / appends.callRecords
    const failed = new AbortController()
    const stop = AbortSignal.any([signal, failed.signal])
    const calls: Promise<void>[] = []
    // Random values do not shrink if a batch is compressed.
    const values = Array.from({ length: appends.callRecords }, () => randomBytes(appends.valueBytes))
    await openLoop(
      { ratePerSecond, records: (ratePerSecond * ms) / 1_000 },
      { now: monotonicMs, sleep: wait => sleep(wait).then(() => stop.throwIfAborted()) },
      () => calls.push(this.#append(values).catch((error: unknown) => failed.abort(error))),
    )
    await Promise.all(calls)
    stop.throwIfAborted()
  }

  async #append(values: readonly Uint8Array[]): Promise<void> {
    if (this.#callsInFlight === CALLS_IN_FLIGHT_MAX) return
    const { keys, partitions } = this.#shape
    const call = this.#calls++
    const records = values.map((value, at) =>
      keys ? { key: keyOf(call * values.length + at), value } : { partition: call % partitions, value },
    )
    this.#callsInFlight++
    await this.topic.appendMany(records).finally(() => this.#callsInFlight--)
    this.acknowledged += records.length
  }
}

/** The key of the record with this number, from 0. It has 10 bytes. */
export function keyOf(record: number): string {
  return String(record).padStart(10, '0')
}
