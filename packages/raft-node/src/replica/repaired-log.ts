/**
 * Wraps a replica's log for the layers above: a read that hits damage waits up to an election timeout for the repair
 * before it fails. Other calls pass through.
 */
import {
  type BaseRecord,
  type GroupLog,
  type Hole,
  LogDamaged,
  type LogPosition,
  type LogWrite,
} from '@millrace/log-store'
import type { Frame } from '@millrace/record'
import type { HoleRepair } from './hole-repair.ts'

/** Maximum attempts of one read that keeps hitting damage. */
const ATTEMPTS_MAX = 16

// `Record<keyof GroupLog, unknown>` makes the compiler require the optional members too.
export class RepairedLog implements GroupLog, Record<keyof GroupLog, unknown> {
  readonly #log: GroupLog
  readonly #repair: HoleRepair

  constructor(log: GroupLog, repair: HoleRepair) {
    this.#log = log
    this.#repair = repair
  }

  get group(): number {
    return this.#log.group
  }

  get recovered(): GroupLog['recovered'] {
    return this.#log.recovered
  }

  get base(): BaseRecord {
    return this.#log.base
  }

  get storedBase(): LogPosition | undefined {
    return this.#log.storedBase
  }

  get end(): LogPosition {
    return this.#log.end
  }

  get durable(): LogPosition {
    return this.#log.durable
  }

  get newborn(): boolean {
    return this.#log.newborn
  }

  get pendingBytes(): number {
    return this.#log.pendingBytes
  }

  get holes(): readonly Hole[] {
    return this.#log.holes
  }

  segments(): ReturnType<GroupLog['segments']> {
    return this.#log.segments()
  }

  limitSegmentAge(ageMs: number): void {
    this.#log.limitSegmentAge(ageMs)
  }

  write(write: LogWrite, done: () => void): void {
    this.#log.write(write, done)
  }

  readCached(from: number, to: number, bytesMax: number): readonly Frame[] | null {
    return this.#log.readCached(from, to, bytesMax)
  }

  read(from: number, to: number, bytesMax: number): Promise<readonly Frame[]> {
    return this.#repaired(() => this.#log.read(from, to, bytesMax))
  }

  indexOfOffset(offset: number): Promise<number> {
    return this.#repaired(() => this.#log.indexOfOffset(offset))
  }

  frameOfOffset(offset: number): Promise<Frame | undefined> {
    return this.#repaired(() => this.#log.frameOfOffset(offset))
  }

  offsetAtTime(timestamp: number): Promise<number> {
    return this.#repaired(() => this.#log.offsetAtTime(timestamp))
  }

  trimPrefix(base: BaseRecord): Promise<void> {
    return this.#repaired(() => this.#log.trimPrefix(base))
  }

  reset(base: BaseRecord): Promise<void> {
    return this.#log.reset(base)
  }

  patch(frames: readonly Frame[], upTo?: LogPosition, after?: LogPosition): Promise<boolean> {
    return this.#log.patch(frames, upTo, after)
  }

  /** Retries an operation after each successful repair, since the next attempt may hit further damage. */
  async #repaired<T>(run: () => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await run()
      } catch (error) {
        if (!(error instanceof LogDamaged) || attempt === ATTEMPTS_MAX) throw error
        // Even if the end of the hole stays unreadable, the entries that this operation needs may have been repaired.
        if (!(await this.#repair.whenReadable(error.hole.last.index))) return await run()
      }
    }
  }
}
