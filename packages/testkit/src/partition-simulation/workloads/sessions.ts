/** Programs that create, write, read, close and delete a few streams, and compete for them. */
import { crc32, encodeRecordSet, MillraceError } from '@millrace/record'
import type { ReadStart, StepAnswer, StreamStep } from '@millrace/topics'
import { StreamAnswers } from '../checks/stream-answers.ts'
import { type Message, StreamLog } from '../checks/stream-log.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import type { Workload } from './workload.ts'

export interface SessionsPlan {
  readonly names: readonly string[]
  readonly writers: number
  /** Between two calls of a program, at most. */
  readonly pauseMs: number
  /** Fraction of appends that close their stream. */
  readonly closingShare: number
}

const JSON_TYPE = 'application/json'
/** Nobody writes it. Reads keep it alive for longer than a leader assumes of uses that are not written down. */
const QUIET = 'quiet'
const QUIET_TTL_SECONDS = 2

export class Sessions implements Workload {
  readonly #cluster: SimCluster
  readonly #plan: SessionsPlan
  readonly #log: StreamLog
  readonly #answers: StreamAnswers
  #numbers = 0
  #running = 0

  constructor(cluster: SimCluster, plan: SessionsPlan) {
    const { world } = cluster
    this.#cluster = cluster
    this.#plan = plan
    this.#log = new StreamLog(cluster)
    this.#answers = new StreamAnswers(world, this.#log)
    for (let i = 0; i < plan.writers; i++) this.#start(() => this.#write(world.random.pick(plan.names)))
    for (const name of plan.names) this.#start(() => this.#read(name, plan.pauseMs))
    this.#start(() => this.#read(QUIET, 1_000))
    world.repeat(2 * plan.pauseMs, () => world.hasFaults && void this.#interfere().catch(ignoreRefusal))
  }

  unfinished(): string | undefined {
    return this.#running === 0 ? undefined : `${this.#running} programs wait for an answer`
  }

  #start(program: () => Promise<void>): void {
    this.#running++
    this.#cluster.world.after(50, () => void program().then(() => this.#running--))
  }

  /** A producer that repeats each append until it has an answer. Some share their id, and fence each other. */
  async #write(name: string): Promise<void> {
    const { world } = this.#cluster
    const { random } = world
    while (world.hasFaults) {
      const id = random.chance(0.2) ? 'shared' : `producer${++this.#numbers}`
      const epoch = ++this.#numbers
      for (let sequence = 0, left = random.between(1, 20); left-- > 0 && world.hasFaults; sequence++) {
        await world.sleep(1 + random.int(this.#plan.pauseMs))
        const call = ++this.#numbers
        const step = this.#append({ call, part: 0, producer: [id, epoch, sequence] })
        const answer = await this.#untilAnswered(name, step, call)
        if (!(answer instanceof MillraceError)) continue
        if (answer.code === 'UNKNOWN_STREAM') await this.#create(name, random.pick([undefined, undefined, 1]))
        if (answer.code === 'STREAM_CLOSED') await this.#call(name, { type: 'delete' }).catch(ignoreRefusal)
        break
      }
    }
  }

  async #read(name: string, pauseMs: number): Promise<void> {
    const { world } = this.#cluster
    for (let from: ReadStart = 'beginning'; world.hasFaults; ) {
      await world.sleep(1 + world.random.int(pauseMs))
      const bytesMax = world.random.pick([1, 200, 1_000_000])
      const answer: StepAnswer | MillraceError = await this.#untilAnswered(name, { type: 'read', from, bytesMax })
      if (answer instanceof MillraceError || answer.chunks === undefined || world.random.chance(0.1)) {
        if (name === QUIET) await this.#create(name, QUIET_TTL_SECONDS)
        from = world.random.pick(['beginning', 'beginning', 'now'] as const)
        continue
      }
      const { generation, id, end } = answer.stream!.state
      from = { generation, id, offset: answer.chunks.at(-1)?.offset ?? end }
    }
  }

  /** One append that is never repeated, or an ordinary record with the key of a stream. */
  async #interfere(): Promise<void> {
    const { random } = this.#cluster.world
    const name = random.pick(this.#plan.names)
    if (random.chance(0.3)) {
      const { bytes, count, codec } = encodeRecordSet([{ key: Buffer.from(name), value: 'other', createTime: 1 }])
      const batch = { payload: bytes, payloadCrc: crc32(bytes), count, codec }
      await this.#cluster.call(0, on => new Promise((stored, failed) => on.replica.append(batch, { stored, failed })))
      return
    }
    const call = ++this.#numbers
    const step = this.#append({ call, part: 0, order: String(call + random.int(8)).padStart(8, '0') })
    await this.#call(name, step, call).catch((error: unknown) => {
      if (!(error instanceof MillraceError)) throw error
      if (error.outcome === 'not_stored') this.#log.refuse(call)
    })
  }

  #append(first: Message): StreamStep {
    const { random } = this.#cluster.world
    const messages = Array.from({ length: random.pick([1, 1, 3]) }, (_, part) => ({ ...first, part }))
    const { producer: [id, epoch, sequence] = [], order } = first
    return {
      type: 'append',
      contentType: JSON_TYPE,
      body: Buffer.from(JSON.stringify(messages)),
      closes: random.chance(this.#plan.closingShare),
      producer: id === undefined ? undefined : { id, epoch: epoch!, sequence: sequence! },
      order,
    }
  }

  async #create(name: string, ttlSeconds: number | undefined): Promise<void> {
    const settings = { contentType: JSON_TYPE, ttlSeconds, expireTimeMs: undefined, isClosed: false }
    const id = ++this.#numbers
    await this.#untilAnswered(name, { type: 'create', id, ...settings, body: new Uint8Array(0), origin: undefined })
  }

  async #untilAnswered(name: string, step: StreamStep, call?: number): Promise<StepAnswer | MillraceError> {
    for (;;) {
      try {
        return await this.#call(name, step, call)
      } catch (error) {
        if (!(error instanceof MillraceError)) throw error
        if (error.code === 'PRODUCER_SEQUENCE_GAP' || (!error.retryable && error.outcome === 'not_stored')) return error
        await this.#cluster.world.sleep(1 + this.#cluster.world.random.int(50))
      }
    }
  }

  #call(name: string, step: StreamStep, call?: number): Promise<StepAnswer> {
    return this.#cluster.call(0, on =>
      this.#answers.run(on, name, step, call).catch((error: unknown) => {
        // A new epoch whose first append went to an earlier stream with this name.
        const isLateEpoch = error instanceof MillraceError && error.message.includes('has to begin with number 0')
        throw isLateEpoch ? new MillraceError('PRODUCER_FENCED', error.message) : error
      }),
    )
  }
}
