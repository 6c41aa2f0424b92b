/** A condition on a key holds where its records are stored, and a refusal names a record that stands against it. */
import type { MillraceError } from '@millrace/record'
import type { Appended } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import { type KeyLog, offsetsOf } from './key-log.ts'

/** Records of one key that are stored all or none. A batch has one or more of them, and each may be sent in several batches. */
export interface KeyWrite {
  /** Undefined: the records have none. */
  readonly key: string | undefined
  /** The offset behind which the key may have no record, or −1; undefined: there is no condition. */
  readonly after: number | undefined
  /** Each is the value of one record. They are the ids too, if there are any. */
  readonly values: readonly string[]
  readonly hasIds: boolean
  /** Its first records are stored already, and the last one is new. */
  readonly isPartlyKnown: boolean
  /** Attempts that have reached a node, and of which nobody has said that they are not stored. */
  openAttempts: number
}

export class ConditionChecks {
  readonly #cluster: SimCluster
  readonly #log: KeyLog
  /** By the values that they bring. */
  readonly #writes = new Map<string, KeyWrite>()
  readonly #stored = new Set<string>()

  constructor(cluster: SimCluster, log: KeyLog) {
    this.#cluster = cluster
    this.#log = log
    cluster.onCommitted.push(committed => this.#committed(committed))
  }

  begin(write: KeyWrite): void {
    for (const value of write.values) if (!this.#writes.has(value)) this.#writes.set(value, write)
  }

  stored({ records }: SimPartition, writes: readonly KeyWrite[], place: Appended): void {
    const { world } = this.#cluster
    const detail = (): string => `${nameOf(writes)} was told ${JSON.stringify(place)}`
    world.trace?.(detail())
    const values = writes.flatMap(write => write.values)
    invariant(place.count === values.length, 'an answer is for all records of its batch', detail)
    let next = place.baseOffset
    for (const [i, value] of values.entries()) {
      const offset = place.known?.find(({ record }) => record === i)?.offset ?? next++
      invariant(records[offset]?.value === value, 'a record is where its program was told', detail)
    }
    if (place.known !== undefined) world.count('repeated ids', place.known.length)
  }

  /** @param logStartOffset of the replica that refuses, when it was asked */
  refused(partition: SimPartition, writes: readonly KeyWrite[], error: MillraceError, logStartOffset: number): void {
    const { world } = this.#cluster
    const detail = (): string => `${nameOf(writes)} was told ${error.code} ${JSON.stringify(error.details)}`
    world.trace?.(`${detail()}: ${error.message}`)
    if (error.outcome === 'not_stored') for (const write of writes) write.openAttempts--
    if (error.code !== 'EXPECTATION_FAILED') return
    const named = writesNamedIn(error.details.records, writes)
    const partlyKnown = writesNamedIn(error.details.partlyKnown, writes)
    const offsets = numbersIn(error.details.offsets)
    invariant(named.length > 0, 'a refusal names a condition', detail)
    for (const [i, write] of named.entries()) {
      invariant(write?.after !== undefined, 'a refusal names a condition', detail)
      invariant(!this.#stored.has(write.values.at(-1)!), 'what is refused for its condition is not stored', detail)
      if (partlyKnown.includes(write)) {
        invariant(write.isPartlyKnown, 'only what is partly known is called so', detail)
        world.count('partly known repeats')
        continue
      }
      const obstacle = partition.records[offsets[i] ?? -1]
      const stands = obstacle?.key === write.key && obstacle!.offset >= Math.max(write.after + 1, logStartOffset)
      invariant(stands, 'a refusal names a committed record that stands against the condition', detail)
      world.count('refused conditions')
    }
  }

  #committed({ partition, records }: Committed): void {
    for (const [i, { value, offset }] of records.entries()) {
      const write = this.#writes.get(value)!
      const detail = (): string => `${nameOf([write])} is stored at ${offset} of partition ${partition.number}`
      invariant(!this.#stored.has(value), 'a batch that is sent again is stored once', detail)
      invariant(write.openAttempts > 0, 'what is called not stored is not stored', detail)
      invariant(!write.isPartlyKnown, 'records under one condition are stored all or none', detail)
      this.#stored.add(value)
      if (write.after === undefined || value !== write.values[0]) continue
      const isWhole = write.values.every((each, n) => records[i + n]?.value === each)
      invariant(isWhole, 'records under one condition are stored all or none', detail)
      const obstacles = this.#log.between(write.key!, Math.max(write.after + 1, partition.state.logStartOffset), offset)
      invariant(obstacles.length === 0, 'a condition holds where its records are stored', () => {
        return `${detail()}, behind ${offsetsOf(obstacles)}`
      })
      this.#cluster.world.count('stored conditions')
    }
  }
}

/** @param records numbers of records in the batch, between commas. @returns undefined for one with which no write begins */
export function writesNamedIn(records: unknown, writes: readonly KeyWrite[]): readonly (KeyWrite | undefined)[] {
  const starts = writes.flatMap(write => write.values.map((_, i) => (i === 0 ? write : undefined)))
  return numbersIn(records).map(record => starts[record])
}

function numbersIn(list: unknown): readonly number[] {
  return list === undefined || list === '' ? [] : String(list).split(',').map(Number)
}

function nameOf(writes: readonly KeyWrite[]): string {
  const names = writes.map(({ key = 'no key', values, after, hasIds }) => {
    return `${values.join('+')} (${key}${after === undefined ? '' : ` after ${after}`}${hasIds ? ', ids' : ''})`
  })
  return `the append of ${names.join(', ')}`
}
