/**
 * Rebuilds this node's unfit partition replicas from their peers, under new ids. See docs/internals/recovery.md.
 *
 *     unfit ── the catalogue assigns an id ── the Raft group adds that learner ── the files go aside ── the copy votes
 *
 * Invariant: a replica's files stay in place until a majority has worked without it, and aside until its copy votes. An id
 * is used only if no earlier state of this folder can have used it.
 */

import { LogError, type LogStore, REPLACE_NODE_ADVICE } from '@millrace/log-store'
import type { Clock, GroupStatus, NodeEvent } from '@millrace/raft-node'
import { invariants } from '@millrace/record'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'
import { CATALOGUE_GROUP } from '../catalogue/catalogue-machine.ts'
import type { RenewedReplica } from '../catalogue/cluster-members.ts'
import type { ReplicaPlan, WantedReplicas } from '../catalogue/wanted-replicas.ts'
import type { AsideFiles, AsideFolder } from './aside-files.ts'
import type { FinalMembers, FinalMembersLookup } from './left-replicas.ts'
import { storedGroups } from './replica-opener.ts'
import type { ReplicaSet } from './replica-set.ts'
import { type UnfitReplica, unfitGroups, unfitReplica } from './unfit-replicas.ts'

/** The services of a durable node that a rebuild needs. */
export interface RebuildServices {
  readonly aside: AsideFiles
  /** Asks the catalogue's leader for a new id in place of this one. */
  renew(group: number, replica: number): Promise<RenewedReplica>
}

export interface RebuilderOptions extends RebuildServices {
  readonly clock: Pick<Clock, 'setTimer'>
  readonly logStore: LogStore
  readonly replicas: ReplicaSet
  readonly groupMembers: FinalMembersLookup
  /** Whether the cluster's feature level allows rebuilds. */
  isAllowed(): boolean
  /** The replicas that belong on this node. Undefined until the node has caught up with the catalogue. */
  wanted(): WantedReplicas | undefined
  /** Undefined unless a replica of the Raft group runs on this node. */
  statusOf(group: number): GroupStatus | undefined
  /** The index of the entry with which a partition has last purged erased keys; 0 if it never has. */
  lastPurge(group: number): number
  /** Whether a partition's log has an abandoned range. */
  hasLostRange(group: number): boolean
  readonly log: (event: NodeEvent) => void
}

const MIB = 1_048_576
const IDLE_MS = 1_000
/** The interval while a rebuild makes progress. */
const BUSY_MS = 200

export class ReplicaRebuilder {
  readonly #options: RebuilderOptions
  /** The ids that this process has been assigned, by Raft group. */
  readonly #renewed = new Map<number, number>()
  /** The Raft groups that this process has begun to copy. A disk that spoils the copy too would do so again. */
  readonly #copied = new Set<number>()
  /** The end of the copy's log when it was first seen to vote, by the path of the old files. */
  readonly #takenOverAt = new Map<string, number>()
  /** The sizes of the copies that wait for disk space, by Raft group. */
  readonly #lacking = new Map<number, number>()
  #round: Promise<void> | undefined
  #timer: { cancel(): void } | undefined
  #lastFailure = ''
  #isStopped = false

  constructor(options: RebuilderOptions) {
    this.#options = options
  }

  start(): void {
    this.#schedule(BUSY_MS)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#timer?.cancel()
    await this.#round
  }

  /** Says what becomes of a replica, for an operator. Undefined unless it is unfit. */
  remedyFor({ group, places, createTimestamp }: ReplicaPlan): string | undefined {
    const { isAllowed, logStore } = this.#options
    if (logStore.peerRecovery?.hasOtherOrigin(group, createTimestamp)) return 'they are set aside'
    const cause = unfitReplica(logStore, group)?.cause
    if (cause === undefined) return undefined
    const lastResort =
      cause === 'damaged'
        ? 'see millrace cluster recover'
        : 'stop the node and see millrace cluster accept --older-folder'
    if (!isAllowed()) return `restore the file, or ${REPLACE_NODE_ADVICE}`
    if (places.length < 3) return `no majority can rebuild it: ${lastResort}, or restore a backup`
    if (this.#copied.has(group))
      return 'it was rebuilt before: check the disk, and restart the node to rebuild it again'
    const bytes = this.#lacking.get(group)
    if (bytes !== undefined) return spaceAdvice(group, bytes)
    if (!logStore.acceptsAppends) return 'it is rebuilt from its peers once the disk has space'
    return `it is rebuilt from its peers once they have a leader. If they never will, ${lastResort}`
  }

  #schedule(delayMs: number): void {
    if (this.#isStopped) return
    this.#timer = this.#options.clock.setTimer(delayMs, () => {
      this.#round = this.#advance()
        .catch((error: unknown) => this.#failed(error))
        .then(isBusy => this.#schedule(isBusy ? BUSY_MS : IDLE_MS))
    })
  }

  /** @returns whether a rebuild is under way */
  async #advance(): Promise<boolean> {
    const { logStore, replicas, aside, groupMembers, isAllowed, wanted, hasLostRange } = this.#options
    for (const group of storedGroups(logStore).filter(stored => this.#isOrphan(stored)))
      await replicas.discard(group, () => this.#setAside(group, 'forked'))
    await this.#renewUsedIds()
    const unfit = unfitGroups(logStore).filter(group => group !== CATALOGUE_GROUP && !this.#isOrphan(group))
    if (unfit.length === 0 && aside.folders.length === 0) return false
    for (const group of unfit)
      if (replicas.get(group)) replicas.closeUnfit(group, unfitReplica(logStore, group)!.reason)
    await aside.refresh()
    if (wanted() === undefined || !isAllowed()) return unfit.length > 0
    const hasLeft = ({ group }: AsideFolder): boolean => wanted()?.plans.has(group) === false
    const members = unfit.length > 0 || aside.folders.some(hasLeft) ? await groupMembers() : new Map()
    if (this.#isStopped) return false
    // The old files may have the records that the other replicas have lost.
    for (const folder of aside.folders) if (!folder.isForked && hasLostRange(folder.group)) await aside.keep(folder)
    for (const folder of aside.folders) if (this.#isObsolete(folder, members)) await this.#remove(folder)
    const copying = aside.folders.filter(({ group }) => this.#isCopying(group)).length
    const begun = this.#fitting(unfit, members)
    const due = begun
      .filter(group => !this.#awaitsLearner(group, members.get(group)!))
      .slice(0, Math.max(0, TOPIC_LIMITS.memberChangesMax - copying))
    await Promise.all(due.map(group => this.#step(group)))
    return begun.length > 0 || copying > 0
  }

  /**
   * Selects the unfit replicas that may take a step, and whose copies fit on the disk together. The old files are never
   * given up for space, because the peers may turn out to be damaged too.
   */
  #fitting(unfit: readonly number[], members: ReadonlyMap<number, FinalMembers>): number[] {
    const { logStore, aside, wanted, statusOf, log } = this.#options
    const bytesOf = (group: number): number => (wanted()?.plans.has(group) ? (members.get(group)?.bytes ?? 0) : 0)
    const fits = (bytes: number): boolean => logStore.fitsCopy?.(bytes) ?? true
    let plannedBytes = 0
    for (const group of new Set(aside.folders.map(folder => folder.group))) {
      const status = statusOf(group)
      const isCopied = status !== undefined && hasTakenOver(status)
      if (!isCopied && !unfit.includes(group)) plannedBytes += bytesOf(group)
    }
    const fitting: number[] = []
    for (const group of unfit) {
      if (!this.#mayStep(group, members.get(group))) continue
      const bytes = bytesOf(group)
      if (fits(bytes)) this.#lacking.delete(group)
      else {
        if (!this.#lacking.has(group))
          log({ level: 'warn', group, message: `the replica is unfit: ${spaceAdvice(group, bytes)}` })
        this.#lacking.set(group, bytes)
      }
      if (bytes > 0 && !fits(plannedBytes + bytes)) continue
      plannedBytes += bytes
      fitting.push(group)
    }
    return fitting
  }

  /** Whether a stored replica belongs to a topic that only the other side of a fork has created. */
  #isOrphan(group: number): boolean {
    const { logStore, isAllowed } = this.#options
    const wanted = this.#options.wanted()
    if (wanted === undefined || !isAllowed()) return false
    return (
      group >= wanted.nextGroup || logStore.peerRecovery?.hasOtherOrigin(group, wanted.originOf(group) ?? 0) === true
    )
  }

  /** A catalogue that has lost entries in a fork assigns ids again that this folder has used for other replicas. */
  async #renewUsedIds(): Promise<void> {
    const { logStore, replicas, renew, wanted, isAllowed } = this.#options
    if (wanted() === undefined || !isAllowed()) return
    for (const { plan, error } of [...replicas.failed()]) {
      const { group, replica } = plan
      const isUsed = error instanceof LogError && (error.code === 'IDENTITY' || error.code === 'REPLICA_LOST')
      if (!isUsed || replica > this.#idOf(group) || unfitReplica(logStore, group) !== undefined) continue
      if (error.code === 'IDENTITY') await logStore.peerRecovery?.markUnfit([group], 'forked')
      else await renew(group, replica)
    }
  }

  /** A copy without a leader makes no progress, and must not hold up the others. */
  #isCopying(group: number): boolean {
    const status = this.#options.statusOf(group)
    return status !== undefined && status.leaderNode !== 0 && !hasTakenOver(status)
  }

  /** @param members undefined unless the Raft group has a leader */
  #mayStep(group: number, members: FinalMembers | undefined): boolean {
    const { logStore, wanted } = this.#options
    if (members === undefined) return false
    if (wanted()?.plans.has(group)) return !this.#copied.has(group) && logStore.acceptsAppends
    return wasRemoved(this.#idOf(group), members)
  }

  /** The Raft group adds one learner at a time, so this may last as long as another node is down. */
  #awaitsLearner(group: number, { replicas }: FinalMembers): boolean {
    const plan = this.#options.wanted()?.plans.get(group)
    if (plan === undefined || this.#needsId(plan)) return false
    return (this.#renewed.get(group) ?? 0) > plan.replica || !replicas.has(plan.replica)
  }

  #needsId({ group, replica }: ReplicaPlan): boolean {
    // The claim of a new folder id has renewed all replicas of an older folder.
    const isClaimed =
      unfitReplica(this.#options.logStore, group)?.cause === 'olderFolder' && this.#idOf(group) < replica
    return !isClaimed && (this.#renewed.get(group) ?? 0) < replica
  }

  async #step(group: number): Promise<void> {
    const { logStore, replicas, renew, wanted } = this.#options
    const { cause } = unfitReplica(logStore, group)!
    const plan = wanted()?.plans.get(group)
    if (plan === undefined) return void (await replicas.discard(group, () => this.#setAside(group, cause)))
    if (this.#needsId(plan)) {
      const { replica, isNew } = await renew(group, plan.replica)
      if (isNew) this.#renewed.set(group, replica)
    } else if (await replicas.discard(group, () => this.#setAside(group, cause))) {
      invariants?.reached('a replica is rebuilt')
      this.#copied.add(group)
      const message = `${plan.topic}/${plan.partition} is rebuilt from its peers, as replica ${plan.replica}`
      this.#options.log({ level: 'warn', group, message })
    }
  }

  #setAside(group: number, cause: UnfitReplica['cause']): Promise<void> {
    return this.#options.aside.add({ group, replica: this.#idOf(group), isForked: cause === 'forked' })
  }

  #idOf(group: number): number {
    return this.#options.logStore.peerRecovery?.lastReplica(group) ?? 0
  }

  #isObsolete(folder: AsideFolder, members: ReadonlyMap<number, FinalMembers>): boolean {
    const { wanted, statusOf } = this.#options
    const { group, replica, isForked } = folder
    if (wanted()?.isDeleted(group)) return true
    const status = statusOf(group)
    if (status !== undefined && hasTakenOver(status)) {
      if (isForked) return this.#hasPurgedSince(folder, status)
      return status.replica !== replica && status.applied >= this.#endAtTakeover(folder, status)
    }
    const hasLeft = group !== CATALOGUE_GROUP && wanted()?.plans.has(group) === false
    const final = members.get(group)
    return hasLeft && !isForked && final !== undefined && !final.replicas.has(replica)
  }

  /** An earlier purge may be from before the fork, and must not cost the only copy of acknowledged records. */
  #hasPurgedSince(folder: AsideFolder, status: GroupStatus): boolean {
    return this.#options.lastPurge(folder.group) > this.#endAtTakeover(folder, status)
  }

  #endAtTakeover({ path }: AsideFolder, { lastIndex }: GroupStatus): number {
    if (!this.#takenOverAt.has(path)) this.#takenOverAt.set(path, lastIndex)
    return this.#takenOverAt.get(path)!
  }

  async #remove(folder: AsideFolder): Promise<void> {
    const { group, path, isForked } = folder
    await this.#options.aside.remove(folder)
    const why = isForked ? 'may hold erased or deleted records' : 'is not needed any more'
    this.#options.log({ level: isForked ? 'warn' : 'info', group, message: `${path} ${why}, and is deleted` })
  }

  #failed(error: unknown): false {
    const message = `unfit replicas cannot be rebuilt yet: ${String(error)}; trying again`
    if (message !== this.#lastFailure && !this.#isStopped) this.#options.log({ level: 'warn', message })
    this.#lastFailure = message
    return false
  }
}

function spaceAdvice(group: number, bytes: number): string {
  return `it is rebuilt from its peers once the disk has space for a copy of ${Math.ceil(bytes / MIB)} MiB: add space, or stop the node and move log/groups/${group} and kept/${group} to another disk`
}

/** Whether a replica votes in place of its node's earlier ones. Some replicas of the catalogue never vote. */
function hasTakenOver({ group, replica, configuration: { voters, learners, places }, halted }: GroupStatus): boolean {
  const node = places.find(place => place.replica === replica)?.node
  const isAlone = places.every(place => place.node !== node || place.replica === replica)
  const isMember = voters.includes(replica) || (group === CATALOGUE_GROUP && learners.includes(replica))
  return isMember && isAlone && halted === undefined
}

function wasRemoved(replica: number, { replicas, highest }: FinalMembers): boolean {
  return replica > 0 && replica <= highest && !replicas.has(replica)
}
