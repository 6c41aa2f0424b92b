/** A backup that is being made: its nodes, its copies, and the retries that all ways of copying share. */
import { Semaphore } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { CATALOGUE_GROUP } from '@millrace/topics'
import { type CatalogueContents, catalogueOf } from '@millrace/topics/offline'
import { BackupError } from '../backup-error.ts'
import { BackupNodes, type NodeAccess, NoNodeHelped } from './backup-nodes.ts'
import { type GroupPlan, plansOf } from './backup-plan.ts'
import { GroupCopies } from './group-copies.ts'
import { type ClusterAddresses, clusterAddresses } from './group-source.ts'
import type { PartialFolder } from './partial-folder.ts'
import type { StoredCopy } from './stored-copy.ts'

/** The progress of `createBackup`. */
export interface BackupProgress {
  /** Number of Raft groups copied so far. The total is known once the catalogue is copied. */
  readonly groups: number
  readonly groupsTotal: number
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
  /** The time of the cut, if there is one. */
  readonly cutMs?: number
}

/** How many times all nodes of a Raft group are tried. With the pauses, the attempts span more than two elections. */
const ROUNDS_MAX = 6
const ROUND_PAUSE_MS = 1_000

export class BackupRun {
  readonly nodes: BackupNodes
  readonly addresses: ClusterAddresses
  readonly copies: GroupCopies
  /** Fires when the caller cancels, or a part of the backup has failed. */
  readonly signal: AbortSignal
  readonly cataloguePlan: GroupPlan
  readonly #onProgress: RunOptions['onProgress']
  readonly #failed = new AbortController()
  readonly #catalogueTurn = new Semaphore(1)
  #groupsTotal = 1

  private constructor(
    options: RunOptions,
    folder: PartialFolder,
    addresses: ClusterAddresses,
    silent: readonly string[],
  ) {
    const signal = AbortSignal.any([this.#failed.signal, ...(options.signal ? [options.signal] : [])])
    const nodes = new BackupNodes(options, signal, silent)
    const onProgress = (): void => this.reportProgress()
    this.#onProgress = options.onProgress
    this.signal = signal
    this.nodes = nodes
    this.addresses = addresses
    this.copies = new GroupCopies({ folder, nodes, clusterId: addresses.clusterId, signal, onProgress })
    const urls = [...options.urls, ...addresses.nodes.map(({ url }) => url)]
    this.cataloguePlan = { group: CATALOGUE_GROUP, topic: '', partition: 0, urls }
  }

  /** @throws MillraceError if no node describes the cluster */
  static async begin(options: RunOptions, folder: PartialFolder): Promise<BackupRun> {
    const signal = options.signal ?? new AbortController().signal
    const given = new BackupNodes(options, signal)
    const addresses = await given.first(options.urls, source => clusterAddresses(source, signal))
    if (addresses instanceof NoNodeHelped) throw addresses.cause
    const unreachable = addresses.nodes.flatMap(({ url, reachable }) => (reachable ? [] : url))
    return new BackupRun(options, folder, addresses, [...given.silent, ...unreachable])
  }

  /** The partitions to copy. @param topics undefined for all */
  plan(catalogue: CatalogueContents, topics: ReadonlySet<number> | undefined): readonly GroupPlan[] {
    const plans = plansOf(catalogue, topics, this.addresses)
    this.#groupsTotal = 1 + plans.length
    return plans
  }

  /** Copies the catalogue in place of an earlier copy. @throws BackupError SOURCE_FAILED */
  async copyCatalogue(): Promise<CatalogueContents> {
    await this.#catalogueTurn.take()
    try {
      for (let round = 1; ; round++) {
        const result = await this.copies.copy(this.cataloguePlan, async copy => {
          await copy.verify()
          return catalogueOf(await copy.state())
        })
        if (!(result instanceof NoNodeHelped)) return result
        if (round === ROUNDS_MAX) throw notCopied(this.cataloguePlan, result)
        await this.pause(ROUND_PAUSE_MS)
      }
    } finally {
      this.#catalogueTurn.release()
    }
  }

  /**
   * Copies a partition with retries. Does nothing if its topic was deleted.
   *
   * @param check see `GroupCopies.copy`
   * @throws BackupError SOURCE_FAILED
   */
  async copyPartition(first: GroupPlan, check: (copy: StoredCopy) => Promise<unknown>): Promise<void> {
    for (let round = 1, plan: GroupPlan | undefined = first; plan !== undefined; round++) {
      const result = await this.copies.copy(plan, check)
      if (!(result instanceof NoNodeHelped)) return
      if (round === ROUNDS_MAX) throw notCopied(plan, result)
      await this.pause(ROUND_PAUSE_MS)
      // The partition may have moved to other nodes.
      plan = plansOf(await this.copyCatalogue(), undefined, this.addresses).find(({ group }) => group === first.group)
    }
  }

  /** Runs tasks together. The first failure ends the others, and is thrown once none of them writes any more. */
  async together(tasks: readonly (() => Promise<void>)[]): Promise<void> {
    await Promise.all(tasks.map(task => task().catch((error: unknown) => this.#failed.abort(error))))
    this.signal.throwIfAborted()
  }

  reportProgress(warning?: string): void {
    const [{ size, bytes }, groupsTotal] = [this.copies, this.#groupsTotal]
    this.#onProgress?.({ groups: Math.min(size, groupsTotal), groupsTotal, bytes, ...(warning && { warning }) })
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
