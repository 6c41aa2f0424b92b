/**
 * The disk of one node: a `FaultDisk` with simulated delays. Syncs take time; other operations complete at once, as in
 * a page cache. The disk can be slow, stall, be full, and fail a sync. It outlives the processes of the node.
 */
import { continuesInNextSector, FaultDisk } from '@millrace/log-store/testing'
import type { DiskPlan } from './base/plan.ts'
import type { RandomStream } from './base/random-stream.ts'
import type { SimProcess } from './sim-process.ts'
import type { World } from './world.ts'

/** How a process ends, from the view of its disk. */
export type Ending =
  /** The kernel keeps running: the next process sees everything that was written, synced or not. */
  | 'killed'
  /** Each write that was not synced may be lost. */
  | 'powerLost'
  /** The same for each sector, so that writes may be torn. */
  | 'powerLostTearing'

/** Least size of a segment header: one without configurations. */
const SEGMENT_HEADER_BYTES = 512

export class NodeDisk {
  /** Factor for the duration of every sync. */
  slowness = 1
  /** Whether a bit has flipped since a store was last opened. */
  hasFlip = false
  /** Whether the files were put back from a snapshot, and no operator has accepted them yet. */
  isOlder = false
  /** The disk is full until this time. */
  fullUntilUs = 0
  readonly #world: World
  readonly #random: RandomStream
  readonly #plan: DiskPlan
  #files: FaultDisk
  #stalledUntilUs = 0
  /** Operations to complete after the stall. */
  #stalled: (() => void)[] = []
  #failsNextSync = false

  constructor(world: World) {
    this.#world = world
    this.#random = world.random.disk
    this.#plan = world.plan.disk
    this.#files = new FaultDisk(() => this.#random.fraction())
  }

  /** The files as the current process sees them. */
  get files(): FaultDisk {
    return this.#files
  }

  /** Gives a process access to the disk. */
  attach(process: SimProcess): FaultDisk {
    this.#files.faults.delay = operation => this.#delay(process, operation)
    this.#files.faults.failing = operation => this.#failure(operation)
    return this.#files
  }

  /** The process that used the disk has ended. */
  detach(ending: Ending): void {
    this.#stalled = []
    this.#failsNextSync = false
    this.#files.faults.tears = ending === 'powerLostTearing'
    this.#files = ending === 'killed' ? this.#files.kill() : this.#files.losePower()
  }

  /** @returns a function that puts the files back as they are now. No process may use the disk then */
  snapshot(): () => void {
    const { hasFlip } = this
    const files = this.#files.clone()
    return () => {
      this.#files = files
      this.hasFlip = hasFlip
      this.isOlder = true
    }
  }

  /** No operation completes before `untilUs`. */
  stall(untilUs: number): void {
    this.#stalledUntilUs = Math.max(this.#stalledUntilUs, untilUs)
    this.#world.queue.at(untilUs, () => this.#releaseStalled())
  }

  failNextSync(): void {
    this.#failsNextSync = true
  }

  /** Ends every fault. */
  heal(): void {
    this.slowness = 1
    this.fullUntilUs = 0
    this.#stalledUntilUs = 0
    this.#failsNextSync = false
    this.#releaseStalled()
  }

  /** Flips a bit in a file that has a second copy or can be rebuilt. Happens at most once until a store is opened. */
  flipInCopy(random: RandomStream): boolean {
    if (this.hasFlip) return false
    this.hasFlip = this.#flip(random, path => /(\/votes|\/mark-[ab]|\.index)$/.test(path))
    return this.hasFlip
  }

  /** Flips a bit in a log. */
  flipInFolder(folder: string, random: RandomStream): boolean {
    return this.#flip(random, path => path.startsWith(`${folder}/`) && /(\.log|\/base)$/.test(path))
  }

  /** Flips a bit after the header of a sealed segment, which is one that another segment follows. */
  flipInSealed(folder: string, random: RandomStream): boolean {
    const sealed = this.#segments(folder).slice(0, -1)
    if (sealed.length === 0) return false
    const bytes = this.#files.contentOf(random.pick(sealed))
    const at = SEGMENT_HEADER_BYTES + random.int(bytes.length - SEGMENT_HEADER_BYTES)
    bytes[at] = (bytes[at] ?? 0) ^ (1 << random.int(8))
    return true
  }

  /** Removes some of the sealed segments. */
  removeSealed(folder: string, random: RandomStream): boolean {
    const gone = this.#segments(folder)
      .slice(0, -1)
      .filter(() => random.chance(0.5))
    for (const path of gone) this.#files.replace(path, null)
    return gone.length > 0
  }

  /** Truncates the newest segment of a folder at a random place. */
  cutNewestSegment(folder: string, random: RandomStream): boolean {
    const path = this.#segments(folder).at(-1)
    if (path === undefined) return false
    const bytes = this.#files.contentOf(path)
    // The zeros after the last round are preallocated space: losing them would be no damage.
    const end = bytes.findLastIndex(byte => byte !== 0) + 1
    this.#files.replace(path, bytes.slice(0, random.int(end)))
    return true
  }

  /** Changes the last byte of the newest segment of a folder that is not zero, to another one that is not. */
  damageLastWrite(folder: string): boolean {
    const path = this.#segments(folder).at(-1)
    if (path === undefined) return false
    const bytes = this.#files.contentOf(path)
    const at = bytes.findLastIndex(byte => byte !== 0)
    // A payload that ends in a sector of zeroes cannot be told from a torn write.
    if (continuesInNextSector(bytes, at)) return false
    bytes[at] = ((bytes[at] ?? 0) % 255) + 1
    return true
  }

  #flip(random: RandomStream, matches: (path: string) => boolean): boolean {
    const paths = this.#files.files().filter(matches).sort()
    if (paths.length === 0) return false
    const bytes = this.#files.contentOf(random.pick(paths))
    if (bytes.length === 0) return false
    const at = random.int(bytes.length)
    bytes[at] = (bytes[at] ?? 0) ^ (1 << random.int(8))
    return true
  }

  /** Whether everything in the newest segment of a folder would survive a power loss. */
  isNewestSegmentDurable(folder: string): boolean {
    let newest: string | undefined
    for (const path of this.#files.files(`${folder}/`)) {
      if (path.endsWith('.log') && (newest === undefined || sortKeyOf(path) > sortKeyOf(newest))) newest = path
    }
    return newest === undefined || this.#files.isDurable(newest)
  }

  isDurableInJournal(frame: Uint8Array): boolean {
    const hasFrame = (path: string): boolean => Buffer.from(this.#files.contentOf(path)).indexOf(frame) >= 0
    return this.#files.files('log/journal/').some(path => this.#files.isDurable(path) && hasFrame(path))
  }

  /** Segment files of a folder, oldest generation first. */
  #segments(folder: string): string[] {
    return this.#files
      .files(`${folder}/`)
      .filter(path => path.endsWith('.log'))
      .sort((a, b) => (sortKeyOf(a) < sortKeyOf(b) ? -1 : 1))
  }

  #delay(process: SimProcess, operation: string): Promise<void> | undefined {
    const syncs = operation === 'datasync' || operation === 'syncFolder'
    const stalled = this.#stalledUntilUs > this.#world.queue.nowUs
    if (!syncs && !stalled) return undefined
    const { writeLeastUs, writeMostUs } = this.#plan
    const us = syncs ? this.#random.between(writeLeastUs, writeMostUs) * this.slowness : 0
    return new Promise(resolve => {
      const done = (): void => {
        if (this.#stalledUntilUs > this.#world.queue.nowUs) this.#stalled.push(() => process.after(0, done))
        else resolve()
      }
      process.after(us, done)
    })
  }

  #releaseStalled(): void {
    if (this.#stalledUntilUs > this.#world.queue.nowUs) return
    const stalled = this.#stalled
    this.#stalled = []
    for (const run of stalled) run()
  }

  #failure(operation: string): string | undefined {
    const { coverage, queue } = this.#world
    if (operation === 'datasync' && this.#failsNextSync) {
      this.#failsNextSync = false
      coverage.hit('syncError')
      return 'EIO'
    }
    if (this.fullUntilUs <= queue.nowUs || (operation !== 'writev' && operation !== 'freeBytes')) return undefined
    if (operation === 'writev') coverage.hit('diskFull')
    return 'ENOSPC'
  }
}

/** The name of a segment with the generation first, so that newer segments sort after older ones. */
function sortKeyOf(path: string): string {
  const [base = '', generation = ''] = path.slice(path.lastIndexOf('/') + 1, -'.log'.length).split('-')
  return `${generation}-${base}`
}
