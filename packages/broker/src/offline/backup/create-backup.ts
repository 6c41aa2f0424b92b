/**
 * `millrace backup create`: copies the Raft groups of a running cluster one by one. Each is copied up to its own log
 * position, at or after the start of the backup, and then read back and verified.
 *
 * The catalogue is copied first, to plan the backup, and again last. Partitions refer to ids that it assigned, such as
 * those of consumer groups, and an older catalogue copy would assign the same ids again.
 *
 * Invariant: the backup gets its final name only when everything in it is durable and verified.
 */
import { createReadStream } from 'node:fs'
import { join } from 'node:path'
import { Credentials, readMaterial, type TlsSources } from '@millrace/credentials'
import { checkOptions, MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { type CatalogueContents, catalogueOf, readState } from '@millrace/topics/offline'
import { secureUrl } from '../../base/config/node-tls.ts'
import { BackupError } from './backup-error.ts'
import { chosenTopics, type GroupPlan, plansOf } from './backup-plan.ts'
import { copyOrder } from './copy-order.ts'
import { scanGroup } from './group-scan.ts'
import {
  type BackupSource,
  type ClusterAddresses,
  clusterAddresses,
  type GroupCopy,
  receiversOf,
  withGroupCopy,
} from './group-source.ts'
import {
  type BackupGroup,
  type BackupManifest,
  GROUPS_FOLDER,
  groupFiles,
  MANIFEST_FILE,
  manifestBytes,
  partsOf,
  positionOf,
  SUMS_FILE,
  sumsText,
} from './manifest.ts'
import { PartialFolder } from './partial-folder.ts'

/** The progress of `createBackup`. */
export interface BackupProgress {
  /** Number of Raft groups copied so far. The total is known once the catalogue is copied. */
  readonly groups: number
  readonly groupsTotal: number
  readonly bytes: number
}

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
 * How many times a backup tries all nodes of a Raft group. Including the backoff, the attempts span more than two
 * elections.
 */
const ROUNDS_MAX = 6
const ROUND_PAUSE_MS = 1_000

/**
 * Copies the catalogue and the topics of a running cluster into a new folder.
 *
 * @returns the manifest of the finished backup
 * @throws BackupError OUT_EXISTS, UNKNOWN_TOPIC, SOURCE_FAILED; MillraceError UNREACHABLE. Nothing remains at `out`
 *   then
 */
export async function createBackup(options: CreateBackupOptions): Promise<BackupManifest> {
  checkOptions('createBackup()', options, ['urls', 'tls', 'token', 'out', 'topics', 'onProgress', 'signal'])
  const folder = await PartialFolder.make(options.out)
  try {
    await folder.makeFolder(GROUPS_FOLDER)
    return await new BackupRun(options, folder).run()
  } catch (error) {
    await folder.remove()
    throw error
  }
}

class BackupRun {
  readonly #options: CreateBackupOptions
  readonly #folder: PartialFolder
  readonly #signal: AbortSignal
  /** The Raft groups that are already backed up, by id. */
  readonly #groups = new Map<number, BackupGroup>()
  #addresses: ClusterAddresses = { clusterId: '', nodes: [], asked: { node: 0, url: '' } }
  #bytes = 0
  #version = ''
  #groupsTotal = 1

  constructor(options: CreateBackupOptions, folder: PartialFolder) {
    this.#options = options
    this.#folder = folder
    this.#signal = options.signal ?? new AbortController().signal
  }

  async run(): Promise<BackupManifest> {
    const startedAt = new Date().toISOString()
    this.#addresses = await this.#findAddresses()
    let catalogue = await this.#copyCatalogue()
    const topics = await this.#inOrder(catalogue, chosenTopics(catalogue, this.#options.topics))
    for (;;) {
      const plans = plansOf(catalogue, topics, this.#addresses)
      const missing = plans.filter(({ group }) => !this.#groups.has(group))
      this.#groupsTotal = 1 + plans.length
      if (missing.length === 0) break
      for (const plan of missing) await this.#copyPartition(plan, topics)
      // Check for partitions added meanwhile: scheduled records may have moved there from the others.
      catalogue = await this.#copyCatalogue()
    }
    const copied = new Set([0, ...plansOf(catalogue, topics, this.#addresses).map(({ group }) => group)])
    for (const { group } of this.#groups.values()) if (!copied.has(group)) await this.#dropCopy(group)
    const leftOut = catalogue.topics.filter(({ info }) => !topics.has(info.id)).map(({ info }) => info.name)
    return await this.#finish({ startedAt, clusterId: this.#addresses.clusterId, leftOut })
  }

  async #inOrder(catalogue: CatalogueContents, chosen: ReadonlySet<number>): Promise<ReadonlySet<number>> {
    const asked = chosen.size > 1 ? catalogue.topics.map(({ info }) => info).filter(({ id }) => chosen.has(id)) : []
    const receivers = await receiversOf(await this.#source(this.#addresses.asked.url), asked, this.#signal)
    return new Set(copyOrder(catalogue, receivers).filter(id => chosen.has(id)))
  }

  async #finish(about: Pick<BackupManifest, 'startedAt' | 'clusterId' | 'leftOut'>): Promise<BackupManifest> {
    const finishedAt = new Date().toISOString()
    const groups = [...this.#groups.values()]
    const manifest = { format: 1, version: this.#version, ...about, finishedAt, groups } as const
    const bytes = manifestBytes(manifest)
    await this.#folder.write(MANIFEST_FILE, [bytes])
    await this.#folder.write(SUMS_FILE, [Buffer.from(sumsText(manifest, bytes))])
    this.#signal.throwIfAborted()
    await this.#folder.finish([GROUPS_FOLDER])
    return manifest
  }

  /** If all given URLs are https, upgrades advertised http URLs too, so that nothing is sent unencrypted. */
  async #source(url: string): Promise<BackupSource> {
    const { urls, tls, token } = this.#options
    const isEncrypted = urls.every(given => given.startsWith('https:'))
    const current = typeof token === 'function' ? await token() : token
    const credentials = new Credentials({ ...(tls && { material: () => readMaterial(tls) }), token: () => current })
    return { url: isEncrypted ? secureUrl(url) : url, credentials }
  }

  async #findAddresses(): Promise<ClusterAddresses> {
    let failure: unknown
    for (const url of this.#options.urls) {
      try {
        return await clusterAddresses(await this.#source(url), this.#signal)
      } catch (error) {
        this.#signal.throwIfAborted()
        failure = error
      }
    }
    throw failure
  }

  /**
   * Copies the catalogue, replacing any earlier copy.
   * @returns its contents
   */
  async #copyCatalogue(): Promise<CatalogueContents> {
    const urls = [...new Set([...this.#options.urls, ...this.#addresses.nodes.map(({ url }) => url)])]
    const plan = { group: 0, topic: '', partition: 0, urls }
    let failure: unknown
    for (let round = 0; round < ROUNDS_MAX; round++) {
      if (round > 0) await sleep(ROUND_PAUSE_MS, this.#signal)
      failure = await this.#tryNodes(plan)
      if (failure === undefined) return await this.#catalogue()
    }
    throw notCopied(plan, failure, 'see cluster status')
  }

  /** Copies a partition with retries. Does nothing if its topic was deleted. */
  async #copyPartition(plan: GroupPlan, topics: ReadonlySet<number>): Promise<void> {
    let failure = await this.#tryNodes(plan)
    for (let round = 1; failure !== undefined && round < ROUNDS_MAX; round++) {
      await sleep(ROUND_PAUSE_MS, this.#signal)
      // Copy the catalogue again: the partition may have moved to other nodes.
      const plans = plansOf(await this.#copyCatalogue(), topics, this.#addresses)
      const now = plans.find(({ group }) => group === plan.group)
      if (now === undefined) return
      failure = await this.#tryNodes(now)
    }
    if (failure !== undefined) throw notCopied(plan, failure, 'see cluster status')
  }

  /**
   * Tries each node until one sends the whole Raft group.
   * @returns the last error, or undefined on success
   */
  async #tryNodes(plan: GroupPlan): Promise<MillraceError | undefined> {
    let failure = new MillraceError('UNKNOWN_PARTITION', 'no node has it')
    for (const url of plan.urls) {
      this.#signal.throwIfAborted()
      const before = this.#bytes
      try {
        this.#groups.set(plan.group, await this.#copyFrom(url, plan))
        this.#reportProgress()
        return undefined
      } catch (error) {
        this.#signal.throwIfAborted()
        if (!(error instanceof MillraceError)) throw error
        failure = error
        this.#bytes = before
      }
    }
    return failure
  }

  /** Removes the copy of a partition whose topic was deleted afterwards. */
  async #dropCopy(group: number): Promise<void> {
    for (const part of partsOf(this.#groups.get(group)!)) await this.#folder.delete(groupFiles(group)[part])
    this.#groups.delete(group)
  }

  async #copyFrom(url: string, plan: GroupPlan): Promise<BackupGroup> {
    const { group, topic, partition } = plan
    const { clusterId } = this.#addresses
    const files = groupFiles(group)
    const source = await this.#source(url)
    return await withGroupCopy(source, group, this.#signal, async copy => {
      if (copy.clusterId !== clusterId) {
        throw new BackupError('SOURCE_FAILED', `${url} belongs to cluster ${copy.clusterId}, not to ${clusterId}`)
      }
      this.#version = copy.version
      const state = await this.#folder.write(files.state, this.#counted(copy.state))
      const kept = copy.kept && (await this.#folder.write(files.kept, this.#counted(copy.kept)))
      const frames = await this.#folder.write(files.frames, this.#counted(copy.frames))
      const { base, point, stateHash } = copy
      const scan = await scanGroup(this.#folder.path, { group, base, point, stateHash, hasKept: kept !== undefined })
      const written = { state, frames, kept }
      for (const part of partsOf(scan)) {
        // The scan of a damaged kept-file archive stops early, so its hash cannot be compared.
        if (scan[part]!.sha256 === written[part]!.sha256 || (part === 'kept' && scan.damage.length > 0)) continue
        const path = join(this.#folder.path, files[part])
        throw new BackupError('DAMAGED', `${path} differs from what was written: the disk is faulty`)
      }
      const [damage] = scan.damage
      if (damage !== undefined) throw new MillraceError('INTERNAL', `${url} sent incomplete data: ${damage.what}`)
      const { state: stateFile, frames: framesFile, configuration } = scan
      return {
        group,
        topic,
        partition,
        base: baseJson(copy),
        point: positionOf(point),
        configuration,
        frames: framesFile,
        state: stateFile,
        ...(scan.kept && { kept: scan.kept }),
      }
    })
  }

  async *#counted(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      this.#bytes += piece.length
      this.#reportProgress()
      yield piece
    }
  }

  #reportProgress(): void {
    const groups = this.#groups.size
    this.#options.onProgress?.({ groups, groupsTotal: this.#groupsTotal, bytes: this.#bytes })
  }

  async #catalogue(): Promise<CatalogueContents> {
    const path = join(this.#folder.path, groupFiles(0).state)
    return catalogueOf((await readState(createReadStream(path) as AsyncIterable<Buffer>)).stored)
  }
}

function baseJson({ base }: GroupCopy): BackupGroup['base'] {
  const configuration = Buffer.from(base.configuration).toString('base64')
  return { ...positionOf(base), configuration, configurationIndex: base.configurationIndex }
}

function notCopied({ topic, partition }: GroupPlan, failure: unknown, advice: string): BackupError {
  const name = topic === '' ? 'the catalogue' : `${topic}/${partition}`
  const reason = failure instanceof Error ? failure.message : String(failure)
  return new BackupError('SOURCE_FAILED', `${name} cannot be copied: ${reason}; ${advice}`, failure)
}
