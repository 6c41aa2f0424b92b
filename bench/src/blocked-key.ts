/**
 * The cost of one blocked key with a large backlog for the other keys of its partition: rate, memory, and the first hand-out of a
 * new leader. Two topics of one partition get the same healthy jobs, and only one has the backlog. No speed is judged.
 */
import { EventEmitter, once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'
import { text as readText } from 'node:stream/consumers'
import { type Client, text } from '@millrace/client'
import { startCluster, type TestCluster, temporaryFolder } from '@millrace/testkit'
import { builtCli } from './built-program.ts'
import { mebibytes } from './catch-up/promises.ts'
import { describeMachine } from './peers/report.ts'
import { print } from './print.ts'
import { grouped, median } from './statistics.ts'
import { untilInterrupted } from './until-interrupted.ts'

const METER = new URL('../../test/end-to-end/limits/memory-meter.ts', import.meta.url)
const TOPICS = ['plain', 'blocked'] as const
const GROUP = 'send'
const DEAD_KEY = 'dead'
const HEALTHY_KEYS = 1_000
const WORKERS = 4
const VALUE = 'x'.repeat(100)
const CALL_RECORDS = 5_000
const DAY_MS = 86_400_000
const PATIENT = { appendTimeoutMs: 120_000, connectTimeoutMs: 120_000 }
const SIZES = { full: { backlog: 1e6, jobs: 200_000, turns: 5 }, quick: { backlog: 300_000, jobs: 5_000, turns: 1 } }

type TopicName = (typeof TOPICS)[number]

/** `pnpm bench blocked-key [--quick] [--paused]` */
export async function benchBlockedKey(args: readonly string[]): Promise<void> {
  const { backlog, jobs, turns } = SIZES[args.includes('--quick') ? 'quick' : 'full']
  print(describeMachine())
  await untilInterrupted(async signal => {
    using folder = temporaryFolder('meters')
    const { LocalCluster: processes } = await builtCli()
    Object.assign(process.env, { NODE_OPTIONS: `--import=${METER}`, MEMORY_METER: folder.path })
    await using cluster = await startCluster({ secure: false, processes })
    await using client = cluster.connect(PATIENT)
    const run = new Run(cluster, client, signal)
    const liveBytes = (): Promise<number[]> =>
      Promise.all(cluster.nodes.map(async ({ pid }) => Number(await readText(connect(join(folder.path, String(pid)))))))

    await run.start(args.includes('--paused'))
    for (const topic of TOPICS) await run.timeJobs(topic, jobs)
    await run.append('blocked', backlog, () => DEAD_KEY)
    const before = await liveBytes()
    const passedMs = await run.timeJobs('blocked', 1)
    print(`a job behind ${grouped(backlog)} blocked records starts after ${grouped(passedMs)} ms`)
    const grown = (await liveBytes()).map((bytes, node) => mebibytes(bytes - before[node]!))
    print(`live memory of the nodes grows by ${grown.join(', ')}; node ${(await cluster.leaders('blocked'))[0]} leads`)

    const rates = await compare(turns, async topic => (1_000 * jobs) / (await run.timeJobs(topic, jobs)))
    const ratio = (rates.blocked / rates.plain).toFixed(2)
    print(`healthy jobs/s: ${grouped(rates.blocked)} beside the backlog, ${grouped(rates.plain)} without: ${ratio} ×`)
    const waits = await compare(turns, topic => run.timeFailover(topic))
    print(`leader killed, until a job starts: ${grouped(waits.blocked)} ms beside it, ${grouped(waits.plain)} without`)
  })
}

/** The median for each topic. The topics alternate. */
async function compare(
  turns: number,
  measure: (topic: TopicName) => Promise<number>,
): Promise<Record<TopicName, number>> {
  const samples: Record<TopicName, number[]> = { plain: [], blocked: [] }
  for (let turn = 0; turn < turns; turn++) for (const topic of TOPICS) samples[topic].push(await measure(topic))
  return { plain: median(samples.plain), blocked: median(samples.blocked) }
}

class Run {
  readonly #cluster: TestCluster
  readonly #client: Client
  readonly #signal: AbortSignal
  readonly #events = new EventEmitter()
  #jobsLeft = 0

  constructor(cluster: TestCluster, client: Client, signal: AbortSignal) {
    this.#cluster = cluster
    this.#client = client
    this.#signal = signal
  }

  /** @param pauses whether the dead key is paused, instead of waiting for a retry */
  async start(pauses: boolean): Promise<void> {
    for (const topic of TOPICS) {
      await this.#client.topics.create(topic, { partitions: 1 })
      const consumption = this.#client.topic(topic, { value: text }).consume({ group: GROUP, concurrency: 16 })
      for (let worker = 0; worker < WORKERS; worker++)
        await consumption.run(({ key }, delivery) => {
          if (key === DEAD_KEY) void (pauses ? delivery.pauseKey() : delivery.nack({ delayMs: DAY_MS }))
          else if (--this.#jobsLeft === 0) this.#events.emit('done')
        }).ready
    }
  }

  /** Appends records while the group is paused. */
  async append(topic: TopicName, count: number, keyOf: (index: number) => string): Promise<void> {
    await this.#client.groups.pause(topic, GROUP)
    for (let sent = 0; sent < count; sent += CALL_RECORDS) {
      const length = Math.min(CALL_RECORDS, count - sent)
      const records = Array.from({ length }, (_, i) => ({ key: keyOf(sent + i), value: VALUE }))
      this.#signal.throwIfAborted()
      await this.#client.topic(topic, { value: text }).appendMany(records)
    }
  }

  /** The milliseconds in which the workers handle a backlog of healthy jobs. */
  async timeJobs(topic: TopicName, count: number): Promise<number> {
    await this.append(topic, count, index => `key-${index % HEALTHY_KEYS}`)
    return await this.#time(count, () => this.#client.groups.resume(topic, GROUP))
  }

  async timeFailover(topic: TopicName): Promise<number> {
    const appendJob = (): Promise<unknown> => this.#client.topic(topic, { value: text }).append({ value: VALUE })
    await this.#time(1, appendJob)
    const leader = this.#cluster.nodes[(await this.#cluster.leaders(topic))[0]! - 1]!
    const ms = await this.#time(1, () => leader.crash().then(appendJob))
    await leader.restart()
    return ms
  }

  async #time(jobs: number, begin: () => Promise<unknown>): Promise<number> {
    const startMs = performance.now()
    this.#jobsLeft = jobs
    await Promise.all([once(this.#events, 'done', { signal: this.#signal }), begin()])
    return performance.now() - startMs
  }
}
