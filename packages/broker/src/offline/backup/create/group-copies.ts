/** The copies of all Raft groups in a backup that is being made, and the calls that fetch them. */
import { randomInt } from 'node:crypto'
import { BIRTH_INDEX } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'
import { BackupError } from '../backup-error.ts'
import { groupFiles } from '../manifest.ts'
import { type BackupNodes, NoNodeHelped } from './backup-nodes.ts'
import type { GroupPlan } from './backup-plan.ts'
import { type BackupSource, type FrameRange, type GroupCopy, withGroupCopy } from './group-source.ts'
import type { PartialFolder } from './partial-folder.ts'
import { StoredCopy } from './stored-copy.ts'

export interface GroupCopiesOptions {
  readonly folder: PartialFolder
  readonly nodes: BackupNodes
  readonly clusterId: string
  readonly signal: AbortSignal
  /** Called when bytes have arrived, or a copy is complete. */
  readonly onProgress: () => void
}

const LEASE_IDS = 2 ** 32

export class GroupCopies {
  /** The bytes that were received, without those of failed copies. */
  bytes = 0
  /** The version of the node that has answered last. */
  version = ''
  readonly #options: GroupCopiesOptions
  readonly #copies = new Map<number, StoredCopy>()
  /** The Raft groups that may have files. */
  readonly #asked = new Set<number>()
  readonly #lease = randomInt(1, LEASE_IDS)

  #isLeased = false

  constructor(options: GroupCopiesOptions) {
    this.#options = options
  }

  /** From now on, nodes retain the entries after a copy, so that it can be extended. */
  takeLeases(): void {
    this.#isLeased = true
  }

  get size(): number {
    return this.#copies.size
  }

  get(group: number): StoredCopy | undefined {
    return this.#copies.get(group)
  }

  /**
   * Copies a Raft group from the first node that can, in place of an earlier copy.
   *
   * @param check may reject the copy with a MillraceError, so that the next node is asked
   */
  copy<T>(plan: GroupPlan, check: (copy: StoredCopy) => Promise<T>): Promise<T | NoNodeHelped> {
    const { folder, nodes, onProgress } = this.#options
    return nodes.first(plan.urls, async source => {
      this.forget(plan.group)
      const stored = await this.#fetch(source, plan, undefined, copy => StoredCopy.of(folder, plan, copy))
      const result = await check(stored)
      stored.source = source.name
      this.#copies.set(plan.group, stored)
      onProgress()
      return result
    })
  }

  /**
   * Adds later frames to the copy of a Raft group. One without a copy is fetched from its first entry.
   *
   * @param until the last index; default: what the node has applied
   */
  async extend(plan: GroupPlan, until?: number): Promise<NoNodeHelped | undefined> {
    const { folder, nodes } = this.#options
    const { group, urls } = plan
    const preferred = urls.filter(url => url === this.#copies.get(group)?.source)
    const failure = await nodes.first([...preferred, ...urls], source => {
      const after = this.#copies.get(group)?.end.index ?? BIRTH_INDEX
      return this.#fetch(source, plan, { after, until }, async ({ base, frames }) => {
        const stored = this.#copies.get(group) ?? (await StoredCopy.empty(folder, plan, base))
        this.#copies.set(group, stored)
        await stored.extend(frames)
        stored.source = source.name
        if (stored.end.index !== (until ?? stored.end.index))
          throw new MillraceError(
            'INTERNAL',
            `${source.url} has sent the entries up to ${stored.end.index}, not ${until}`,
          )
      })
    })
    return failure instanceof NoNodeHelped ? failure : undefined
  }

  /** Makes the Raft group count as not copied. */
  forget(group: number): void {
    this.#copies.delete(group)
  }

  /** Removes the files of all other Raft groups, such as those of deleted topics. */
  async dropAllBut(groups: ReadonlySet<number>): Promise<void> {
    for (const group of this.#asked)
      if (!groups.has(group))
        for (const file of Object.values(groupFiles(group))) await this.#options.folder.delete(file)
  }

  async #fetch<T>(
    source: BackupSource,
    { group }: GroupPlan,
    range: FrameRange | undefined,
    use: (copy: GroupCopy) => Promise<T>,
  ): Promise<T> {
    const { clusterId, signal, onProgress } = this.#options
    this.#asked.add(group)
    let received = 0
    const count = (bytes: number): void => {
      received += bytes
      this.bytes += bytes
      onProgress()
    }
    const request = { group, range, lease: this.#isLeased ? this.#lease : 0, onBytes: count }
    try {
      return await withGroupCopy(source, request, signal, copy => {
        if (copy.clusterId !== clusterId)
          throw new BackupError(
            'SOURCE_FAILED',
            `${source.url} belongs to cluster ${copy.clusterId}, not to ${clusterId}`,
          )
        this.version = copy.version
        return use(copy)
      })
    } catch (error) {
      if (range === undefined) this.bytes -= received
      throw error
    }
  }
}
