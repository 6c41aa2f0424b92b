/** The copies of all Raft groups in a backup that is being made, and the calls that fetch them. */
import { randomInt } from 'node:crypto'
import { BIRTH_INDEX } from '@millrace/raft-node'
import { performance } from '@millrace/record/real-timers'
import { BackupError } from '../backup-error.ts'
import { type BackupNodes, NoNodeHelped } from './backup-nodes.ts'
import type { GroupPlan } from './backup-plan.ts'
import { type BeginCopy, type Copy, incomplete } from './copy.ts'
import { type BackupSource, type CutEntry, type FrameRange, type GroupCopy, withGroupCopy } from './group-source.ts'

export interface CopyTarget<C extends Copy> {
  readonly begin: BeginCopy<C>
  /** Delays a call to a node until its data can be stored. */
  readonly ready?: () => Promise<void>
  /** Whether further cuts follow each cut. Leases then outlast it, and unchanged Raft groups are not fetched. */
  readonly isContinuous?: boolean
}

interface GroupCopiesOptions<C extends Copy> extends CopyTarget<C> {
  readonly nodes: BackupNodes
  readonly clusterId: string
  readonly signal: AbortSignal
  /** Called when bytes have arrived, or a copy is complete. */
  readonly onProgress: () => void
}

interface Followed<C> {
  readonly copy: C
  /** The address of the node that has sent the last frames, and retains the next ones. */
  source: string
  /** When the copy was last known to be complete. */
  currentMs: number
}

const LEASE_IDS = 2 ** 32
/** A copy that is further behind gets no lease, because a lease delays the purge of erased records. */
const BEHIND_MS_MAX = 600_000
const BUSY_BYTES = 1_048_576

export class GroupCopies<C extends Copy> {
  /** The bytes that were received, without those of failed copies. */
  bytes = 0
  /** The version of the node that has answered last. */
  version = ''
  readonly #options: GroupCopiesOptions<C>
  readonly #copies = new Map<number, Followed<C>>()
  /** By Raft group, the bytes that were received since {@link takeBusy}. */
  readonly #received = new Map<number, number>()
  #lease = 0

  constructor(options: GroupCopiesOptions<C>) {
    this.#options = options
  }

  /** From now on, nodes retain the entries after a copy, so that it can be extended. */
  takeLeases(): void {
    this.#lease = randomInt(1, LEASE_IDS)
  }

  get size(): number {
    return this.#copies.size
  }

  get(group: number): C | undefined {
    return this.#copies.get(group)?.copy
  }

  /**
   * Copies a Raft group from the first node that can, in place of an earlier copy.
   *
   * @param check may reject the copy with a MillraceError, so that the next node is asked
   */
  copy<T>(plan: GroupPlan, check: (copy: C) => Promise<T>): Promise<T | NoNodeHelped> {
    const { begin, nodes, onProgress } = this.#options
    const { group, topic, partition } = plan
    return nodes.first(plan.urls, async source => {
      this.forget(group)
      const copy = await this.#fetch(source, group, undefined, async ({ base, point, stateHash, ...parts }) => {
        if (point === undefined) throw incomplete('it has no point')
        const snapshot = { point, stateHash, hasKept: parts.kept !== undefined }
        const begun = await begin({ group, topic, partition, base, snapshot })
        for (const part of ['state', 'kept', 'frames'] as const) if (parts[part]) await begun.add(part, parts[part])
        if (begun.end.index !== point.index) throw incomplete(`it ends at entry ${begun.end.index}`)
        return begun
      })
      const result = await check(copy)
      this.#copies.set(group, { copy, source: source.name, currentMs: performance.now() })
      onProgress()
      return result
    })
  }

  /**
   * Adds later frames to the copy of a Raft group. One without a copy is fetched from its first entry.
   *
   * @param until the last entry; default: what the node has applied
   */
  async extend(plan: GroupPlan, until?: CutEntry): Promise<NoNodeHelped | undefined> {
    const { begin, isContinuous, nodes } = this.#options
    const { group, topic, partition, urls } = plan
    const startedMs = performance.now()
    const known = this.#copies.get(group)
    if (isContinuous && until !== undefined && known !== undefined && endsWith(known.copy, until)) {
      known.currentMs = startedMs
      return undefined
    }
    const failure = await nodes.first([...urls.filter(url => url === known?.source), ...urls], source => {
      const after = this.get(group)?.end.index ?? BIRTH_INDEX
      return this.#fetch(source, group, { after, until: until?.index }, async ({ base, frames }) => {
        const copy = this.get(group) ?? (await begin({ group, topic, partition, base, snapshot: undefined }))
        const followed = { copy, source: source.name, currentMs: known?.currentMs ?? startedMs }
        this.#copies.set(group, followed)
        await copy.add('frames', frames)
        if (until !== undefined && !endsWith(copy, until)) {
          const [sent, wanted] = [copy.end, until].map(({ index, term }) => `entry ${index} of term ${term}`)
          throw incomplete(`the copy from ${source.url} ends with ${sent}, not with ${wanted}`)
        }
        followed.currentMs = startedMs
      })
    })
    return failure instanceof NoNodeHelped ? failure : undefined
  }

  /** The Raft groups that have sent many bytes since the last call. */
  takeBusy(): ReadonlySet<number> {
    const busy = [...this.#received].flatMap(([group, bytes]) => (bytes >= BUSY_BYTES ? group : []))
    this.#received.clear()
    return new Set(busy)
  }

  /** Makes the Raft group count as not copied. */
  forget(group: number): void {
    this.#copies.delete(group)
  }

  /** Forgets all other Raft groups, such as those of deleted topics. */
  keepOnly(plans: readonly GroupPlan[]): void {
    for (const group of new Set(this.#copies.keys()).difference(new Set(plans.map(plan => plan.group))))
      this.forget(group)
  }

  async #fetch<T>(
    source: BackupSource,
    group: number,
    range: FrameRange | undefined,
    use: (copy: GroupCopy) => Promise<T>,
  ): Promise<T> {
    const { clusterId, isContinuous = false, ready, signal, onProgress } = this.#options
    await ready?.()
    let received = 0
    const onBytes = (bytes: number): void => {
      received += bytes
      this.bytes += bytes
      this.#received.set(group, (this.#received.get(group) ?? 0) + bytes)
      onProgress()
    }
    const isBehind = performance.now() - (this.#copies.get(group)?.currentMs ?? performance.now()) > BEHIND_MS_MAX
    const request = { group, range, lease: isBehind ? 0 : this.#lease, keepLease: isContinuous, onBytes }
    try {
      return await withGroupCopy(source, request, signal, copy => {
        if (copy.clusterId !== clusterId) throw otherCluster(source.url, copy.clusterId, clusterId)
        this.version = copy.version
        return use(copy)
      })
    } catch (error) {
      if (range === undefined) this.bytes -= received
      throw error
    }
  }
}

function endsWith({ end }: Copy, { index, term }: CutEntry): boolean {
  return end.index === index && end.term === term
}

export function otherCluster(url: string, found: string, expected: string): BackupError {
  return new BackupError('SOURCE_FAILED', `${url} belongs to cluster ${found}, not to ${expected}`)
}
