/**
 * Brings the kept files of one replica in line with the replicated fold parameters: folds, fetches, repairs, and
 * applies retention.
 *
 * Invariant: the replica always has a complete copy, which is its files and the log after them. So the log is trimmed
 * only below installed files, and a snapshot replaces the log only after the files that precede it have arrived.
 */

import { type Hole, LogDamaged, type SnapshotInfo } from '@millrace/log-store'
import { FoldSchema } from '@millrace/proto'
import { type Clock, isGivenUp, type NodeEvent, type RateLimit } from '@millrace/raft-node'
import { abortable, invariants, type Semaphore } from '@millrace/record'
import type { SnapshotGuard } from '../../../checkpoints/checkpointed-machine.ts'
import type { StoredState } from '../../../checkpoints/state-store.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { DamagedRange } from '../files/file-reader.ts'
import { chunksOf, type KeptRequest, type KeptStore } from '../files/kept-store.ts'
import { fileName, furthest, KeptDamage, type KeptFile, type Manifest, satisfies, verify } from '../files/manifest.ts'
import { type FoldEngine, type FoldPlan, freeingPart } from '../fold/fold-engine.ts'
import { foldPass } from '../fold/fold-pass.ts'
import { needsKeptFiles } from '../fold-state.ts'
import type { CompactedReplica } from './compacted-replica.ts'
import { type FetchIo, fetchFile, fetchFiles, NotFetched } from './file-fetch.ts'
import { FileSource } from './file-source.ts'

export interface KeptPeers {
  /** Reads kept files from another node. Served by `Compaction.readKept`. */
  readKept(node: number, request: KeptRequest): Promise<Uint8Array>
}

export interface CompactorOptions {
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  readonly store: KeptStore
  readonly peers: KeptPeers
  /** The other nodes that may have a replica. */
  readonly nodes: () => readonly number[]
  readonly newEngine: (plan: FoldPlan) => FoldEngine
  /** Node-wide limits on concurrent folds and on concurrent fetches of kept files. */
  readonly folds: Semaphore
  readonly fetches: Semaphore
  /** The receiver enforces the rate limit, because a delay on the sender could exceed the RPC timeout. */
  readonly fetchRate: RateLimit
  /** False once free disk space is down to the reserve. File transfers stop then. */
  readonly hasSpace: () => boolean
  /** Whether a file of this size may be fetched. Default: always. */
  readonly fitsCopy?: (bytes: number) => boolean
  /** False when the disk's reserve is nearly used up. Folds may use the reserve, because they free space. */
  readonly hasReserve: () => boolean
  readonly trimLog: () => void
  readonly counters: { folds: number; bytesWritten: number }
  readonly log: (event: NodeEvent) => void
}

/**
 * The feature level from which a fold may save a manifest halfway. Its files lack records whose newer versions are only
 * in the log, and an older node would take them for complete.
 */
const INTERMEDIATE_MANIFESTS = FoldSchema.field.purgedBelow
const RETRY_MS = 500
/** On the main thread, a fold alternates between working and pausing for this long. */
const TURN_MS = 5
/** How long a received snapshot waits for its kept files. After that the leader offers it again. */
const SNAPSHOT_WAIT_MS = 5_000
const SNAPSHOT_POLL_MS = 50

export class Compactor implements SnapshotGuard {
  readonly source: FileSource
  /** Why the last compaction task failed; undefined after a success. */
  problem: string | undefined
  readonly #replica: CompactedReplica
  readonly #options: CompactorOptions
  readonly #closing = new AbortController()
  #running: Promise<void> | undefined
  /** The kept files must reach this offset, because a snapshot begins there or the log is damaged below it. */
  #neededEnd = 0
  #position: string | undefined
  #failures = 0
  #retryAtMs = 0
  /** How far the last fold had to compact. A rule that compacts further ends the backoff, since it frees space. */
  #triedLatestBelow = Number.POSITIVE_INFINITY

  constructor(replica: CompactedReplica, options: CompactorOptions) {
    this.#replica = replica
    this.#options = options
    this.source = new FileSource(replica.kept, options.store, replica.group, options.clock)
    replica.kept.peers = { nodes: options.nodes, ask: (node, request) => options.peers.readKept(node, request) }
  }

  /** The fold's progress, for operators. Undefined if the replica has completed the newest fold. */
  get progress(): string | undefined {
    const { kept, machine } = this.#replica
    if (satisfies(kept.manifest, machine.fold)) return undefined
    const awaited =
      this.source.leaseLeftMs > 0 ? 'a backup or a replica that copies its files' : 'other work of the node'
    return `the fold is ${this.#position ?? `waiting for ${awaited}`}`
  }

  /** Starts the next compaction task, if one is due. */
  poll(): void {
    if (this.#running !== undefined) return
    if (this.#replica.machine.fold.latestBelow > this.#triedLatestBelow) {
      this.#triedLatestBelow = Number.POSITIVE_INFINITY
      this.#retryAtMs = 0
    }
    if (this.#options.clock.monotonicMs() < this.#retryAtMs) return
    if (this.#nextTask() === undefined) this.problem = undefined
    else
      this.#running = this.#work().finally(() => {
        this.#running = undefined
      })
  }

  /** Resolves when all writes have ended. */
  async close(): Promise<void> {
    this.#closing.abort(new Error('the replica is closed'))
    await this.#running
  }

  /** Reads a whole kept file and verifies its checksum. */
  async isIntact(file: KeptFile): Promise<boolean> {
    const read = (at: number, length: number): Promise<Uint8Array> =>
      abortable(this.#options.store.read(this.#replica.group, fileName(file), at, length), this.#closing.signal)
    try {
      await verify(file, chunksOf(file, read))
      return true
    } catch (error) {
      if (error instanceof KeptDamage) return false
      throw error
    }
  }

  async #work(): Promise<void> {
    try {
      for (let task = this.#nextTask(); task !== undefined; task = this.#nextTask()) await task()
      this.problem = undefined
      this.#failures = 0
    } catch (error) {
      if (!this.#closing.signal.aborted) this.#failed(error instanceof Error ? error : new Error(String(error)))
    }
  }

  #nextTask(): (() => Promise<void>) | undefined {
    const { kept, machine, handle } = this.#replica
    if (!(kept.isActive || this.#neededEnd > 0) || !this.#replica.usable) return undefined
    const { manifest } = kept
    const neededEnd = Math.max(this.#neededEnd, handle.log.base.nextOffset)
    if (kept.coveredBelow < neededEnd) return () => this.#fetch(neededEnd)
    if (manifest.files.some(({ end }) => end <= kept.removedBelow)) return () => this.#applyRetention()
    if (machine.fold.end > 0 && kept.trimOffset < manifest.end) return () => this.#allowTrim()
    if (kept.settled !== manifest && manifest.end > 0) return () => this.#install(manifest)
    return this.#nextReadingTask()
  }

  /**
   * Picks the next task that reads kept files: repairing one, folding, or recounting their records. Called only if no
   * files need to be fetched or deleted.
   */
  #nextReadingTask(): (() => Promise<void>) | undefined {
    const { kept, machine, handle } = this.#replica
    const isFoldDue = !satisfies(kept.manifest, machine.fold) && handle.status().commit >= machine.restoredIndex
    // While the repair of a kept file keeps failing, try a due fold every other time. The fold can succeed if an
    // operator has trimmed the damaged range away.
    const repairsNow = kept.damagedFiles.length > 0 && !(isFoldDue && this.#failures % 2 === 1)
    if (repairsNow) return () => this.#repair(kept.damagedFiles[0]!)
    if (isFoldDue) return () => this.#fold()
    return kept.isCountStale ? () => abortable(kept.recount(), this.#closing.signal) : undefined
  }

  /**
   * Lets the log be trimmed up to the end of the kept files. The fold state is checkpointed first, because only it
   * tells a snapshot's receiver to fetch kept files.
   */
  async #allowTrim(): Promise<void> {
    const { kept, machine } = this.#replica
    if (kept.trimOffset === 0) await machine.checkpoint()
    kept.trimOffset = kept.manifest.end
    this.#options.trimLog()
  }

  #applyRetention(): Promise<void> {
    const { manifest, removedBelow: start, coveredBelow: end } = this.#replica.kept
    return this.#install({ ...manifest, start, end, files: manifest.files.filter(file => file.end > start) })
  }

  async #fold(): Promise<void> {
    const { kept, group } = this.#replica
    const { folds, store, counters } = this.#options
    try {
      await this.#install(await this.#inSlot(folds, () => this.#pass()))
      counters.folds++
    } catch (error) {
      // Reinstall the current manifest, which deletes the failed fold's output.
      await store.install(group, kept.manifest)
      if (error instanceof DamagedRange) kept.damaged.add(error.file)
      if (error instanceof LogDamaged) await this.#fetchPast(error.hole)
      else throw error
    }
  }

  /**
   * Bypasses log damage by fetching kept files: the other replicas may have trimmed the entries that a log repair would
   * need.
   */
  async #fetchPast({ before, last }: Hole): Promise<void> {
    try {
      await this.#fetch(Math.max(this.#replica.kept.coveredBelow + 1, last.nextOffset))
    } catch (cause) {
      if (!(cause instanceof NotFetched)) throw cause
      const range = `from offset ${before.nextOffset} to before ${last.nextOffset}`
      throw new Error(`the log is damaged ${range}, and ${cause.message}`, { cause })
    }
  }

  async #pass(): Promise<Manifest> {
    const { kept, machine, handle, group, level } = this.#replica
    const { clock, newEngine, hasSpace, hasReserve } = this.#options
    const { signal } = this.#closing
    const { manifest, removedBelow: start, coveredBelow: logFrom } = kept
    const { files: _, ...before } = manifest
    const whole = { ...furthest(machine.fold, before), group, seed: machine.fold.seed, start, logFrom, before }
    // A fold that has failed may have filled the disk, which has its space back now.
    const plan = hasSpace() && this.#failures === 0 ? whole : freeingPart(whole)
    this.#triedLatestBelow = machine.fold.latestBelow
    const engine = newEngine(plan)
    kept.trimOffsetMax = logFrom
    let turnStartMs = clock.monotonicMs()
    try {
      return await foldPass(plan, manifest, engine, {
        mayHave: (file, key) => abortable(kept.mayHave(file, key), signal),
        // Skip installing intermediate results while a peer or backup is reading the old kept files. Waiting for it
        // would block the folds of all other partitions.
        mayInstall: () => this.source.leaseLeftMs <= 0 && level.allows(INTERMEDIATE_MANIFESTS),
        install: intermediate => this.#install(intermediate),
        read: (offset, bytes) =>
          abortable(
            offset < plan.logFrom ? kept.frames(offset, bytes) : this.#replica.framesFrom(offset, bytes),
            signal,
          ),
        isGivenUp: hole => isGivenUp(handle.log, hole, machine.forgottenAt),
        write: ({ file, bytes }) =>
          this.#write(
            file,
            chunksOf(file, (at, length) => bytes.subarray(at, at + length), COMPACTION_LIMITS.stepBytes),
            hasReserve(),
          ),
        onProgress: (phase, offset) => {
          this.#position = `${phase} offset ${offset} of ${plan.end}`
        },
        pause: async () => {
          if (clock.monotonicMs() - turnStartMs < TURN_MS) return
          await this.#sleep(TURN_MS)
          turnStartMs = clock.monotonicMs()
        },
      })
    } finally {
      kept.trimOffsetMax = Number.POSITIVE_INFINITY
      this.#position = undefined
      await engine.close()
    }
  }

  async #repair(file: KeptFile): Promise<void> {
    try {
      await this.#inSlot(this.#options.fetches, () => fetchFile(this.#fetchIo(), file))
      this.#replica.kept.damaged.delete(file)
    } catch (error) {
      if (!(error instanceof NotFetched)) throw error
      // No replica supplied this exact file. Copy all kept files of a peer, which may hold the same records in
      // different files.
      await this.#fetch(0)
    }
    this.#log('warn', `the kept file ${fileName(file)} was damaged, and is repaired`)
  }

  async #fetch(neededEnd: number): Promise<void> {
    const own = this.#replica.kept.manifest
    const wanted = { ...own, end: Math.max(own.end, neededEnd) }
    // Clear the offset up to which an offered snapshot needs kept files, so that a failed download is not retried once
    // that snapshot is obsolete. The next offer sets it again.
    this.#neededEnd = 0
    const manifest = await this.#inSlot(this.#options.fetches, () => fetchFiles(this.#fetchIo(), wanted))
    await this.#install(manifest)
    this.#log('info', `copied the kept files below offset ${manifest.end} from another replica`)
  }

  #fetchIo(): FetchIo {
    const { nodes, peers, store, hasSpace, fitsCopy, fetchRate } = this.#options
    const { group, kept } = this.#replica
    return {
      group,
      prune: wanted => store.install(group, kept.manifest, wanted),
      nodes: nodes(),
      ask: async (node, request) => {
        const waitMs = fetchRate.reserve(request.length)
        if (waitMs > 0) await this.#sleep(waitMs)
        return await abortable(peers.readKept(node, request), this.#closing.signal)
      },
      hasIntact: file => this.isIntact(file),
      write: (file, chunks) => this.#write(file, chunks, hasSpace() && fitsCopy?.(file.bytes) !== false),
    }
  }

  /** @throws Error to refuse the snapshot for now */
  async beforeSnapshot({ nextOffset }: SnapshotInfo, { entries }: StoredState): Promise<void> {
    if (!needsKeptFiles(entries, nextOffset)) return
    for (let waitedMs = 0; this.#replica.kept.coveredBelow < nextOffset; waitedMs += SNAPSHOT_POLL_MS) {
      if (waitedMs >= SNAPSHOT_WAIT_MS) throw new Error('the replica is still copying the kept files that precede it')
      this.#neededEnd = nextOffset
      this.poll()
      await this.#sleep(SNAPSHOT_POLL_MS)
    }
  }

  async #write(file: KeptFile, chunks: AsyncIterable<Uint8Array>, hasSpace: boolean): Promise<void> {
    const { store, counters } = this.#options
    if (!hasSpace) throw new Error('the disk has no space for new kept files')
    await store.write(this.#replica.group, fileName(file), chunks)
    counters.bytesWritten += file.bytes
  }

  async #install(manifest: Manifest): Promise<void> {
    const { clock, store } = this.#options
    await invariants?.pause('kept files are written, and not installed')
    const deadlineMs = clock.monotonicMs() + COMPACTION_LIMITS.leaseMsMax
    while (this.source.leaseLeftMs > 0 && clock.monotonicMs() < deadlineMs) await this.#sleep(this.source.leaseLeftMs)
    await store.install(this.#replica.group, manifest)
    this.#replica.kept.settled = manifest
  }

  async #inSlot<T>(slots: Semaphore, work: () => Promise<T>): Promise<T> {
    const taken = slots.take()
    try {
      await abortable(taken, this.#closing.signal)
      return await work()
    } finally {
      void taken.then(() => slots.release())
    }
  }

  #sleep(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = this.#options.clock.setTimer(ms, resolve)
    return abortable(promise, this.#closing.signal).finally(() => timer.cancel())
  }

  #failed(error: Error): void {
    const waitMs = Math.min(RETRY_MS * 2 ** this.#failures++, COMPACTION_LIMITS.retryMsMax)
    this.#retryAtMs = this.#options.clock.monotonicMs() + waitMs
    if (error.message !== this.problem) this.#log('warn', `compaction has failed, and is retried: ${String(error)}`)
    this.problem = error.message
  }

  #log(level: 'info' | 'warn', message: string): void {
    this.#options.log({ level, group: this.#replica.group, message: `partition ${this.#replica.name}: ${message}` })
  }
}
