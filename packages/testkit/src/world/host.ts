/** The properties of one simulated machine. They outlast its processes, and a test may change them at any time. */
import type { PowerCut } from './power-cut.ts'

export class Host {
  readonly name: string
  /** The mean time for which an event occupies a process. */
  eventUs = 60
  /** The mean time of a flush, or of a write that includes one. */
  flushUs = 500
  freeBytes: number = 64 * 2 ** 30
  /** If set, the files in this folder are subtracted from `freeBytes`. A removed file counts until it is closed. */
  countedFolder: string | undefined
  /** How far the wall clock is ahead. The monotonic clock is not affected. */
  skewMs = 0
  /** Follows the host's writes while a power cut is prepared. */
  powerCut: PowerCut | undefined

  constructor(name: string) {
    this.name = name
  }
}
