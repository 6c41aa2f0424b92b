/**
 * Packs the entries of one series into objects, and uploads them.
 *
 * Invariants: an object with a cut is sent only when all earlier ones are confirmed. A repeated upload has the same bytes.
 */
import { Condition, MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { BackupError } from '../backup/backup-error.ts'
import type { Archive } from './archive.ts'
import { type ArchivedCut, type Entry, encodeEntry } from './entries.ts'
import { ObjectBuffer } from './object-seal.ts'
import { objectName } from './series-list.ts'

const OBJECT_BYTES = 16 * 1_048_576
/** Adding waits at this many uploads, so a slow store slows the fetching, and lets its leases expire. */
const UPLOADS_MAX = 2
const RETRY_MS = 5_000
/** After this time of failed uploads, the calls to the nodes end. A node streams only four Raft groups at a time. */
const OUTAGE_MS = 20_000

export interface WriterOptions {
  readonly archive: Archive
  readonly series: string
  /** The writer fails after this time without an upload. Another archiver may have pruned the series by then. */
  readonly stallMsMax: number
  /** The writer stops when it fires, and fires it when it fails. */
  readonly over: AbortController
  readonly warn: (message: string) => void
}

export class SeriesWriter {
  /** The bytes of all entries. */
  bytes = 0
  /** The number of objects up to the last confirmed cut. */
  confirmed = 0
  /** Whether an entry was added after the last cut. */
  hasChanges = false
  readonly #options: WriterOptions
  readonly #sent = new Condition()
  readonly #spare: ObjectBuffer[] = []
  #open: ObjectBuffer | undefined
  #objects = 0
  #uploads = 0
  #hasUploaded = false
  #isDown = false
  /** Whether the open object ends with a cut, which must be in its name. */
  #isCutting = false
  /** On the wall clock, which also counts the time for which the machine was suspended. */
  #uploadedMs = Date.now()

  constructor(options: WriterOptions) {
    this.#options = options
  }

  /** Resolves when the store is not known to be down. @throws the reason of `over` */
  ready(): Promise<void> {
    return this.#until(() => !this.#isDown)
  }

  /** @throws the reason of `over`; MillraceError THROTTLED instead of waiting for a store that is down */
  async add(entry: Entry): Promise<void> {
    await this.#push(entry)
    this.hasChanges = true
  }

  /** Resolves when the cut can be restored. No entry may be added meanwhile. @throws the reason of `over` */
  async storeCut(cut: ArchivedCut): Promise<void> {
    this.#isCutting = true
    await this.#push({ kind: 'cut', cut })
    await this.#until(() => this.#uploads === 0)
    this.hasChanges = false
    const objects = this.#objects + 1
    await this.#flush(cut.timeMs)
    this.#isCutting = false
    this.#options.over.signal.throwIfAborted()
    this.confirmed = objects
  }

  /** Stores an object, even an empty one, if there was none for this time. That shows that the series is in use. */
  keepAlive(idleMs: number): void {
    if (this.#uploads === 0 && !this.#isCutting && Date.now() - this.#uploadedMs >= idleMs) void this.#flush()
  }

  /** Resolves when no upload runs. They end soon after `over` has fired. */
  async settled(): Promise<void> {
    await this.#sent.until(() => this.#uploads === 0)
  }

  async #until(holds: () => boolean): Promise<void> {
    const { signal } = this.#options.over
    while (!holds() && !signal.aborted) await this.#sent.until(holds, { signal })
    signal.throwIfAborted()
  }

  async #push(entry: Entry): Promise<void> {
    const pieces = encodeEntry(entry)
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0)
    this.#options.over.signal.throwIfAborted()
    // Other copies may fill the next object during the wait.
    while (this.#open === undefined || this.#open.bytes + bytes > this.#open.capacity) {
      if (this.#open !== undefined) void this.#flush()
      const hasRoom = (): boolean => this.#open !== undefined || this.#uploads < UPLOADS_MAX
      await this.#until(() => hasRoom() || (this.#isDown && !this.#isCutting))
      if (hasRoom()) this.#open ??= this.#bufferFor(bytes)
      else if (this.#isDown && !this.#isCutting) throw new MillraceError('THROTTLED', 'the store is down')
    }
    for (const piece of pieces) this.#open.push(piece)
    this.bytes += bytes
  }

  #bufferFor(bytes: number): ObjectBuffer {
    return (bytes <= OBJECT_BYTES && this.#spare.pop()) || new ObjectBuffer(Math.max(bytes, OBJECT_BYTES))
  }

  /** Never rejects. */
  async #flush(cutMs?: number): Promise<void> {
    const { archive, series, over } = this.#options
    const name = objectName(series, this.#objects++, cutMs)
    const buffer = this.#open ?? this.#bufferFor(0)
    this.#open = undefined
    this.#uploads++
    try {
      await this.#upload(name, buffer.seal(name, archive.key))
    } catch (error) {
      over.abort(error)
    }
    this.#uploads--
    if (buffer.capacity === OBJECT_BYTES) this.#spare.push(buffer)
    this.#sent.notify()
  }

  async #upload(name: string, object: Uint8Array): Promise<void> {
    const { archive, over, warn } = this.#options
    const startedMs = Date.now()
    for (let reason = ''; ; await sleep(RETRY_MS, over.signal)) {
      over.signal.throwIfAborted()
      this.#checkStall(reason)
      try {
        await archive.store.put(name, object, over.signal)
        break
      } catch (error) {
        // A refusal may pass once the series has begun, for example while credentials are renewed.
        if (!(error instanceof BackupError) || (error.code === 'STORE_REFUSED' && !this.#hasUploaded)) throw error
        reason = `: ${error.message}`
        warn(`${error.message}; trying again`)
        this.#isDown ||= Date.now() - startedMs >= OUTAGE_MS
        this.#sent.notify()
      }
    }
    this.#checkStall('')
    this.#hasUploaded = true
    this.#isDown = false
    this.#uploadedMs = Date.now()
  }

  #checkStall(reason: string): void {
    const minutes = Math.round((Date.now() - this.#uploadedMs) / 60_000)
    if (Date.now() - this.#uploadedMs > this.#options.stallMsMax)
      throw new BackupError('STORE_UNAVAILABLE', `nothing was stored for ${minutes} minutes${reason}`)
  }
}
