/** Runs the stretches that the scheduler chooses, and saves their results. It owns the clock of the night. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Progress } from '../progress.ts'
import { durationText } from './duration.ts'
import { type Night, type Tally, withAddition, withTime } from './night.ts'
import type { NightFolder } from './night-folder.ts'
import type { NightSuite, Program, Stretch } from './night-suite.ts'
import { reachOf } from './report.ts'
import { runGuarded } from './run-guarded.ts'
import { CORES, nextStretch } from './scheduler.ts'
import { StretchReader } from './stretch-reader.ts'

/** SIGKILL or a power cut loses the time and the passed results of at most this long. A failure is saved at once. */
const SAVE_MS = 5_000
/** A simulation has hung if it is still running this long after it should have started its last seed. */
const HUNG_MS = 600_000
/** The limit of a stretch of files, rows or mutants. The search for one mutant may take half an hour. */
const ITEMS_HUNG_MS = 2_700_000
/** A shutdown signals all processes at once, so a suite may die shortly before this process learns of the interruption. */
const SHUTDOWN_MS = 200

export class NightRunner {
  readonly #suites: readonly NightSuite[]
  readonly #folder: NightFolder
  readonly #progress: Progress
  readonly #running = new Map<NightSuite, Promise<void>>()
  #night: Night
  #chargedUntilMs = performance.now()

  constructor(night: Night, suites: readonly NightSuite[], folder: NightFolder, progress: Progress) {
    this.#night = night
    this.#suites = suites
    this.#folder = folder
    this.#progress = progress
  }

  /** Returns the saved state once the night has ended or was interrupted. No suite is running by then. */
  async run(interruption: AbortSignal): Promise<Night> {
    using _saving = setInterval(() => this.#save(), SAVE_MS)
    do {
      while (!interruption.aborted && this.#running.size < CORES) {
        this.#chargeTime()
        const stretch = nextStretch(this.#night, this.#suites, [...this.#running.keys()])
        if (stretch === undefined) break
        this.#running.set(stretch.suite, this.#runStretch(stretch, interruption))
      }
      this.#save()
    } while (await this.#stretchHasEnded())
    this.#night = { ...this.#night, isFinished: !interruption.aborted }
    this.#save()
    return this.#night
  }

  /** Waits for the end of one stretch. It returns false if none is running. */
  async #stretchHasEnded(): Promise<boolean> {
    if (this.#running.size === 0) return false
    await Promise.race(this.#running.values())
    return true
  }

  async #runStretch(stretch: Stretch, interruption: AbortSignal): Promise<void> {
    const { suite } = stretch
    const { budgetMs, elapsedMs } = this.#night
    const leftMs = Math.ceil(budgetMs - elapsedMs)
    const limitMs = 'items' in stretch ? Math.min(leftMs, ITEMS_HUNG_MS) : 1_000 * stretch.seconds + HUNG_MS
    const limit = AbortSignal.timeout(limitMs)
    const reader = new StretchReader(stretch)
    this.#progress.update(suite.name, reachOf(this.#night, suite))
    const error = await runGuarded(programOf(stretch), AbortSignal.any([interruption, limit]), line => {
      this.#folder.log(suite.name, line)
      const addition = reader.read(line)
      if (addition !== undefined) this.#add(suite, addition)
    })
    const isOverdue = limit.aborted
    if (error !== undefined) await sleep(SHUTDOWN_MS)
    if (!interruption.aborted) {
      if (!isOverdue) this.#add(suite, reader.end(error))
      else if ('items' in stretch && limitMs === leftMs) this.#add(suite, reader.cut(limitMs, budgetMs))
      else this.#add(suite, reader.end(`did not end within ${durationText(limitMs)}`))
    }
    this.#chargeTime()
    this.#running.delete(suite)
    this.#progress.end(suite.name)
  }

  #add(suite: NightSuite, addition: Partial<Tally>): void {
    this.#night = withAddition(this.#night, suite.name, addition)
    this.#progress.update(suite.name, reachOf(this.#night, suite))
    if (!addition.failed) return
    this.#save()
    for (const failure of addition.failures ?? []) this.#progress.print(failure)
  }

  #chargeTime(): void {
    const nowMs = performance.now()
    const running = [...this.#running.keys()].map(({ name }) => name)
    this.#night = withTime(this.#night, running, nowMs - this.#chargedUntilMs)
    this.#chargedUntilMs = nowMs
  }

  #save(): void {
    this.#chargeTime()
    this.#folder.save(this.#night)
  }
}

function programOf(stretch: Stretch): Program {
  return 'items' in stretch
    ? stretch.suite.program(stretch.items, stretch.seed)
    : stretch.suite.program(stretch.firstSeed, stretch.seedsMax, stretch.seconds)
}
