/** Writers that hold a lease on one name in turn. Some die, and some write on after their stream was replaced. Forks read what they inherit. */
import { encodeLeaseIds, framePayload, MillraceError, RecordSetReader } from '@millrace/record'
import { decodeStreamState, type StepAnswer, type StreamState, type StreamStep } from '@millrace/topics'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed } from '../cluster/sim-partition.ts'
import type { Workload } from './workload.ts'

const NAME = 'leased'
const LEASE_MS = 1_000
const JSON_TYPE = 'application/json'
const SETTINGS = {
  contentType: JSON_TYPE,
  ttlSeconds: undefined,
  expireTimeMs: undefined,
  isClosed: false,
  origin: undefined,
}

interface LoggedLease {
  /** The beginning of the creation, and of each renewal that the leader has confirmed. */
  renewedMs: number
  isOpen: boolean
  /** The offsets of its records with data. */
  readonly offsets: number[]
}

export class LeasedStreams implements Workload {
  readonly #cluster: SimCluster
  /** By the id of the stream. */
  readonly #leases = new Map<number, LoggedLease>()
  /** Apart from the numbers of other workloads. */
  #lastId = 1_000_000

  constructor(cluster: SimCluster) {
    const { world } = cluster
    this.#cluster = cluster
    cluster.onCommitted.push(committed => this.#committed(committed))
    world.repeat(2 * LEASE_MS, () => world.hasFaults && void this.#write())
  }

  unfinished(): string | undefined {
    return [...this.#leases.values()].some(({ isOpen }) => isOpen) ? 'a stream outlives its writer' : undefined
  }

  async #write(): Promise<void> {
    const { world } = this.#cluster
    const id = ++this.#lastId
    const lease = { renewedMs: world.nowMs, isOpen: false, offsets: [] }
    this.#leases.set(id, lease)
    if (world.random.chance(0.6)) await this.#run({ type: 'delete' })
    await this.#releaseForks()
    const made = await this.#run({ type: 'create', id, ...SETTINGS, leaseMs: LEASE_MS, body: new Uint8Array(0) })
    if (made?.stream?.state.id !== id) return
    for (let left = world.random.int(15); left > 0 && world.hasFaults; left--) {
      await world.sleep(world.random.int(LEASE_MS / 2))
      const startedMs = world.nowMs
      const ended = (await this.#run({ type: 'renew', partition: 0, ids: encodeLeaseIds([id]) }))?.ended
      if (ended?.length === 0) lease.renewedMs = startedMs
      invariant(!ended?.length || !lease.isOpen, 'only a lease that has ended is reported', () => `stream ${id}`)
      const body = Buffer.from(JSON.stringify({ call: id, part: 0 }))
      const append = { contentType: JSON_TYPE, body, closes: false, producer: undefined, order: undefined }
      if (!world.random.chance(0.3)) continue
      const state = (await this.#run({ type: 'append', streamId: id, ...append }))?.stream?.state
      if (state !== undefined) void this.#fork(state)
    }
  }

  /** The source may grow, end or be replaced before the fork is noted, and before it reads. */
  async #fork({ id, generation, created, end }: StreamState): Promise<void> {
    const { world } = this.#cluster
    await world.sleep(world.random.int(2 * LEASE_MS))
    if (!world.hasFaults) return
    const source = (await this.#run({ type: 'fork', id, fork: { name: 'fork', id } }))?.stream?.state
    invariant((source?.id ?? id) === id, 'a fork is noted by its source', () => `stream ${id}`)
    await world.sleep(world.random.int(2 * LEASE_MS))
    const page = await this.#run({ type: 'part', from: { generation, id, offset: created }, end, bytesMax: 4_096 })
    const inherited = this.#leases.get(id)!.offsets.filter(offset => offset <= end)
    const isInherited = page?.chunks?.every(({ offset }, at) => offset === inherited[at]) ?? true
    invariant(isInherited, 'a fork reads what its source had', () => `stream ${id} up to ${end}`)
  }

  /** Frees the name of a deleted stream, as a node does when the forks are gone. */
  async #releaseForks(): Promise<void> {
    const from = (await this.#run({ type: 'forks' }))?.stream?.state.lastFork
    if (from !== undefined) await this.#run({ type: 'release', from, to: undefined })
  }

  /** @returns undefined if the step has failed */
  #run(step: StreamStep): Promise<StepAnswer | undefined> {
    return this.#cluster
      .call(0, on => on.replica.streams.run(NAME, step))
      .catch((error: unknown) => {
        if (!(error instanceof MillraceError)) throw error
        return undefined
      })
  }

  #committed({ frame, records }: Committed): void {
    if (!records.some(({ key }) => key === NAME)) return
    const set = new RecordSetReader(framePayload(frame))
    for (const [i, { key, offset }] of records.entries()) {
      if (key !== NAME) continue
      const value = set.value(i)
      const { id, state } = decodeStreamState(set.index.streamState(i)!, offset, value === null)
      const where = (): string => `stream ${id} at ${offset}`
      const lease = this.#leases.get(id)!
      invariant(
        value === null || JSON.parse(Buffer.from(value).toString()).call === id,
        'a writer stays with its stream',
        where,
      )
      if (value !== null) lease.offsets.push(offset)
      if (lease.isOpen && state!.isAbandoned)
        invariant(this.#cluster.world.nowMs >= lease.renewedMs + LEASE_MS, 'no lease ends early', where)
      // Retention may have removed an open stream of this name.
      for (const other of this.#leases.values()) other.isOpen = false
      lease.isOpen = !state!.isClosed && !state!.isDeleted
    }
  }
}
