/** A backup that is being made: its nodes, its copies, and the retries that all ways of copying share. */
import { performance, sleep } from '@millrace/record/real-timers'
import { CATALOGUE_GROUP } from '@millrace/topics'
import { type CatalogueContents, catalogueOf } from '@millrace/topics/offline'
import { BackupError } from '../backup-error.ts'
import { BackupNodes, type NodeAccess, NoNodeHelped, PATIENCE_MS } from './backup-nodes.ts'
import { type GroupPlan, plansOf } from './backup-plan.ts'
import type { Copy } from './copy.ts'
import { type CopyTarget, GroupCopies, otherCluster } from './group-copies.ts'
import { type ClusterAddresses, clusterAddresses, recordBackup } from './group-source.ts'

/** The progress of `createBackup`. */
export interface BackupProgress {
  /** Number of Raft groups copied so far. The total is known once the catalogue is copied. */
  readonly groups: number
  /** Number of Raft groups to copy, including the catalogue. */
  readonly groupsTotal: number
  /** Bytes received so far. The number falls when a failed copy is discarded. */
  readonly bytes: number
  /** A failure that does not end the backup, such as that of an attempt to take its cut. */
  readonly warning?: string
}

interface RunOptions extends NodeAccess {
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

/** The catalogue of a backup, and the partitions that belong into it. */
export interface CopiedCluster {
  readonly catalogue: CatalogueContents
  readonly plans: readonly GroupPlan[]
}

/** How many times all nodes of a Raft group are tried. With the pauses, the attempts span more than two elections. */
export const ROUNDS_MAX = 6
const ROUND_PAUSE_MS = 1_000

export interface FoundCluster {
  readonly addresses: ClusterAddresses
  /** The URLs at which no node answers. */
  readonly silent: readonly string[]
}

/** @throws MillraceError if no node describes the cluster */
export async function findCluster(options: RunOptions): Promise<FoundCluster> {
  const signal = options.signal ?? new AbortController().signal
  const given = new BackupNodes(options, signal)
  const addresses = await given.first(options.urls, source => clusterAddresses(source, signal))
  if (addresses instanceof NoNodeHelped) throw addresses.cause
  const unreachable = addresses.nodes.flatMap(({ url, reachable }) => (reachable ? [] : url))
  return { addresses, silent: [...given.silent, ...unreachable] }
}

export class BackupRun<C extends Copy = Copy> {
  readonly nodes: BackupNodes
  readonly copies: GroupCopies<C>
  /** Fires when the caller cancels, or a part of the backup has failed. */
  readonly signal: AbortSignal
  readonly #options: RunOptions
  readonly #failed = new AbortController()
  #addresses: ClusterAddresses
  #groupsTotal = 1

  constructor(options: RunOptions, { addresses, silent }: FoundCluster, target: CopyTarget<C>) {
    const signal = AbortSignal.any([this.#failed.signal, ...(options.signal ? [options.signal] : [])])
    const nodes = new BackupNodes(options, signal, silent)
    const onProgress = (): void => this.reportProgress()
    this.#options = options
    this.#addresses = addresses
    this.signal = signal
    this.nodes = nodes
    this.copies = new GroupCopies({ ...target, nodes, clusterId: addresses.clusterId, signal, onProgress })
  }

  get addresses(): ClusterAddresses {
    return this.#addresses
  }

  get cataloguePlan(): GroupPlan {
    const urls = [...this.#options.urls, ...this.#addresses.nodes.map(({ url }) => url)]
    return { group: CATALOGUE_GROUP, topic: '', partition: 0, urls }
  }

  /** Keeps the known addresses if no node answers. @throws BackupError SOURCE_FAILED if another cluster answers */
  async refreshAddresses(): Promise<void> {
    const found = await this.nodes.first(this.cataloguePlan.urls, source => clusterAddresses(source, this.signal))
    if (found instanceof NoNodeHelped) return
    if (found.clusterId !== this.#addresses.clusterId)
      throw otherCluster(found.asked.url, found.clusterId, this.#addresses.clusterId)
    this.#addresses = found
    for (const { url, reachable } of found.nodes) if (!reachable) this.nodes.silent.add(url)
  }

  /** The partitions to copy. @param topics undefined for all */
  plan(catalogue: CatalogueContents, topics: ReadonlySet<number> | undefined): readonly GroupPlan[] {
    const plans = plansOf(catalogue, topics, this.addresses)
    this.#groupsTotal = 1 + plans.length
    return plans
  }

  /** Copies the catalogue in place of an earlier copy, and waits for its leader. @throws BackupError SOURCE_FAILED */
  async copyCatalogue(): Promise<CatalogueContents> {
    const endMs = performance.now() + PATIENCE_MS
    for (let round = 1; ; round++) {
      const result = await this.copies.copy(this.cataloguePlan, async copy => {
        await copy.verify()
        return catalogueOf(await copy.state())
      })
      if (!(result instanceof NoNodeHelped)) return result
      const error = notCopied(this.cataloguePlan, result)
      if (result.isLeaderless ? performance.now() > endMs : round >= ROUNDS_MAX) throw error
      if (result.isLeaderless) this.reportProgress(`${error.message}; trying again`)
      await this.pause(ROUND_PAUSE_MS)
    }
  }

  /**
   * Copies and verifies a partition with retries. Does nothing if its topic was deleted.
   *
   * @throws BackupError SOURCE_FAILED
   */
  async copyPartition(first: GroupPlan): Promise<void> {
    for (let round = 1, plan: GroupPlan | undefined = first; plan !== undefined; round++) {
      const result = await this.copies.copy(plan, copy => copy.verify())
      if (!(result instanceof NoNodeHelped)) return
      if (round === ROUNDS_MAX) throw notCopied(plan, result)
      await this.pause(ROUND_PAUSE_MS)
      // The partition may have moved to other nodes.
      plan = plansOf(await this.copyCatalogue(), undefined, this.addresses).find(({ group }) => group === first.group)
    }
  }

  /** Tells the cluster of a whole backup. @returns the error, also if the run is cancelled */
  async record(cutMs: number): Promise<Error | undefined> {
    const failure = await this.nodes
      .first(this.cataloguePlan.urls, source => recordBackup(source, cutMs, this.signal))
      .catch((error: unknown) => error)
    return failure instanceof Error ? failure : undefined
  }

  /** Runs tasks together. The first failure ends the others, and is thrown once none of them writes any more. */
  async together(tasks: readonly (() => Promise<void>)[]): Promise<void> {
    await Promise.all(tasks.map(task => task().catch((error: unknown) => this.#failed.abort(error))))
    this.signal.throwIfAborted()
  }

  reportProgress(warning?: string): void {
    const [{ size, bytes }, groupsTotal] = [this.copies, this.#groupsTotal]
    this.#options.onProgress?.({ groups: Math.min(size, groupsTotal), groupsTotal, bytes, ...(warning && { warning }) })
  }

  async pause(ms: number): Promise<void> {
    await sleep(ms, this.signal)
    this.signal.throwIfAborted()
  }
}

export function notCopied({ topic, partition }: GroupPlan, failure: Error): BackupError {
  const name = topic === '' ? 'the catalogue' : `${topic}/${partition}`
  const message = `${name} cannot be copied: ${failure.message}; see cluster status`
  return new BackupError('SOURCE_FAILED', message, failure instanceof NoNodeHelped ? failure.cause : failure)
}
