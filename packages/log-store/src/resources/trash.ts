/**
 * Removed files and folders are moved here and deleted after a delay, so that a mistake can be undone by hand. Nothing
 * else in this package deletes data.
 *
 * The number of segments here is limited, and a full disk empties the trash: data that retention has removed must not
 * fill the disk.
 */
import type { Clock, Timer } from '../disk/clock.ts'
import { type Disk, errnoOf, listIfThere } from '../disk/disk.ts'

export const TRASH_FOLDER = 'trash'
/** Earlier versions kept trimmed segments in this folder, to write new ones over them. */
export const SPARE_FOLDER = 'spare'
const SWEEP_INTERVAL_MS = 60_000
/** `<ms>-<count>-<group>-<segment>.log`, as named by `discardSegment`. */
const SEGMENT_NAME = /^\d+-\d+-\d+-[0-9a-f]{16}-[0-9a-f]{8}\.log$/

export interface TrashOptions {
  readonly disk: Disk
  readonly clock: Clock
  /** Folder of the store, which contains the trash. */
  readonly storeFolder: string
  readonly keepMs: number
  /** How many segments are kept; the oldest ones beyond that are deleted early. */
  readonly segmentsMax: number
  readonly onProblem: (error: Error) => void
  /** Called when something was deleted. */
  readonly onRemoved?: () => void
}

/** Something in the trash, described by its name. */
interface Removed {
  readonly name: string
  readonly takenMs: number
  readonly count: number
  readonly isSegment: boolean
}

export class Trash {
  readonly #options: TrashOptions
  readonly #folder: string
  #timer: Timer | null = null
  #stopped = false
  #count = 0
  /** Number of segments here. Those of an earlier process are counted by the first sweep. */
  #segments = 0
  /** The sweeps run one after the other. */
  #sweeping: Promise<void> = Promise.resolve()
  #sweepAsked = false

  constructor(options: TrashOptions) {
    this.#options = options
    this.#folder = `${options.storeFolder}/${TRASH_FOLDER}`
  }

  async open(): Promise<void> {
    const { disk, storeFolder } = this.#options
    await disk.makeFolder(this.#folder)
    if ((await disk.list(storeFolder)).includes(SPARE_FOLDER)) await this.#remove(`${storeFolder}/${SPARE_FOLDER}`)
    this.#sweepLater()
  }

  /** Moves a file or folder here. Does nothing if it does not exist. `name` describes it. */
  async take(path: string, name: string): Promise<void> {
    const { disk, clock, segmentsMax } = this.#options
    const own = `${clock.wallMs()}-${this.#count++}-${name}`
    try {
      await disk.rename(path, `${this.#folder}/${own}`)
    } catch (error) {
      if (errnoOf(error) === 'ENOENT') return
      throw error
    }
    if (SEGMENT_NAME.test(own) && ++this.#segments > segmentsMax) this.#sweepSoon()
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  /** Deletes everything older than the delay, and the oldest segments if there are too many. */
  sweep(): Promise<void> {
    return this.#afterOthers(() => this.#sweep())
  }

  /** Deletes everything, oldest first, because the disk is full. */
  empty(): Promise<void> {
    return this.#afterOthers(async () => {
      for (const { name } of await this.#list()) await this.#remove(`${this.#folder}/${name}`)
      this.#segments = 0
    })
  }

  /** The groups whose folders are here. */
  async groups(): Promise<readonly number[]> {
    return (await this.#list()).flatMap(({ name }) => /-group-(\d+)$/.exec(name)?.[1] ?? []).map(Number)
  }

  /** Durably deletes the files and the folder of a group. */
  purge(group: number): Promise<void> {
    const isOfGroup = new RegExp(`^\\d+-\\d+-(${group}-|(group|snapshots)-${group}$)`)
    return this.#afterOthers(async () => {
      for (const { name } of await this.#list()) if (isOfGroup.test(name)) await this.#remove(`${this.#folder}/${name}`)
      await this.#options.disk.syncFolder(this.#folder)
    })
  }

  async #sweep(): Promise<void> {
    const { clock, keepMs, segmentsMax } = this.#options
    const before = clock.wallMs() - keepMs
    const all = await this.#list()
    this.#segments = all.filter(({ isSegment }) => isSegment).length
    for (const { name, takenMs, isSegment } of all) {
      const isDue = takenMs <= before || (isSegment && this.#segments > segmentsMax)
      if (this.#stopped || !isDue) continue
      if (isSegment) this.#segments--
      await this.#remove(`${this.#folder}/${name}`)
    }
  }

  /** The content, oldest first; empty if the folder does not exist yet. */
  async #list(): Promise<readonly Removed[]> {
    const names = (await listIfThere(this.#options.disk, this.#folder)) ?? []
    return names
      .map(name => {
        const [takenMs = Number.NaN, count = 0] = name.split('-', 2).map(Number)
        return { name, takenMs, count, isSegment: SEGMENT_NAME.test(name) }
      })
      .filter(({ takenMs }) => !Number.isNaN(takenMs))
      .sort((one, other) => one.takenMs - other.takenMs || one.count - other.count)
  }

  #afterOthers(work: () => Promise<void>): Promise<void> {
    const done = this.#sweeping.then(() => (this.#stopped ? undefined : work()))
    this.#sweeping = done.catch(() => undefined)
    return done
  }

  /** Sweeps soon, once for all requests that come before the sweep starts. */
  #sweepSoon(): void {
    if (this.#sweepAsked || this.#stopped) return
    this.#sweepAsked = true
    this.#afterOthers(() => {
      this.#sweepAsked = false
      return this.#sweep()
    }).catch(this.#options.onProblem)
  }

  #sweepLater(): void {
    const { clock, keepMs, onProblem } = this.#options
    this.#timer = clock.after(Math.min(SWEEP_INTERVAL_MS, keepMs), () => {
      const next = (): void => {
        if (!this.#stopped) this.#sweepLater()
      }
      this.sweep().then(next, (error: Error) => {
        onProblem(error)
        next()
      })
    })
  }

  async #remove(path: string): Promise<void> {
    const { disk, onRemoved } = this.#options
    try {
      await disk.removeFile(path)
    } catch (error) {
      // Linux reports EISDIR, POSIX specifies EPERM.
      if (errnoOf(error) !== 'EISDIR' && errnoOf(error) !== 'EPERM') throw error
      for (const name of await disk.list(path)) await disk.removeFile(`${path}/${name}`)
      await disk.removeFolder(path)
    }
    onRemoved?.()
  }
}
