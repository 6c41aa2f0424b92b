/** Compares what the replicas of a compacted partition store and serve with its committed history. An empty value is a tombstone. */

import { FrameRecords } from '@millrace/record'
import { invariant } from '../../simulation/invariants/violation.ts'
import { FAULTY_DISK_NODE } from '../cluster/faults.ts'
import { type StoredRecord, textOf } from '../cluster/frames.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { SimPartition } from '../cluster/sim-partition.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'

const WATCH_MS = 20

export class CompactionChecks {
  readonly #cluster: SimCluster
  readonly #partition: SimPartition
  /** When a replica first had files up to each end. */
  readonly #foldedAtMs = new Map<number, number>()
  /** The committed records of each key, in offset order. */
  readonly #histories = new Map<string, StoredRecord[]>()
  /** For each key, the offset below which a resolved call has erased its records. */
  readonly #confirmedBelow = new Map<string | undefined, number>()
  #tombstonesBelow = 0
  #erasuresBelow = 0

  constructor(cluster: SimCluster, partition: SimPartition) {
    this.#cluster = cluster
    this.#partition = partition
    cluster.world.repeat(WATCH_MS, () => this.#watch())
    cluster.onCommitted.push(({ records }) => {
      for (const record of records)
        if (record.key !== undefined) this.#histories.set(record.key, [...this.#history(record.key), record])
    })
  }

  /** Reads a whole replica. @returns the offsets of its records. @throws MillraceError */
  async scan({ replica }: SimReplica): Promise<readonly number[]> {
    const { records } = this.#partition
    const { logStartOffset, highWatermark } = replica.core
    const { manifest } = replica.core.kept
    const served: StoredRecord[] = []
    for (let offset = logStartOffset; offset < highWatermark; ) {
      for (const frame of (await replica.core.read(offset, this.#cluster.world.random.pick([1, 2_000]))).frames) {
        const stored = new FrameRecords(frame)
        for (; offset < Math.min(stored.end, highWatermark); offset++)
          if (this.#checkOffset(stored, records[offset]!)) served.push(records[offset]!)
      }
    }
    if (manifest === replica.core.kept.manifest) {
      const [found, expected] = [valuesOf(served), valuesOf(records.slice(logStartOffset, highWatermark))]
      invariant(found === expected, 'a replica shows the newest value of each key', () => `${found} for ${expected}`)
    }
    return served.map(({ offset }) => offset)
  }

  /** @returns the offset of the key's newest record, or −1. @throws MillraceError */
  async latest({ replica }: SimReplica, key: string): Promise<number> {
    const { records } = this.#partition
    const known = this.#history(key).findLast(record => record.offset < replica.core.highWatermark)
    const { offset = -1 } = (await replica.keys.latest(Buffer.from(key))) ?? {}
    const isRight =
      offset < 0
        ? known === undefined || this.#mayBeForgotten(known)
        : records[offset]!.key === key &&
          (offset >= (known?.offset ?? 0) || (records[offset]!.isErasure && this.#mayBeForgotten(known!)))
    invariant(isRight, 'a look-up finds the newest record', () => `${key}: ${offset} for ${known?.offset}`)
    return offset
  }

  /** @throws MillraceError */
  async readKey({ replica }: SimReplica, key: string): Promise<void> {
    const { logStartOffset: from, highWatermark } = replica.core
    const { records, nextOffset } = await replica.keys.read(Buffer.from(key), from, 10_000)
    const found = new Set(records.map(({ offset }) => offset))
    for (const record of this.#partition.records.slice(from, nextOffset)) {
      const isRight = found.has(record.offset)
        ? record.key === key && !this.#isErased(record, highWatermark)
        : record.key !== key || this.mayBeWithheld(record)
      invariant(isRight, 'a read of a key has its remaining records', () => `${key} at ${record.offset}`)
    }
  }

  /** Reads all that a replica without a pending purge stores, also below its log start. */
  async purged({ replica, log, process, awaitsSnapshot }: SimReplica): Promise<void> {
    const {
      erasures,
      core: { kept, highWatermark, machine },
    } = replica
    const { records } = this.#partition
    if (erasures.pending !== undefined || awaitsSnapshot || process.id === FAULTY_DISK_NODE) return
    const { manifest } = kept
    const { purgedBelow } = machine.erasures.purge
    const isPurged = (offset: number): boolean =>
      offset < purgedBelow || this.#isErased(records[offset]!, highWatermark)
    const left = records.slice(log.base.nextOffset, highWatermark).map(({ offset }) => offset)
    for (let offset = manifest.files[0]?.first ?? manifest.end; offset < manifest.end; ) {
      const frames = await kept.frames(offset, 2_000).catch((error: unknown) => Promise.reject(kept.readError(error)))
      for (const stored of frames.map(frame => new FrameRecords(frame))) {
        for (let i = 0; i < stored.count; i++) left.push(stored.offset(i))
        offset = stored.end
      }
    }
    invariant(!left.some(isPurged), 'a finished purge leaves no erased record', () => left.filter(isPurged).join())
  }

  /** Must be called when a record is committed whose condition was `after`. */
  checkCondition({ key, offset }: StoredRecord, after: number): void {
    const between = this.#history(key).findLast(record => record.offset > after && record.offset < offset)
    invariant(between === undefined || this.#mayBeForgotten(between), 'a condition holds', () => `${key} at ${offset}`)
  }

  /** @param offsets of a replica that has finished the newest fold */
  checkCompacted(offsets: readonly number[]): void {
    const left = offsets.filter(offset => this.#isRemovable(this.#partition.records[offset]!))
    invariant(left.length === 0, 'replicas with the same rule have the same records', () => `${left.join()} are left`)
  }

  /** Must be called when an erasure resolves that began while `below` was the next offset. */
  confirmErasure(key: string, below: number): void {
    this.#confirmedBelow.set(key, Math.max(below, this.#confirmedBelow.get(key) ?? 0))
  }

  isConfirmedErased({ key, offset }: StoredRecord): boolean {
    return offset < (this.#confirmedBelow.get(key) ?? 0)
  }

  /** Whether a fold may have removed the record, or a committed tombstone has erased it. */
  mayBeWithheld(record: StoredRecord): boolean {
    return this.#isRemovable(record) || this.#isErased(record, Number.POSITIVE_INFINITY)
  }

  /** @returns whether the frame has the record */
  #checkOffset(stored: FrameRecords, expected: StoredRecord): boolean {
    const i = stored.indexOf(expected.offset)
    const describe = (): string => JSON.stringify(expected)
    if (i < 0) {
      const name = expected.isOfStream
        ? 'only an erasure removes records of a stream'
        : 'only obsolete records are removed'
      invariant(this.#isRemovable(expected), name, describe)
      return false
    }
    const { key, value } = stored.set.record(i)
    const isSame =
      (key === null ? undefined : textOf(key)) === expected.key &&
      (value === null ? '' : textOf(value)) === expected.value
    invariant(isSame && stored.timestamp(i) === expected.timestamp, 'a record keeps its offset and its time', describe)
    return true
  }

  #history(key: string | undefined): readonly StoredRecord[] {
    return (key === undefined ? undefined : this.#histories.get(key)) ?? []
  }

  #isRemovable(record: StoredRecord): boolean {
    const { key, offset, isErasure, isOfStream } = record
    const { latestBelow, end } = this.#partition.state.fold
    const isReplaced =
      !isErasure &&
      !isOfStream &&
      this.#history(key).some(
        later => later.offset > offset && later.offset < latestBelow && !later.isOfStream && !later.isErasure,
      )
    return isReplaced || this.#mayBeForgotten(record) || this.#isErased(record, end)
  }

  /** @param below only tombstones below this offset count */
  #isErased({ key, offset }: StoredRecord, below: number): boolean {
    return this.#history(key).some(later => later.isErasure && later.offset > offset && later.offset < below)
  }

  /** Whether the record may be gone without a successor. */
  #mayBeForgotten(record: StoredRecord): boolean {
    const { key, offset, isErasure } = record
    const { state } = this.#partition
    const { tombstonesBelow, erasuresBelow } = state.fold
    if (offset < state.logStartOffset || this.#isErased(record, erasuresBelow)) return true
    if (isErasure) return offset < erasuresBelow
    if (record.isOfStream) return false
    return this.#history(key).some(
      later =>
        later.offset >= offset &&
        later.offset < tombstonesBelow &&
        later.value === '' &&
        !later.isErasure &&
        !later.isOfStream,
    )
  }

  #checkRemovedErasures(): void {
    const { records, state } = this.#partition
    const { consumers, fold } = state
    for (const record of records.slice(this.#erasuresBelow, fold.erasuresBelow)) {
      if (!record.isErasure || this.#isErased(record, Number.POSITIVE_INFINITY)) continue
      const isHandled = consumers.ids().every(id => consumers.get(id)!.isSettled(record.offset))
      invariant(isHandled, 'an erasing tombstone waits for the groups', () => `${record.key} at ${record.offset}`)
    }
    this.#erasuresBelow = fold.erasuresBelow
  }

  #watch(): void {
    const { world, settings } = this.#cluster
    const { replicas, state } = this.#partition
    for (const [node, on] of replicas) {
      const { replica, log } = on
      const { end } = replica.core.kept.manifest
      const start = log.base.nextOffset
      if (!this.#foldedAtMs.has(end)) {
        this.#foldedAtMs.set(end, world.nowMs - WATCH_MS)
        if (end > 0) world.count('folds')
      }
      if (start <= state.logStartOffset) continue
      invariant(
        start <= end || node === FAULTY_DISK_NODE,
        'a replica always has a complete copy',
        () => `node ${node}: files to ${end}, log from ${start}`,
      )
      invariant(
        on.awaitsSnapshot || on.hasStoredFold,
        'a fold is durable before it trims the log',
        () => `node ${node}`,
      )
    }
    this.#checkRemovedErasures()
    const { tombstonesBelow } = state.fold
    if (tombstonesBelow === this.#tombstonesBelow) return
    this.#tombstonesBelow = tombstonesBelow
    const beforeMs = world.nowMs - settings.compaction!.tombstoneRetentionMs
    const hasAged = [...this.#foldedAtMs].some(([end, atMs]) => end >= tombstonesBelow && atMs <= beforeMs)
    invariant(hasAged, 'a tombstone outlives the older records of its key', () => `below ${tombstonesBelow}`)
  }
}

function valuesOf(records: readonly StoredRecord[]): string {
  const newest = new Map(
    records.filter(({ isOfStream }) => !isOfStream).map(({ key, value, offset }) => [key ?? offset, value]),
  )
  return [...newest.values()].filter(Boolean).sort().join()
}
