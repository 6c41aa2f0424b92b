/**
 * The trash folder. Removed files and folders are moved here and deleted after a delay, so that a mistake can be undone
 * by hand. Nothing else in this package deletes data.
 *
 * The number of trashed segments is limited, and a full disk empties the trash: data that retention has removed must
 * not fill the disk.
 */
import type { Clock, Timer } from '../disk/clock.ts'
import { type Disk, errnoOf, listIfExists } from '../disk/disk.ts'

export const TRASH_FOLDER = 'trash'
/** Earlier versions kept trimmed segments in this folder, to write new ones over them. */
export const SPARE_FOLDER = 'spare'
const SWEEP_INTERVAL_MS = 60_000
/** Name of a trashed segment: `<ms>-<count>-<group>-<segment>.log`. */
const SEGMENT_NAME = /^\d+-\d+-\d+-[0-9a-f]{16}-[0-9a-f]{8}\.log$/

export interface TrashOptions {
  readonly disk: Disk
  readonly clock: Clock
  /** Folder of the log store or snapshot store that contains the trash. */
  readonly storeFolder: string
  readonly keepMs: number
  /** Maximum number of segments in the trash; the oldest beyond that are deleted early. */
  readonly segmentsMax: number
  readonly onProblem: (error: Error) => void
  /** Called when a path has ceased to exist, to close its files: an open file keeps its space after its deletion. */
  readonly onTaken?: (path: string) => Promise<void>
  /** Called when an item is deleted from the trash. */
  readonly onRemoved?: () => void
}

/** A trashed file or folder, parsed from its name. */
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
  /** Number of segments in the trash. The first sweep counts those left by an earlier process. */
  #segments = 0
  /** Serializes deletions from the trash. */
  #sweeping: Promise<void> = Promise.resolve()
  #sweepRequested = false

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

  /**
   * Moves a file or folder to the trash, labelled with `name`. Does nothing if it does not exist. Deletes it if the file
   * system cannot move it, as overlayfs cannot a folder from a container's image.
   */
  async take(path: string, name: string): Promise<void> {
    const { disk, clock, segmentsMax, onTaken } = this.#options
    const own = `${clock.wallMs()}-${this.#count++}-${name}`
    try {
      await disk.rename(path, `${this.#folder}/${own}`)
    } catch (error) {
      if (errnoOf(error) === 'ENOENT') return
      if (errnoOf(error) === 'EXDEV') return await this.#remove(path)
      throw error
    } finally {
      await onTaken?.(path)
    }
    if (SEGMENT_NAME.test(own) && ++this.#segments > segmentsMax) this.#sweepSoon()
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  /** Deletes trashed items older than `keepMs`, and the oldest segments if there are too many. */
  sweep(): Promise<void> {
    return this.#serialized(() => this.#sweep())
  }

  /** Empties the trash, oldest first, because the disk is full. */
  empty(): Promise<void> {
    return this.#serialized(async () => {
      for (const { name } of await this.#list()) await this.#remove(`${this.#folder}/${name}`)
      this.#segments = 0
    })
  }

  /** The Raft groups whose folders are in the trash. */
  async groups(): Promise<readonly number[]> {
    return (await this.#list()).flatMap(({ name }) => /-group-(\d+)$/.exec(name)?.[1] ?? []).map(Number)
  }

  /** Durably deletes a Raft group's files and folder from the trash. */
  purge(group: number): Promise<void> {
    const isOfGroup = new RegExp(`^\\d+-\\d+-(${group}-|(group|snapshots)-${group}$)`)
    return this.#serialized(async () => {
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

  /** Lists the trash, oldest first. Empty if the folder does not exist yet. */
  async #list(): Promise<readonly Removed[]> {
    const names = (await listIfExists(this.#options.disk, this.#folder)) ?? []
    return names
      .map(name => {
        const [takenMs = Number.NaN, count = 0] = name.split('-', 2).map(Number)
        return { name, takenMs, count, isSegment: SEGMENT_NAME.test(name) }
      })
      .filter(({ takenMs }) => !Number.isNaN(takenMs))
      .sort((one, other) => one.takenMs - other.takenMs || one.count - other.count)
  }

  #serialized(work: () => Promise<void>): Promise<void> {
    const done = this.#sweeping.then(() => (this.#stopped ? undefined : work()))
    this.#sweeping = done.catch(() => undefined)
    return done
  }

  /** Schedules one sweep of the trash, coalescing requests until it starts. */
  #sweepSoon(): void {
    if (this.#sweepRequested || this.#stopped) return
    this.#sweepRequested = true
    this.#serialized(() => {
      this.#sweepRequested = false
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
      // Unlinking a folder fails with EISDIR on Linux, and with EPERM according to POSIX.
      if (errnoOf(error) !== 'EISDIR' && errnoOf(error) !== 'EPERM') throw error
      for (const name of await disk.list(path)) await disk.removeFile(`${path}/${name}`)
      await disk.removeFolder(path)
    }
    onRemoved?.()
  }
}
