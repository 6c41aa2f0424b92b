/** Chains of two steps, as one client carries them out: the same for every system. */
import { Histogram, SequenceCheck, StampedRecords } from '@millrace/cli/bench'
import { type BenchClient, type Handle, type Join, untilAnswered } from './client.ts'
import { AHEAD, GROUP, sequenceIn, TurnSizes } from './group-workloads.ts'
import { Meter } from './meter.ts'
import type { ChainOrder, Measured, Metered } from './orders.ts'
import { appendFor, unlessSilent, type Window, wayOf } from './workloads.ts'

export class ChainWorkload {
  readonly #client: BenchClient
  readonly #sizes = new TurnSizes()
  #serial = 0

  constructor(client: BenchClient) {
    this.#client = client
  }

  async run(order: ChainOrder, metered: Metered, window?: Window): Promise<Measured> {
    const turn = (count: number): Promise<Measured> => this.#turn(order, count, metered)
    const count = await this.#sizes.of(`${order.way} ${order.backlog}`, order, turn)
    return await this.#turn(order, count, metered, window)
  }

  async #turn(order: ChainOrder, count: number, metered: Metered, window?: Window): Promise<Measured> {
    const { recordBytes, keys, members, concurrency, backlog } = order
    const client = this.#client
    this.#serial++
    const topics = [1, 2].map(step => `chain-${process.pid}-${this.#serial}-${step}`) as [string, string]
    for (const topic of topics) await client.createTopic(topic, 1)
    const chains = await wayOf(client.chains ?? {}, order.way)(...topics)
    const records = new StampedRecords(recordBytes)
    const limits = { partitions: 1, keys, durationMs: Number.POSITIVE_INFINITY, recordsMax: count }
    const add = (): Promise<number> => appendFor(chains.appender, records, limits, new Histogram())

    const check = new SequenceCheck(records, count)
    const begun = new Uint8Array(count)
    const all = Promise.withResolvers<void>()
    let meter: Meter | undefined
    let withoutFirstStep = 0
    const first: Handle = async (_partition, value) => {
      meter ??= new Meter(metered)
      begun[sequenceIn(value)] = 1
    }
    const second: Handle = async (_partition, value) => {
      const sequence = sequenceIn(value)
      if (begun[sequence] !== 1) withoutFirstStep++
      check.see(sequence % keys, value)
      if (check.total === count) all.resolve()
    }
    const joinAll = (join: Join, topic: string, handle: Handle) =>
      Promise.all(
        Array.from({ length: members }, () => join(topic, { group: GROUP, concurrency, ahead: AHEAD }, handle)),
      )

    if (backlog) await add()
    await window?.('begin', await client.leader(topics[0]))
    const joined = await joinAll(chains.joinSecond, topics[1], second)
    joined.push(...(await joinAll(chains.joinFirst, topics[0], first)))
    if (!backlog) {
      meter = new Meter(metered)
      await add()
    }
    await unlessSilent(all.promise, () => check.total)
    for (const topic of topics)
      await untilAnswered(`the acknowledgement of all records of ${topic}`, async () =>
        (await client.unsettled?.(topic, GROUP)) ? undefined : true,
      )
    if (meter === undefined) throw new Error('not one chain was begun')
    const figures = meter.figures()
    await window?.('end', await client.leader(topics[0]))

    await Promise.all(joined.map(member => member.leave()))
    await chains.appender.close()
    for (const topic of topics) await client.deleteTopic(topic)
    if (withoutFirstStep > 0) throw new Error(`${withoutFirstStep} second steps came before their first ones`)
    return { ...figures, records: check.total, recordBytes, refused: 0, faults: check.faults() }
  }
}
