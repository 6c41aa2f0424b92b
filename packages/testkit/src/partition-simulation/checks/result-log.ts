/**
 * What must hold of records that count together: the results of a job, the records of one call, or the last record of a flow.
 * Compares every committed record with what has counted, without looking at how it has travelled.
 */
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import type { Workload } from '../workloads/workload.ts'

/** The records of a unit for one partition. */
export interface Part {
  readonly topic: string
  readonly topicId: number
  /** Undefined: the node chooses. */
  readonly partition: number | undefined
  readonly values: readonly string[]
  /** Position of the result's first record, set once that record is readable. */
  place?: { readonly offset: number; readonly timestamp: number }
}

/** Records that are appended all or none. */
export interface Unit {
  readonly name: string
  readonly parts: readonly Part[]
  /** Units of a lane come in the order in which they began. Undefined: it has none. */
  readonly lane: string | undefined
  /** Whether it counts by being stored in its first partition. */
  readonly isCall: boolean
  counts: boolean
  /** Its sender was told that it never counts. */
  isRefused: boolean
  /** Its decision may have been given up, while its first records were not. */
  isExcused: boolean
}

export class ResultLog implements Workload {
  readonly #cluster: SimCluster
  readonly #byValue = new Map<string, { readonly unit: Unit; readonly part: Part; readonly serial: number }>()
  /** Those that count, until all their records can be read. */
  readonly #open = new Set<Unit>()
  /** By lane and Raft group: the unit that came last. */
  readonly #last = new Map<string, number>()
  #serial = 0

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
    cluster.onAnyCommitted.push(committed => this.#committed(committed))
  }

  begin(draft: Pick<Unit, 'name' | 'parts' | 'lane' | 'isCall'>): Unit {
    const unit = { ...draft, counts: false, isRefused: false, isExcused: false }
    const serial = ++this.#serial
    for (const part of unit.parts) for (const value of part.values) this.#byValue.set(value, { unit, part, serial })
    return unit
  }

  /** The entry that decides it is committed. */
  counted(unit: Unit): void {
    invariant(!unit.isRefused, 'what was refused does not count', () => unit.name)
    unit.counts = true
    this.#open.add(unit)
  }

  refused(unit: Unit): void {
    invariant(!unit.counts || unit.isExcused, 'what was refused does not count', () => unit.name)
    unit.isRefused = !unit.isExcused
  }

  /** Whether the topic of the part is gone. */
  isDropped({ topic, topicId }: Part): boolean {
    return this.#cluster.topicId(topic) !== topicId
  }

  unfinished(): string | undefined {
    const { world, allPartitions } = this.#cluster
    if (world.nowMs <= this.#cluster.lastArrivalMs) return 'late requests are on their way'
    for (const unit of this.#open) {
      const missing = unit.parts.find(part => part.place === undefined && !this.isDropped(part))
      // An outbox is deleted with its topic.
      const isExcused = unit.isExcused || (unit.isCall && this.isDropped(unit.parts[0]!))
      if (missing !== undefined && !isExcused) return `${unit.name} counts, and ${missing.values[0]} has not come`
      this.#open.delete(unit)
    }
    for (const { name, state } of allPartitions) {
      const { outbox, isRestoring } = state.results.tables
      if (isRestoring) return `the leader of ${name} has not restated its rows`
      if (outbox.items.all.size + outbox.queues.size > 0 || outbox.bytes !== 0) return `${name} keeps its outbox`
    }
    return undefined
  }

  #committed({ partition, records, isVoid, isLost }: Committed): void {
    if (isLost) return
    for (const [at, { value, offset, timestamp }] of records.entries()) {
      const found = this.#byValue.get(value)
      if (found === undefined) continue
      const { unit, part, serial } = found
      const detail = (): string => `${value} of ${unit.name}, at ${offset} of ${partition.name}`
      if (unit.isCall && part === unit.parts[0]) {
        unit.isExcused ||= isVoid
        if (!unit.counts) this.counted(unit)
      }
      if (unit.isExcused) continue
      invariant(unit.counts, 'records can be read only if they count', detail)
      invariant(isTarget(part, partition), 'records are where they were addressed to', detail)
      const first = at - part.values.indexOf(value)
      const isWhole = part.values.every((other, i) => records[first + i]?.value === other)
      invariant(isWhole, 'the records for a partition are in one batch, in their order', detail)
      if (first < at) continue
      invariant(part.place === undefined, 'records that count come once', detail)
      part.place = { offset, timestamp }
      if (unit.lane === undefined) continue
      const key = `${unit.lane} in ${partition.group}`
      invariant((this.#last.get(key) ?? 0) < serial, 'the records of a key or a program are in order', detail)
      this.#last.set(key, serial)
    }
  }
}

function isTarget({ topicId, partition }: Part, at: SimPartition): boolean {
  return topicId === at.topicId && (partition ?? at.number) === at.number
}
