/** Whatever a program is told about an append is so, and an id is stored once while it counts. */
import { FrameKind, framePayload, type MillraceError, type RecordInput } from '@millrace/record'
import { type Appended, decodePartitionCommand, MOVED_IDS_LEVEL } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import { SKEW_MS } from '../cluster/faults.ts'
import { idWithKey, type StoredRecord } from '../cluster/frames.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed } from '../cluster/sim-partition.ts'
import { START_MS } from '../cluster/world.ts'

/** One batch, with all attempts to append it. */
export interface AppendCall {
  readonly partition: number
  readonly records: readonly { readonly value: string; readonly id: string | undefined }[]
  /** The offset that its condition names. */
  readonly expected: number | undefined
  readonly askedMs: number
  /** When it began: the feature level, the lost ranges of its partition, and the records that had its ids there. */
  readonly level: number
  readonly losses: number
  readonly earlier: readonly (StoredRecord | undefined)[]
  /** Attempts that have reached a node, and of which nobody has said that they are not stored. */
  openAttempts: number
  /** After a lost range, since its partition takes any number from a producer that it does not know. */
  mayBeStoredTwice: boolean
}

/** From this feature level on an id makes room when its own time is over. */
const OWN_END_LEVEL = 8

export class AppendChecks {
  readonly #cluster: SimCluster
  readonly #hasRightClocks: boolean
  /** By the values of their records. */
  readonly #calls = new Map<string, AppendCall>()
  readonly #stored = new Set<string>()
  /** For each partition the last record with each id, unless the partition may have forgotten it. */
  readonly #ids: Map<string, StoredRecord>[] = []

  constructor(cluster: SimCluster, hasRightClocks: boolean) {
    this.#cluster = cluster
    this.#hasRightClocks = hasRightClocks
    cluster.onPartition.push(() => this.#ids.push(new Map()))
    cluster.onCommitted.push(committed => this.#committed(committed))
  }

  begin(partition: number, inputs: readonly (RecordInput & { value: string })[], expected?: number): AppendCall {
    const { world, level, partitions } = this.#cluster
    const records = inputs.map(({ value, id, key = null }) => ({ value, id: id && idWithKey(id, key) }))
    const call = {
      partition,
      records,
      expected,
      askedMs: world.nowMs,
      level,
      losses: partitions[partition]!.lostRanges.length,
      earlier: records.map(({ id = '' }) => this.#ids[partition]!.get(id)),
      openAttempts: 0,
      mayBeStoredTwice: false,
    }
    for (const { value } of records) this.#calls.set(value, call)
    return call
  }

  stored(call: AppendCall, place: Appended): void {
    const { world, partitions } = this.#cluster
    const detail = (): string => `${nameOf(call)} was told ${JSON.stringify(place)}`
    world.trace?.(detail())
    invariant(place.count === call.records.length, 'an answer is for all records of its batch', detail)
    let offset = place.baseOffset
    for (const [i, { value, id }] of call.records.entries()) {
      const known = place.known?.find(({ record }) => record === i)
      if (known === undefined) {
        const record = partitions[call.partition]!.records[offset++]
        const isThere = record?.value === value && record.timestamp === place.timestamp
        invariant(isThere, 'a record is where its program was told', detail)
        continue
      }
      world.count('repeated ids')
      const first = partitions[known.partition ?? call.partition]!.records[known.offset]
      const isThere = id !== undefined && first?.id === id && first.timestamp === known.timestamp
      invariant(isThere, 'a repeat is told where the first record with its id is', detail)
      invariant(!this.#stored.has(value), 'a record that is called a repeat is not stored', detail)
      const hasEnded = this.#hasRightClocks && first.idEndMs < START_MS + call.askedMs - SKEW_MS
      invariant(!hasEnded, 'an id counts no longer than its window', detail)
    }
    const isAsExpected =
      call.expected === undefined || offset === place.baseOffset || place.baseOffset === call.expected
    invariant(isAsExpected, 'a batch is stored only where its condition says', detail)
  }

  /** @param isLeader whether the node that refuses was the leader when it was asked */
  refused(call: AppendCall, { code, outcome, message }: MillraceError, isLeader: boolean): void {
    const detail = (): string => `${nameOf(call)} was told ${code}: ${message}`
    this.#cluster.world.trace?.(detail())
    if (outcome === 'not_stored') call.openAttempts--
    const isStored = call.records.some(({ value }) => this.#stored.has(value))
    const isCertain = call.openAttempts === 0 || code === 'EXPECTATION_FAILED'
    invariant(!(isStored && isCertain), 'what is called not stored is not stored', detail)
    if (code !== 'EXPECTATION_FAILED' || !isLeader) return
    const isRepeat = call.earlier.every(record => record !== undefined && this.#counts(record))
    invariant(!isRepeat, 'a repeat is not refused for its condition', detail)
  }

  #committed({ partition, frame, records, isVoid }: Committed): void {
    const { kind, level, timestamp } = frame.header
    const ids = this.#ids[partition.number]!
    for (const record of records) {
      this.#checkOnce(record)
      if (record.id !== undefined) ids.set(record.id, record)
    }
    // Ids are forgotten with a lost range, and again when the leader has said which records wait.
    const isAgreement =
      kind === FrameKind.command && decodePartitionCommand(framePayload(frame)).command.case === 'pages'
    if (isVoid || isAgreement) ids.clear()
    if (level < OWN_END_LEVEL || partition.lostRanges.length > 0 || records.every(({ id }) => id === undefined)) return
    const needed = [...ids.values()].filter(({ idEndMs }) => idEndMs > timestamp).length
    const { size } = partition.state.ids
    invariant(size <= needed, 'an id whose time is over makes room', () => `${size} are kept, ${needed} count`)
  }

  #checkOnce(record: StoredRecord): void {
    const { value, id, partition, offset } = record
    const call = this.#calls.get(value)
    if (call === undefined) return
    const detail = (): string => `${value} at ${offset} of partition ${partition}`
    const isForgotten = call.mayBeStoredTwice && this.#cluster.partitions[partition]!.lostRanges.length > call.losses
    invariant(isForgotten || !this.#stored.has(value), 'a batch that is sent again is stored once', detail)
    invariant(call.openAttempts > 0, 'what is called not stored is not stored', detail)
    this.#stored.add(value)
    if (id === undefined) return
    for (const ids of call.level >= MOVED_IDS_LEVEL ? this.#ids : [this.#ids[partition]!]) {
      const first = ids.get(id)
      invariant(first === undefined || !this.#counts(first), 'an id is stored once while it counts', () => {
        return `${id}: ${detail()}, and ${first!.value} at ${first!.offset} of partition ${first!.partition}`
      })
    }
  }

  /** Whether its id still counts, by every clock that has decided anything. */
  #counts(record: StoredRecord): boolean {
    return record.idEndMs > this.#cluster.latestMs && this.#ids[record.partition]!.get(record.id!) === record
  }
}

function nameOf({ partition, records }: AppendCall): string {
  return `the append of ${records.map(({ value, id }) => (id === undefined ? value : `${value} (${id})`)).join(', ')} to partition ${partition}`
}
