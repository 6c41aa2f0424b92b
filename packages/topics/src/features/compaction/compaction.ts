/** Compaction on one node: leaders propose folds, and every replica carries them out. See docs/internals/compaction.md. */

import { FoldSchema } from '@millrace/proto'
import { RateLimit } from '@millrace/raft-node'
import { FrameKind, MillraceError, Semaphore } from '@millrace/record'
import type { KeptBackup } from '../../backup/group-backup.ts'
import type { TopicInfo } from '../../base/topic-config.ts'
import type { SnapshotGuard } from '../../checkpoints/checkpointed-machine.ts'
import { proposeCommand } from '../../partition/propose-command.ts'
import type { ClusterTime } from '../../time/cluster-time.ts'
import type { HashSeed } from '../keys/key-hash.ts'
import type { KeyPeers } from '../keys/key-peers.ts'
import type { KeptRequest } from './files/kept-store.ts'
import { LocalFoldEngine } from './fold/fold-engine.ts'
import { ThreadFoldEngine } from './fold/fold-thread.ts'
import { isPurgeDue, nextFold } from './fold-decision.ts'
import { type FoldRule, foldMessage } from './fold-state.ts'
import type { CompactedReplica } from './replica/compacted-replica.ts'
import { Compactor, type CompactorOptions } from './replica/compactor.ts'
import { TombstoneCheck } from './replica/tombstone-check.ts'
import { Scrubber } from './scrubber.ts'

/** The node-wide dependencies of compaction. */
export interface CompactionResources extends Pick<CompactorOptions, 'store' | 'hasReserve' | 'fitsCopy'> {
  readonly nodeId: number
  /** A module that calls `serveFold`. Without it, folds run in short steps on the node's thread. */
  readonly foldThread?: URL | undefined
  /** The rate of the background check of kept files. Default 0: no check. */
  readonly checkBytesPerSecondMax?: number | undefined
  /** The rate at which the node copies kept files from others. Default: no limit. */
  readonly fetchBytesPerSecondMax?: number | undefined
}

export interface CompactionOptions extends CompactionResources, Pick<CompactorOptions, 'clock' | 'hasSpace' | 'log'> {
  readonly peers: CompactorOptions['peers'] & KeyPeers
  readonly time: ClusterTime
  readonly intervalMs: number
  /**
   * This node's hash seed. If the node proposes a partition's first fold, all replicas use it to index their kept files
   * by key.
   */
  readonly seed: HashSeed
  /** Calls `done` once the local catalogue replica has caught up. */
  readonly whenCatalogueCurrent: (done: () => void) => void
}

/** The other parts of a partition that its compaction uses. */
export interface CompactionParts {
  /** Undefined if the topic was deleted. */
  readonly topic: () => TopicInfo | undefined
  /** The erasing tombstones that a fold must keep, because a consumer group has not read them. */
  readonly unreadTombstones: (nowMs: number) => readonly { readonly offset: number }[]
  /** Whether a purge must wait, because the partition's state still has a copy of an erased record. */
  readonly holdsPurge: () => boolean
  readonly trimLog: () => void
}

interface OpenReplica extends CompactionParts {
  readonly replica: CompactedReplica
  readonly compactor: Compactor
  readonly tombstones: TombstoneCheck
}

/** The kept files of one replica. */
export interface CompactionStatus {
  /** The kept files cover the offsets below this one. */
  readonly endOffset: number
  readonly records: number
  readonly bytes: number
  readonly isFolding: boolean
  readonly progress: string | undefined
  readonly problem: string | undefined
  /** The offsets [first, end) whose kept files wait for a repair. */
  readonly damagedRanges: readonly { readonly first: number; readonly end: number }[]
}

const FETCHES_MAX = 2
/**
 * Minimum rate for copying kept files. At a lower one, the sender's read lease would expire between two chunks, and it
 * might delete the files.
 */
const FETCH_BYTES_PER_SECOND_MIN = 262_144
/** Starting a thread costs more than folding a smaller partition. */
const THREAD_BYTES_MIN = 4 * 1_048_576

export class Compaction {
  readonly counters: CompactorOptions['counters'] = { folds: 0, bytesWritten: 0 }
  readonly #options: CompactionOptions
  readonly #replicas = new Map<number, OpenReplica>()
  readonly #proposing = new WeakSet<OpenReplica>()
  readonly #folds = new Semaphore(1)
  readonly #fetches = new Semaphore(FETCHES_MAX)
  readonly #fetchRate: RateLimit
  readonly #scrubber: Scrubber
  #timer: { cancel(): void } | undefined

  constructor(options: CompactionOptions) {
    this.#options = options
    const { fetchBytesPerSecondMax = Number.POSITIVE_INFINITY } = options
    this.#fetchRate = new RateLimit(options.clock, Math.max(fetchBytesPerSecondMax, FETCH_BYTES_PER_SECOND_MIN))
    this.#scrubber = new Scrubber(options.clock, options.checkBytesPerSecondMax ?? 0, options.log)
  }

  start(): void {
    this.#timer = this.#options.clock.setTimer(this.#options.intervalMs, () => {
      this.start()
      for (const open of this.#replicas.values()) {
        open.compactor.poll()
        this.#scrubber.offer(open.replica, open.compactor)
        const others = comparedPartitions(open)
        if (others.length > 0) open.tombstones.poll(others)
        this.#proposeIfDue(open)
      }
    })
  }

  /** Resolves when all writes have ended. */
  async stop(): Promise<void> {
    this.#timer?.cancel()
    await Promise.all(Array.from(this.#replicas.values(), ({ compactor }) => compactor.close()))
  }

  /** @returns the guard that delays a snapshot until the kept files before it have arrived */
  open(replica: CompactedReplica, parts: CompactionParts): SnapshotGuard {
    const { foldThread } = this.#options
    const compactor = new Compactor(replica, {
      ...this.#options,
      nodes: () => this.#otherNodes(replica, parts.topic()),
      newEngine: plan =>
        foldThread === undefined || replica.logBytes < THREAD_BYTES_MIN
          ? new LocalFoldEngine(plan)
          : new ThreadFoldEngine(foldThread, plan),
      folds: this.#folds,
      fetches: this.#fetches,
      fetchRate: this.#fetchRate,
      trimLog: parts.trimLog,
      counters: this.counters,
    })
    const tombstones = new TombstoneCheck(replica, this.#options)
    this.#replicas.set(replica.group, { ...parts, replica, compactor, tombstones })
    return compactor
  }

  async drop(group: number): Promise<void> {
    await this.#replicas.get(group)?.compactor.close()
    this.#replicas.delete(group)
    await this.#options.store.drop(group)
  }

  /** Serves another replica's request for kept files. */
  async readKept(request: KeptRequest): Promise<Uint8Array> {
    const source = this.#replicas.get(request.group)?.compactor.source
    if (source !== undefined) return await source.answer(request)
    throw new MillraceError('UNKNOWN_PARTITION', `group ${request.group} does not run on this node`)
  }

  backup(group: number): KeptBackup | undefined {
    return this.#replicas.get(group)?.compactor.source.backup()
  }

  /** A replica's compaction status. Undefined unless the replica runs here and has begun a fold. */
  status(group: number): CompactionStatus | undefined {
    const found = this.#replicas.get(group)
    if (found?.replica.kept.isActive !== true) return undefined
    const { manifest, records, bytes, damagedRanges } = found.replica.kept
    const { progress, problem } = found.compactor
    return {
      endOffset: manifest.end,
      records,
      bytes,
      isFolding: progress !== undefined,
      progress,
      problem,
      damagedRanges,
    }
  }

  statuses(): readonly CompactionStatus[] {
    return [...this.#replicas.keys()].flatMap(group => this.status(group) ?? [])
  }

  /**
   * Proposes a fold if one is still due after catching up with the catalogue, where compaction may have been turned
   * off.
   */
  #proposeIfDue(open: OpenReplica): void {
    if (this.#proposing.has(open) || this.#decide(open) === undefined) return
    this.#proposing.add(open)
    this.#options.whenCatalogueCurrent(() => void this.#propose(open))
  }

  async #propose(open: OpenReplica): Promise<void> {
    try {
      const next = this.#decide(open)
      if (next !== undefined)
        await proposeCommand(open.replica, { case: 'fold', value: foldMessage(next.rule) }, next.kind)
    } catch (error) {
      // Raft has refused or lost the entry. The next interval decides again.
      if (!(error instanceof MillraceError)) throw error
    } finally {
      this.#proposing.delete(open)
    }
  }

  #decide(open: OpenReplica): { readonly kind: FrameKind; readonly rule: FoldRule } | undefined {
    const { replica, topic, unreadTombstones, holdsPurge, tombstones } = open
    const { time, seed } = this.#options
    const { erasures } = replica.machine
    const config = replica.leading ? topic()?.config : undefined
    if (config === undefined || !replica.usable) return undefined
    const { machine, kept, handle, highWatermark, level } = replica
    const [first] = kept.manifest.files
    const isFirstFileDamaged =
      first !== undefined && kept.damaged.has(first) && level.allows(FoldSchema.field.purgedBelow)
    const hasErasures = erasures.size > 0 || erasures.purge.waiting !== undefined
    if (config.keep !== 'latest' && !hasErasures && !isFirstFileDamaged) return undefined
    // All replicas remove the records below a fold's start. Propose the replicated log start, because the local one
    // depends on this replica's kept files.
    const logStartOffset = kept.isActive ? Math.max(machine.logStartOffset, machine.fold.start) : replica.logStartOffset
    const rule = machine.fold.end === 0 ? { ...machine.fold, seed } : machine.fold
    const partition = {
      rule,
      manifest: kept.manifest,
      segments: handle.log.segments(),
      logStartOffset,
      highWatermark,
      erasures,
      unreadTombstones,
      clearedBelow: comparedPartitions(open).length > 0 ? tombstones.clearedBelow : Number.POSITIVE_INFINITY,
      isFirstFileDamaged,
    }
    if (isPurgeDue(partition, config, time.wallMs()) && !holdsPurge())
      return { kind: FrameKind.purge, rule: { ...rule, start: logStartOffset } }
    const next = nextFold(partition, config, time.isKnown ? time.wallMs() : undefined)
    return next && { kind: FrameKind.command, rule: next }
  }

  /**
   * The other nodes that may hold the partition. Combines the Raft configuration, which a new replica lacks, with the
   * catalogue, which omits replicas that are leaving.
   */
  #otherNodes(replica: CompactedReplica, topic: TopicInfo | undefined): readonly number[] {
    const desired = topic?.partitions[replica.partition]?.replicas ?? []
    const placed = [...replica.handle.status().configuration.places, ...desired].map(({ node }) => node)
    return [...new Set([replica.leaderNode, ...placed])].filter(node => node !== 0 && node !== this.#options.nodeId)
  }
}

/** The partitions in which a leader looks for the keys of its tombstones. */
function comparedPartitions({ replica, topic }: OpenReplica): readonly number[] {
  const info = replica.leading && replica.usable ? topic() : undefined
  if (info?.config.keep !== 'latest') return []
  return [...info.partitions.keys()].filter(partition => partition !== replica.partition)
}
