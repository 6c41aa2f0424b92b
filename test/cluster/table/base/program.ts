/**
 * The shell of a running program: its client, its loops, and the errors that it has met. A program is never started again
 * and keeps its client. Only a worker or reader that has ended with an error is replaced, as a service would do.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, type GroupHandler, MillraceError, type Topic } from '@millrace/client'
import { type Finding, finding, since } from './findings.ts'
import { Ledger } from './ledger.ts'
import { type Place, readRecords, type StoredRecord, topicOf, type Value } from './records.ts'
import { log, NODES, type Stage, until } from './stage.ts'

/** Compares what a program was told with the cluster. It is called after the program's last round, maybe several times. */
export type Check = () => Promise<readonly Finding[]>

/** Starts the program of a feature. */
export type Feature = (program: Program) => Promise<Check>

interface Loop {
  readonly name: string
  /** When each round began that has succeeded. */
  readonly successes: number[]
  lastError?: unknown
  isStalled?: boolean
  hasEnded?: boolean
}

/** A request to a node that is paused is given up after this time. */
const REQUEST_MS = 5_000
const RESTART_MS = 200
/** Between two rounds. */
const PAUSE_MS = 400

export class Program<Name extends string = string> {
  readonly name: Name
  readonly stage: Stage
  readonly client: Client
  readonly ledger = new Ledger()
  /** What the program has noticed while it ran. */
  readonly findings: Finding[] = []
  /** Topic and name of its consumer groups. */
  readonly groups: [topic: string, group: string][] = []
  /** Each kills one of the program's processes, or returns false while none of them works. */
  readonly killers: (() => boolean)[] = []
  /** The number of calls of `write` that are not answered yet. */
  writesInFlight = 0
  #hurry = Promise.withResolvers<void>()
  readonly #workers = new Set<{ stop(): Promise<void> }>()
  readonly #loops: Loop[] = []
  #handlersRunning = 0
  #isWriting = true

  constructor(name: Name, stage: Stage) {
    this.name = name
    this.stage = stage
    this.client = stage.connect()
  }

  async createTopic(name: string, keys = false, partitions = 2): Promise<Topic<Value>> {
    const config = { partitions, keys }
    await this.client.topics.create(name, config)
    this.stage.topics.set(name, config)
    return topicOf(this.client, name)
  }

  /** Runs rounds of calls of the SDK, numbered from 0. An error ends its round, and is a finding. */
  repeat(name: string, round: (number: number) => Promise<unknown>): void {
    void this.#loop(name, round, (error, fromMs) => this.noteError(error, fromMs))
  }

  /** Runs rounds of calls that nothing repeats, at each node in turn. They may fail at any time, but must tell the truth. */
  repeatUnretried(name: string, round: (number: number, node: number, signal: AbortSignal) => Promise<unknown>): void {
    const atNextNode = (number: number) => round(number, NODES[number % NODES.length]!, AbortSignal.timeout(REQUEST_MS))
    void this.#loop(name, atNextNode, () => {})
  }

  /** Runs a reader or worker until the meeting ends. */
  keepRunning(run: () => Promise<unknown>): void {
    const again = async (): Promise<void> => {
      while (!this.stage.resources.disposed) {
        await run().catch(error => this.noteError(error, Date.now()))
        await sleep(RESTART_MS)
      }
    }
    void again()
  }

  work(topic: Topic<Value>, group: string, handler: GroupHandler<Value, string>): void {
    const { stage } = this
    this.groups.push([topic.name, group])
    const onFailure = (error: unknown): void => this.noteError(error, Date.now())
    const handle: typeof handler = async (record, delivery) => {
      if (record.isTombstone) return
      const job = `${group} ${record.value.name}`
      log(`${this.name}: ${job} begins with the fence ${delivery.fence}`)
      stage.parked.delete(job)
      if (Math.random() < stage.parkingChance) {
        stage.parked.add(job)
        return await delivery.park('by chance')
      }
      this.#handlersRunning++
      try {
        await handler(record, delivery)
      } finally {
        this.#handlersRunning--
      }
    }
    this.keepRunning(() => {
      const worker = topic
        .consume({ group, backoffMinMs: 100, backoffMaxMs: 500 })
        .run(handle, { concurrency: 8, onFailure })
      this.#workers.add(worker)
      return worker.finished.finally(() => this.#workers.delete(worker))
    })
  }

  /** Handlers are short, so the stop waits for one to run. It would otherwise mostly meet idle workers. */
  async stopWorkers(): Promise<void> {
    if (this.#workers.size > 0) await until('a running handler', () => this.#handlersRunning > 0, 1)
    await Promise.all([...this.#workers].map(worker => worker.stop()))
  }

  /** Makes a call that writes the value of this name, and notes the answer in the ledger. */
  async write<T>(name: string, call: () => Promise<T>, placeOf?: (answer: T) => Place | undefined): Promise<T> {
    const fromMs = Date.now()
    this.ledger.note(name, { outcome: 'unknown', fromMs, toMs: Number.POSITIVE_INFINITY })
    this.writesInFlight++
    try {
      const answer = await call()
      this.ledger.note(name, { outcome: 'acknowledged', place: placeOf?.(answer), ...since(fromMs) })
      return answer
    } catch (error) {
      const isRefused = error instanceof MillraceError && error.outcome === 'not_stored'
      this.ledger.note(name, { outcome: isRefused ? 'refused' : 'unknown', ...since(fromMs) })
      throw error
    } finally {
      this.writesInFlight--
      log(
        `${this.name}: ${name} is ${JSON.stringify(this.ledger.get(name), ['outcome', 'place', 'partition', 'offset'])}`,
      )
    }
  }

  /** As `write`, for a call that answers with the place of its record. */
  append<T extends Place>(name: string, call: () => Promise<T>): Promise<T> {
    return this.write(name, call, place => place)
  }

  /** Reads a topic, and compares it with the ledger. */
  async compare(topic: string): Promise<{ records: StoredRecord[]; findings: Finding[] }> {
    const records = await readRecords(this.stage.client, topic)
    return { records, findings: this.ledger.compare(records, this.stage.deletedMs) }
  }

  noteError(error: unknown, fromMs: number): void {
    const text = error instanceof Error ? error.message : String(error)
    log(`${this.name}: ${text}`)
    this.findings.push(finding(error instanceof MillraceError ? error.code : 'wrong', text, since(fromMs)))
  }

  /** Waits until each loop has begun and completed so many rounds. One that does not is a finding. */
  async progress(rounds: number): Promise<void> {
    const fromMs = Date.now()
    await this.#waitForLoops(({ successes }) => (successes.at(-rounds) ?? 0) >= fromMs)
  }

  /** Ends the pauses of the loops. */
  hurry(): void {
    this.#hurry.resolve()
    this.#hurry = Promise.withResolvers()
  }

  /** Ends the loops. Workers and readers go on. */
  async stopWriting(): Promise<void> {
    this.#isWriting = false
    await this.#waitForLoops(({ hasEnded }) => hasEnded === true)
  }

  async #waitForLoops(isDone: (loop: Loop) => boolean): Promise<void> {
    const waiting = (): Loop[] => this.#loops.filter(loop => !loop.isStalled && !isDone(loop))
    await until('the loops', () => waiting().length === 0).catch(() => {
      for (const loop of waiting()) {
        loop.isStalled = true
        this.findings.push(finding('wrong', `the ${loop.name} make no progress; last error: ${loop.lastError}`))
      }
    })
  }

  async #loop(
    name: string,
    round: (number: number) => Promise<unknown>,
    onError: (error: unknown, fromMs: number) => void,
  ): Promise<void> {
    const loop: Loop = { name, successes: [] }
    this.#loops.push(loop)
    for (let number = 0; this.#isWriting && !this.stage.resources.disposed; number++) {
      const fromMs = Date.now()
      try {
        await round(number)
        loop.successes.push(fromMs)
      } catch (error) {
        loop.lastError = error
        log(`${this.name}: round ${number} of the ${name} has failed: ${error}`)
        onError(error, fromMs)
      }
      await Promise.race([sleep(PAUSE_MS), this.#hurry.promise])
    }
    loop.hasEnded = true
  }
}
