/**
 * `millrace backup create`: copies the Raft groups of a running cluster, follows their logs meanwhile, and completes all
 * of them up to one cut. See docs/internals/backup-cut.md.
 *
 * Below feature level 21 there is no cut. Partitions are then copied one by one, and the catalogue again at the end:
 * partitions refer to ids that it assigned, and an older copy would assign the same ids again.
 *
 * Invariant: the backup gets its final name only when everything in it is durable and verified.
 */
import type { TlsSources } from '@millrace/credentials'
import { checkOptions } from '@millrace/record'
import { CUT_LEVEL } from '@millrace/topics'
import type { CatalogueContents } from '@millrace/topics/offline'
import type { BackupManifest } from '../manifest.ts'
import { BackupFolder } from './backup-folder.ts'
import { chosenTopics, leftOutOf } from './backup-plan.ts'
import { type BackupProgress, BackupRun, type CopiedCluster, findCluster } from './backup-run.ts'
import { copyOrder } from './copy-order.ts'
import { copyUpToCut } from './copy-up-to-cut.ts'
import { receiversOf } from './group-source.ts'

/** Options of `createBackup`. */
export interface CreateBackupOptions {
  /** Client addresses of one or more nodes. The other nodes are found through them. */
  readonly urls: readonly string[]
  /** The CA and client certificate for `https://` URLs, as PEM text or file paths. */
  readonly tls?: TlsSources | undefined
  /**
   * Token for clusters with authentication. A function is called before each copy, so that the token can be renewed.
   */
  readonly token?: string | (() => string | undefined | Promise<string | undefined>) | undefined
  /** The folder to create; it must not exist. */
  readonly out: string
  /** Topics to back up. Default: all topics. */
  readonly topics?: readonly string[] | undefined
  /** Called repeatedly while Raft groups are copied. */
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined
  /** Cancels the backup and removes what was written. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Copies the catalogue and the topics of a running cluster into a new folder.
 *
 * @returns the manifest of the finished backup
 * @throws BackupError OUT_EXISTS, UNKNOWN_TOPIC, SOURCE_FAILED; MillraceError UNREACHABLE. Nothing remains at `out`
 *   then
 */
export async function createBackup(options: CreateBackupOptions): Promise<BackupManifest> {
  checkOptions('createBackup()', options, ['urls', 'tls', 'token', 'out', 'topics', 'onProgress', 'signal'])
  const folder = await BackupFolder.make(options.out)
  try {
    const startedAt = new Date().toISOString()
    const run = new BackupRun(options, await findCluster(options), { begin: head => folder.begin(head) })
    const first = await run.copyCatalogue()
    const topics = chosenTopics(first, options.topics)
    const copied: CopiedCluster & { readonly cutMs?: number } = await (first.featureLevel >= CUT_LEVEL
      ? copyUpToCut(run, options.topics && topics)
      : copyOneByOne(run, first, topics))
    const { plans, cutMs } = copied
    const groups = await folder.keepOnly([0, ...plans.map(({ group }) => group)])
    const manifest = {
      format: 1,
      version: run.copies.version,
      startedAt,
      clusterId: run.addresses.clusterId,
      leftOut: leftOutOf(copied.catalogue, plans),
      finishedAt: new Date().toISOString(),
      ...(cutMs !== undefined && { cutAt: new Date(cutMs).toISOString() }),
      groups,
    } as const
    await folder.finish(manifest, run.signal)
    // The backup is complete whatever happens here, even if it is cancelled.
    const failure = cutMs !== undefined && manifest.leftOut.length === 0 && (await run.record(cutMs))
    if (failure) run.reportProgress(`the backup is complete, but the cluster does not know of it: ${failure.message}`)
    return manifest
  } catch (error) {
    await folder.remove()
    throw error
  }
}

async function copyOneByOne(
  run: BackupRun,
  first: CatalogueContents,
  chosen: ReadonlySet<number>,
): Promise<CopiedCluster> {
  const asked = chosen.size > 1 ? first.topics.map(({ info }) => info).filter(({ id }) => chosen.has(id)) : []
  const receivers = await receiversOf(await run.nodes.source(run.addresses.asked.url), asked, run.signal)
  const topics = new Set(copyOrder(first, receivers).filter(id => chosen.has(id)))
  // Scheduled records may move to partitions that are added meanwhile.
  for (let catalogue = first; ; catalogue = await run.copyCatalogue()) {
    const plans = run.plan(catalogue, topics)
    const missing = plans.filter(({ group }) => run.copies.get(group) === undefined)
    if (missing.length === 0) return { catalogue, plans }
    for (const plan of missing) await run.copyPartition(plan)
  }
}
