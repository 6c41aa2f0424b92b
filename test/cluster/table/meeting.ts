/** Runs all programs on one cluster, lets events happen, and judges each program by its cells and each question by its answer. */
import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { startCluster, type TestCluster } from '../../end-to-end/base/testkit.ts'
import { Asked } from './base/asked.ts'
import { type Excuse, type Finding, isExcused, type Span, since } from './base/findings.ts'
import { setAside } from './base/folders.ts'
import type { Programs } from './base/parts.ts'
import { type Check, Program } from './base/program.ts'
import { WAIT_MS } from './base/records.ts'
import { log, Stage, until, VALID_DAYS } from './base/stage.ts'
import { cellOf, PROGRAMS, type ProgramName, type Row } from './cells.ts'

export const CLUSTER = {
  secure: true,
  kafka: true,
  validDays: VALID_DAYS,
  settings: { 'storage.segmentBytesMax': '1MiB', 'retention.intervalMs': '1s' },
}

/** Rounds before the first event, and after each. */
const ROUNDS = 3
/** About the time that a round of all programs takes. */
const ROUND_MS = 30
const RECHECK_MS = 500
/** Rounds do not wait for workers, which hear of an event only when they settle their jobs. */
const LATE_ERROR_MS = 3_000

interface Running {
  readonly program: Program<ProgramName>
  readonly check: Check
  readonly excuses: Excuse[]
}

/** What is wrong with each program and each question, by name. */
export type Verdicts = ReadonlyMap<string, readonly string[]>

export function violationsIn(verdicts: Verdicts): string[] {
  return [...verdicts].flatMap(([name, violations]) => violations.map(violation => `${name}: ${violation}`))
}

/** Runs one row of the table, with its questions, on a new cluster. */
export async function meet(row: Row, features: readonly ProgramName[]): Promise<Verdicts> {
  await using cluster = await (row.startCluster ?? startCluster)(CLUSTER)
  await using meeting = await Meeting.start(cluster, features)
  await meeting.undergo(row, true)
  return await meeting.judge()
}

export class Meeting implements AsyncDisposable {
  readonly stage: Stage
  readonly #running: Running[] = []
  readonly #asked: Asked[] = []

  private constructor(stage: Stage) {
    this.stage = stage
  }

  static async start(cluster: TestCluster, features: readonly ProgramName[], load?: number): Promise<Meeting> {
    await using onFailure = new AsyncDisposableStack()
    const meeting = onFailure.use(new Meeting(new Stage(cluster, load)))
    const start = async (feature: ProgramName): Promise<void> => {
      const program = new Program(feature, meeting.stage)
      meeting.#running.push({ program, check: await PROGRAMS[feature](program), excuses: [] })
    }
    await Promise.all(features.map(start))
    await meeting.#progress(ROUNDS)
    onFailure.move()
    return meeting
  }

  /** @param isCalm whether to ask the row's questions, and to wait afterwards until the programs have recovered */
  async undergo(row: Row, isCalm: boolean): Promise<void> {
    const asked = isCalm ? (row.asks ?? []).map(question => new Asked(question)) : []
    this.#asked.push(...asked)
    await Promise.all(asked.map(question => question.prepare(this.stage)))
    const programs: Programs = {
      groups: this.#running.flatMap(({ program }) => program.groups),
      progress: (rounds = 3, isAwaited) => this.#progress(rounds, isAwaited),
      amidWrites: () => this.#amidWrites(),
      stopWorkers: async () => void (await Promise.all(this.#running.map(({ program }) => program.stopWorkers()))),
      killWorkers: async () => {
        for (const kill of this.#running.flatMap(({ program }) => program.killers))
          await until('a worker to kill', kill)
      },
      ask: async () => void (await Promise.all(asked.map(question => question.during()))),
    }
    // The nodes that a growing cluster adds have not started yet.
    if (row.startCluster === undefined) await this.stage.assertNodesRun()
    await this.#amidWrites()
    const fromMs = Date.now()
    log(`the event ${row.event.name} begins`)
    const reach = await row.event(this.stage, programs)
    log('the event is over')
    await this.#progress(isCalm ? ROUNDS : 1)
    const duration = { fromMs, toMs: Date.now() + LATE_ERROR_MS }
    for (const { program, excuses } of this.#running)
      excuses.push({ allows: cellOf(row, program.name).allows ?? [], duration, reach: reach ?? since(fromMs) })
    await Promise.all(asked.map(question => question.after()))
  }

  /** Ends the programs' writes, and checks what they were told. */
  async judge(): Promise<Verdicts> {
    await Promise.all(this.#running.map(({ program }) => program.stopWriting()))
    await this.stage.assertNodesRun()
    for (const node of this.stage.cluster.nodes)
      if (setAside(node) && !this.stage.harmed.has(node))
        throw new Error(`node ${node.node} has rebuilt an intact replica`)
    const judged = this.#running.map(async running => [running.program.name, await violationsOf(running)] as const)
    const answered = this.#asked.map(({ name, violations }) => [name, violations] as const)
    return new Map<string, readonly string[]>([...(await Promise.all(judged)), ...answered])
  }

  async #amidWrites(): Promise<void> {
    const programs = this.#running.map(({ program }) => program)
    // The workloads do not note their calls in a ledger.
    const writers = programs.filter(({ ledger }) => ledger.hasAcknowledgedWrites)
    const isBusy = async (): Promise<boolean> => {
      for (const program of programs) program.hurry()
      await sleep(Math.random() * ROUND_MS)
      return writers.length === 0 || writers.some(({ writesInFlight }) => writesInFlight > 0)
    }
    await until('a write', isBusy, 1)
  }

  async #progress(rounds: number, isAwaited = (_: string) => true): Promise<void> {
    const awaited = this.#running.filter(({ program }) => isAwaited(program.name))
    await Promise.all(awaited.map(({ program }) => program.progress(rounds)))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stage[Symbol.asyncDispose]()
  }
}

/** Checks again while something is only missing, since it may still be on its way. */
async function violationsOf({ program, check, excuses }: Running): Promise<string[]> {
  for (const endMs = Date.now() + WAIT_MS; ; await sleep(RECHECK_MS)) {
    let checked: readonly Finding[]
    try {
      checked = await check()
    } catch (error) {
      return [`the check has failed: ${inspect(error)}`]
    }
    const findings = [...program.findings, ...checked].filter(finding => !isExcused(finding, excuses))
    const isPending = findings.length > 0 && findings.every(({ kind }) => kind === 'missing')
    if (!isPending || Date.now() > endMs)
      return findings.map(({ kind, text, span }) => `${kind} (${timesOf(span)}): ${text}`)
  }
}

/** In UTC, like the logs of the nodes. */
function timesOf({ fromMs, toMs }: Span): string {
  return [fromMs, toMs].map(ms => (Number.isFinite(ms) ? new Date(ms).toISOString().slice(11, 19) : 'now')).join(' to ')
}
