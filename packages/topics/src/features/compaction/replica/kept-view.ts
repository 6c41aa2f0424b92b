/**
 * Reads the kept files of one replica. A replica that has not built the newest fold serves its older files and its
 * longer log. A read restarts if a fold replaces the files meanwhile. A client's read that meets damage is answered
 * from another replica's copy of the file.
 */

import type { GroupLog, SegmentExtent } from '@millrace/log-store'
import { type Frame, firstWhere, MillraceError } from '@millrace/record'
import type { CoreMachine } from '../../../partition/core-machine.ts'
import type { KeptRecords } from '../../../partition/kept-records.ts'
import type { KeptKeys } from '../../keys/kept-keys.ts'
import type { KeyTable } from '../../keys/key-table.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { DamagedRange, FileReader } from '../files/file-reader.ts'
import type { KeptStore } from '../files/kept-store.ts'
import { fileName, type KeptFile, keptBytes, type Manifest, NO_FILES, neededLogEnd } from '../files/manifest.ts'
import type { FoldRule } from '../fold-state.ts'
import { type PeerFiles, readFromPeers } from './peer-files.ts'

export interface KeptPartition {
  readonly topic: string
  readonly partition: number
  readonly machine: Pick<CoreMachine, 'logStartOffset' | 'nextOffset' | 'isStateMissing'> & { readonly fold: FoldRule }
  readonly log: GroupLog
}

export class KeptView implements KeptRecords, KeptKeys {
  trimOffset = 0
  trimOffsetMax: number = Number.POSITIVE_INFINITY
  /** The newest manifest that is fully installed: the kept files that it replaced are deleted. */
  settled: Manifest = NO_FILES
  /** The kept files that wait for a repair. */
  readonly damaged: WeakSet<KeptFile> = new WeakSet()
  /** The other replicas' copies of the kept files. Set by the replica's compactor. */
  peers: PeerFiles | undefined
  readonly #store: KeptStore
  readonly #partition: KeptPartition
  readonly #readers = new WeakMap<KeptFile, FileReader>()
  /** Cached count of the first kept file's records at or above the log start. */
  #remainder: { readonly file: KeptFile; readonly from: number; readonly records: number } | undefined

  constructor(store: KeptStore, partition: KeptPartition) {
    this.#store = store
    this.#partition = partition
  }

  get manifest(): Manifest {
    return this.#store.manifest(this.#partition.log.group)
  }

  /** Whether the partition has ever begun a fold. */
  get isActive(): boolean {
    return this.#partition.machine.fold.end > 0 || this.manifest.end > 0
  }

  /**
   * Retention has removed the records below this offset. While the log is replayed, the kept files may have a higher
   * start than the state machine.
   */
  get removedBelow(): number {
    const { logStartOffset, fold, isStateMissing } = this.#partition.machine
    // Ignore the log start of a state machine that has lost its state: it reports the log's base, which would exclude
    // the kept files.
    return Math.max(isStateMissing ? 0 : logStartOffset, fold.start, this.manifest.start)
  }

  /** Every offset below this one is covered by a kept file or was removed by retention. */
  get coveredBelow(): number {
    return Math.max(this.manifest.end, this.removedBelow)
  }

  get startOffset(): number | undefined {
    return this.isActive ? Math.min(this.removedBelow, this.#partition.machine.nextOffset) : undefined
  }

  /**
   * Reads below this offset use the kept files, even if the log still has the records. The log could return values
   * whose tombstones other replicas have removed.
   */
  get endOffset(): number {
    const { machine, log } = this.#partition
    const { tombstonesBelow, erasuresBelow } = machine.fold
    return this.isActive ? Math.max(this.manifest.end, log.base.nextOffset, tombstonesBelow, erasuresBelow) : 0
  }

  get successorsBelow(): number {
    return Math.max(this.endOffset, neededLogEnd(this.manifest))
  }

  get bytes(): number {
    return keptBytes(this.manifest)
  }

  /** Number of records in the kept files. An overestimate while {@link isCountStale}. */
  get records(): number {
    const remainder = this.#remainder
    return this.manifest.files.reduce((sum, file) => sum + (file === remainder?.file ? remainder : file).records, 0)
  }

  get isCountStale(): boolean {
    const [file] = this.manifest.files
    const from = this.removedBelow
    return file !== undefined && file.first < from && (this.#remainder?.file !== file || this.#remainder.from !== from)
  }

  get memoryBytes(): number {
    return this.manifest.files.reduce((sum, file) => sum + (this.#readers.get(file)?.memoryBytes ?? 0), 0)
  }

  get damagedFiles(): readonly KeptFile[] {
    return this.manifest.files.filter(file => this.damaged.has(file))
  }

  /** The ranges of offsets whose files are damaged or lost. */
  get damagedRanges(): readonly Pick<KeptFile, 'first' | 'end'>[] {
    const lost = { first: this.coveredBelow, end: this.#partition.log.base.nextOffset }
    return lost.first < lost.end ? [...this.damagedFiles, lost] : this.damagedFiles
  }

  /**
   * Describes the kept files to retention. A file's whole size is attributed to its first offset range, so that
   * size-based retention removes only whole files.
   */
  extents(): readonly SegmentExtent[] {
    return this.manifest.files.flatMap(({ ages, bytes }) =>
      ages.map(([nextOffset, newestTimestamp], step) => ({
        firstIndex: 0,
        lastIndex: 0,
        nextOffset,
        newestTimestamp,
        bytes: step === 0 ? bytes : 0,
      })),
    )
  }

  read(offset: number, bytesMax: number): Promise<readonly Frame[]> {
    const bytes = Math.min(bytesMax, COMPACTION_LIMITS.readBytes)
    return this.#serve(() => this.#readAnyCopy(this.#fileWith(offset), reader => reader.frames(offset, bytes)))
  }

  offsetAtTime(timeMs: number): Promise<number> {
    return this.#serve(async () => {
      const file = this.manifest.files.find(({ ages }) => ages.at(-1)![1] >= timeMs)
      return file === undefined ? this.endOffset : await this.#readAnyCopy(file, reader => reader.offsetAtTime(timeMs))
    })
  }

  /** The highest offset in [from, below) whose key hash matches, or −1. Throws like {@link read}. */
  newest(key: Uint8Array, from: number, below: number): Promise<number> {
    return this.#serve(async () => {
      for (const file of this.#filesIn(from, below).toReversed()) {
        const offset = (await this.#search(file, key, (table, hash) => table.newest(hash, from, below))) ?? -1
        if (offset >= 0) return offset
      }
      return -1
    })
  }

  /** The first `max` offsets in [from, below) whose key hash matches. Throws like {@link read}. */
  oldest(key: Uint8Array, from: number, below: number, max: number): Promise<readonly number[]> {
    return this.#serve(async () => {
      const found: number[] = []
      for (const file of this.#filesIn(from, below)) {
        const left = max - found.length
        if (left === 0) break
        found.push(...((await this.#search(file, key, (table, hash) => table.oldest(hash, from, below, left))) ?? []))
      }
      return found
    })
  }

  /**
   * Whether the file may contain the key, even in the part that retention has removed.
   * @throws DamagedRange
   */
  async mayHave(file: KeptFile, key: Uint8Array): Promise<boolean> {
    return (
      ((await this.#reader(file).search(key, (table, hash) => table.newest(hash, file.first, file.end))) ?? -1) >= 0
    )
  }

  /** Recounts the retained records of the first kept file, which must end after the log start. */
  async recount(): Promise<void> {
    const [file, from] = [this.manifest.files[0]!, this.removedBelow]
    try {
      this.#remainder = { file, from, records: await this.#reader(file).countFrom(from) }
    } catch (error) {
      throw this.readError(error)
    }
  }

  /** Retries `read` until the list of kept files has not changed during it. */
  async consistently<T>(read: () => Promise<T>): Promise<T> {
    for (;;) {
      const { manifest } = this
      try {
        const result = await read()
        if (manifest === this.manifest) return result
      } catch (error) {
        if (manifest === this.manifest) throw error
      }
    }
  }

  /**
   * Reads frames even while the kept files are too outdated to serve readers.
   * @throws DamagedRange
   */
  async frames(offset: number, bytesMax: number): Promise<readonly Frame[]> {
    return await this.#reader(this.#fileWith(offset)).frames(offset, bytesMax)
  }

  /** @throws MillraceError REPLICA_BEHIND unless the files and the log together hold the applied records */
  assertComplete(): void {
    if (this.coveredBelow < this.endOffset) throw this.#behind(`lacks its kept files below offset ${this.endOffset}`)
    if (Math.max(this.manifest.latestBelow, this.removedBelow) < this.#partition.machine.fold.tombstonesBelow)
      throw this.#behind('has not finished its compaction')
    if (neededLogEnd(this.manifest) > this.#partition.machine.nextOffset) throw this.#behind('is behind its kept files')
  }

  /** Notes damage, and converts an error of a read for clients. */
  readError(cause: unknown): MillraceError {
    if (cause instanceof MillraceError) return cause
    if (!(cause instanceof DamagedRange)) return this.#behind(`cannot read a kept file (${String(cause)})`)
    const { topic, partition } = this.#partition
    const { file, first, end } = cause
    this.damaged.add(file)
    const message = `${topic}/${partition}: the kept file ${fileName(file)} is damaged, and the node is asking other replicas for it; the offsets from ${first} to before ${end} are affected`
    const details = { topic, partition, firstOffset: first, nextOffset: end }
    return new MillraceError('RANGE_DAMAGED', message, { cause, details })
  }

  async #serve<T>(read: () => Promise<T>): Promise<T> {
    try {
      return await this.consistently(() => {
        this.assertComplete()
        return read()
      })
    } catch (error) {
      throw this.readError(error)
    }
  }

  #search<T>(
    file: KeptFile,
    key: Uint8Array,
    search: (table: KeyTable, hash: number) => Promise<T>,
  ): Promise<T | undefined> {
    return this.#readAnyCopy(file, reader => reader.search(key, search))
  }

  /** @throws DamagedRange if neither the local file nor a peer's copy can be read */
  async #readAnyCopy<T>(file: KeptFile, read: (reader: FileReader) => Promise<T>): Promise<T> {
    try {
      return await read(this.#reader(file))
    } catch (error) {
      // A fold may have deleted the file meanwhile, which is no damage.
      if (!(error instanceof DamagedRange) || this.peers === undefined || !this.manifest.files.includes(file))
        throw error
      this.damaged.add(file)
      return await readFromPeers(this.peers, this.#partition.log.group, error, read)
    }
  }

  #fileWith(offset: number): KeptFile {
    const { files } = this.manifest
    const file = files[firstWhere(0, files.length, at => files[at]!.end > offset)]
    if (file === undefined || offset < file.first) throw this.#behind(`has no kept file with offset ${offset}`)
    return file
  }

  #filesIn(from: number, below: number): readonly KeptFile[] {
    return this.manifest.files.filter(({ first, end }) => end > from && first < below)
  }

  #reader(file: KeptFile): FileReader {
    const reader = this.#readers.get(file) ?? new FileReader(this.#store, this.#partition.log.group, file)
    this.#readers.set(file, reader)
    return reader
  }

  #behind(reason: string): MillraceError {
    const { topic, partition } = this.#partition
    const message = `this replica of ${topic}/${partition} ${reason}; read from another one, or try again`
    return new MillraceError('REPLICA_BEHIND', message)
  }
}
