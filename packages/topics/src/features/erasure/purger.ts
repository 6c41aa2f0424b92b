/**
 * Finishes the purges of a node. When a replica has folded and trimmed its log, this class deletes the other copies of its records:
 * in the trash, the journal, old snapshots and the freed pages of the state store.
 *
 * Progress is not stored, so a node repeats these steps after each start.
 */

import type { LogStore, SnapshotStores } from '@millrace/log-store'
import type { PurgeRow } from '@millrace/proto'
import type { Clock, NodeEvent } from '@millrace/raft-node'
import type { StateStore } from '../../checkpoints/state-store.ts'
import type { CoreMachine } from '../../partition/core-machine.ts'
import type { CoreReplica } from '../../partition/core-replica.ts'
import type { CompactionStatus } from '../compaction/compaction.ts'
import type { KeptView } from '../compaction/replica/kept-view.ts'
import type { LettersInTransit } from '../groups/state/letters-in-transit.ts'
import type { PendingPurge } from './erasure-host.ts'
import type { ErasureState } from './erasure-state.ts'

/** What a purge needs of a replica. */
export interface PurgedReplica extends Pick<CoreReplica, 'group' | 'name' | 'handle' | 'usable' | 'readRefusal'> {
  readonly machine: Pick<CoreMachine, 'snapshots' | 'checkpoint'> & {
    readonly erasures: ErasureState
    readonly results: { readonly letters: Pick<LettersInTransit, 'targetOfErased'> }
  }
  readonly kept: Pick<KeptView, 'settled'>
}

export interface PurgedStores {
  readonly logStore: Pick<LogStore, 'purge' | 'trashedGroups'>
  readonly stateStore: Pick<StateStore, 'purge' | 'unpurgedGroups'>
  readonly snapshots: Pick<SnapshotStores, 'purge'>
}

export interface PurgerOptions<P> extends PurgedStores {
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  readonly replicas: () => readonly P[]
  /** The groups that have a log on this node, whether or not their replicas run. */
  readonly groups: () => Iterable<number>
  readonly foldStatus: (replica: PurgedReplica) => CompactionStatus | undefined
  readonly trimLog: (partition: P) => void
  readonly log: (event: NodeEvent) => void
}

const INTERVAL_MS = 1_000
const RETRY_MS = 10_000
/** Minimum interval between state store purges for dropped replicas. */
const DROP_PURGE_MS = 300_000

export class Purger<P extends { readonly core: PurgedReplica }> {
  readonly #options: PurgerOptions<P>
  #isStopped = false
  #nextDropPurgeMs = Number.NEGATIVE_INFINITY
  /** The entry of the last purge that each replica has finished. */
  readonly #finished = new WeakMap<PurgedReplica, bigint>()
  readonly #failures = new WeakMap<PurgedReplica, { readonly message: string; readonly retryAtMs: number }>()
  #timer: { cancel(): void } | undefined

  constructor(options: PurgerOptions<P>) {
    this.#options = options
  }

  start(): void {
    this.#schedule(0)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /** The groups of which this node may have bytes, including those of dropped replicas. */
  async storedGroups(): Promise<ReadonlySet<number>> {
    const { groups, stateStore, logStore } = this.#options
    return new Set([
      ...groups(),
      ...(stateStore.unpurgedGroups?.() ?? []),
      ...((await logStore.trashedGroups?.()) ?? []),
    ])
  }

  /** Undefined if the replica has purged all erasures that it has applied. */
  pending(replica: PurgedReplica): PendingPurge | undefined {
    const { waiting } = replica.machine.erasures.purge
    const unfinished = this.#unfinished(replica)
    const [oldest] = unfinished
    if (oldest === undefined) return waiting && { sinceMs: Number(waiting.time), reason: whyNotBegun(replica) }
    const times = [...unfinished.map(({ since }) => since), waiting?.time ?? oldest.since]
    return {
      sinceMs: (this.#finished.get(replica) ?? 0n) < oldest.previousIndex ? 0 : Math.min(...times.map(Number)),
      reason: this.#obstacle(replica, oldest) ?? this.#failures.get(replica)?.message ?? 'old files are being deleted',
    }
  }

  /** Checkpoints wait while the state store is purged, so each purge pass is followed by an equally long pause. */
  #schedule(pauseMs: number): void {
    const { clock } = this.#options
    if (this.#isStopped) return
    this.#timer = clock.setTimer(INTERVAL_MS + pauseMs, () => {
      const startMs = clock.monotonicMs()
      void this.#round().then(() => this.#schedule(clock.monotonicMs() - startMs))
    })
  }

  #unfinished(replica: PurgedReplica): readonly PurgeRow[] {
    return replica.machine.erasures.recentPurges.filter(({ index }) => index > (this.#finished.get(replica) ?? 0n))
  }

  async #round(): Promise<void> {
    const { replicas, trimLog, clock } = this.#options
    const due = replicas().filter(
      ({ core: replica }) =>
        this.#unfinished(replica).length > 0 &&
        replica.readRefusal === undefined &&
        (this.#failures.get(replica)?.retryAtMs ?? 0) <= clock.monotonicMs(),
    )
    for (const partition of due) trimLog(partition)
    await Promise.all(due.map(({ core }) => this.#finish(core)))
    if (!this.#isStopped && clock.monotonicMs() >= this.#nextDropPurgeMs) await this.#purgeDropped()
  }

  /** A replica that is moved or deleted takes no part in later purges, so its state must leave no bytes here. */
  async #purgeDropped(): Promise<void> {
    const { stateStore, clock, log } = this.#options
    if (!stateStore.unpurgedGroups?.().size) return
    this.#nextDropPurgeMs = clock.monotonicMs() + DROP_PURGE_MS
    try {
      await stateStore.purge?.()
    } catch (error) {
      log({ level: 'warn', message: `the state of dropped replicas is not purged yet: ${String(error)}` })
    }
  }

  #obstacle(replica: PurgedReplica, { index, offset, purgedBelow }: PurgeRow): string | undefined {
    const { kept, handle } = replica
    if (kept.settled.end < offset || kept.settled.purgedBelow < purgedBelow) {
      const fold = this.#options.foldStatus(replica)
      return fold?.problem ?? fold?.progress ?? 'old kept files are being deleted'
    }
    if (handle.log.base.index >= index) return undefined
    // A trim needs the Raft configuration at its index, which log damage may hide. If the operator repeats the erasure,
    // its purge trims at a later index, where the configuration is known.
    if (handle.log.holes.length > 0) return 'the log is damaged and not trimmed yet; if that lasts, erase the key again'
    return 'the log is not trimmed yet'
  }

  async #finish(replica: PurgedReplica): Promise<void> {
    const { logStore, stateStore, snapshots } = this.#options
    const { machine, group } = replica
    const index = this.#unfinished(replica).findLast(purge => this.#obstacle(replica, purge) === undefined)?.index
    if (index === undefined) return
    const steps = [
      () => machine.snapshots?.store.purge?.(Number(index)),
      () => snapshots.purge?.(group),
      () => logStore.purge?.(group, Number(index)),
      () => machine.checkpoint(),
      () => stateStore.purge?.(),
    ]
    try {
      for (const step of steps) {
        if (this.#isStopped || replica.readRefusal !== undefined) return
        await step()
      }
      this.#finished.set(replica, index)
      this.#failures.delete(replica)
    } catch (error) {
      if (replica.usable) this.#failed(replica, error instanceof Error ? error.message : String(error))
    }
  }

  #failed(replica: PurgedReplica, message: string): void {
    const { clock, log } = this.#options
    if (this.#failures.get(replica)?.message !== message)
      log({
        level: 'warn',
        group: replica.group,
        message: `partition ${replica.name}: a purge has failed, and is retried: ${message}`,
      })
    this.#failures.set(replica, { message, retryAtMs: clock.monotonicMs() + RETRY_MS })
  }
}

function whyNotBegun({ machine: { results, erasures } }: PurgedReplica): string {
  const topic = results.letters.targetOfErased(erasures)
  return topic === undefined ? 'the purge has not begun' : `a dead letter has not reached ${topic} yet`
}
