/** The committed streams, worked out from the labels and values of their records alone. Checks each record as it is committed. */
import { framePayload, RecordSetReader } from '@millrace/record'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { StoredRecord } from '../cluster/frames.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed } from '../cluster/sim-partition.ts'

/** What the workload appends. `part` counts the messages of one append. */
export interface Message {
  readonly call: number
  readonly part: number
  readonly producer?: readonly [id: string, epoch: number, sequence: number]
  readonly order?: string
}

export interface LoggedStream {
  readonly created: number
  readonly data: { readonly offset: number; readonly message: Message }[]
  closed: number | undefined
  /** The record that deleted or erased it. */
  ended: number | undefined
  isErased: boolean
  newest: number
  /** It does not expire before this time. */
  aliveUntilMs: number
}

export class StreamLog {
  /** Calls that were told that nothing was stored. */
  readonly #refused = new Set<number>()
  readonly #stored = new Set<number>()
  /** All that have had a name, the oldest first. */
  readonly #streams = new Map<string, LoggedStream[]>()

  constructor(cluster: SimCluster) {
    cluster.onCommitted.push(committed => this.#committed(committed))
  }

  all(name: string): readonly LoggedStream[] {
    return this.#streams.get(name) ?? []
  }

  /** The stream as the records below an offset leave it; undefined if there is none. */
  at(name: string, below: number): LoggedStream | undefined {
    const stream = this.all(name).findLast(({ created }) => created < below)
    return (stream?.ended ?? below) < below ? undefined : stream
  }

  isStored(call: number): boolean {
    return this.#stored.has(call)
  }

  /** @throws Violation if it is stored, now or later */
  refuse(call: number): void {
    invariant(!this.#stored.has(call), 'a refused append is not stored', () => `call ${call}`)
    this.#refused.add(call)
  }

  #committed({ frame, records, partition }: Committed): void {
    if (records.length === 0) return
    if (records[0]!.isErasure) this.#erased(records[0]!)
    const set = new RecordSetReader(framePayload(frame))
    if (!set.index.hasStreams) return
    for (let i = 0; i < set.count; i++) {
      const { key, value, headers, createTime } = set.record(i)
      const name = Buffer.from(key!).toString()
      const offset = frame.header.baseOffset + i
      const label = value === null ? Buffer.from(headers[0]!.value).toString() : 'data'
      const where = (): string => `${label} of ${name} at ${offset}`
      const { logStartOffset } = partition.state
      const before = this.at(name, offset)
      if (label === 'created') {
        invariant((before?.newest ?? -1) < logStartOffset, 'a name has one stream at a time', where)
        const stream = {
          created: offset,
          data: [],
          closed: undefined,
          ended: undefined,
          isErased: false,
          newest: offset,
          aliveUntilMs: 0,
        }
        this.#streams.set(name, [...this.all(name), stream])
        continue
      }
      if (label === 'released') {
        invariant(before === undefined, 'only a deleted stream releases its forks', where)
        continue
      }
      invariant(before !== undefined, 'only a stream that exists has records', where)
      const stream = before!
      stream.newest = offset
      if (label === 'expired') invariant(createTime >= stream.aliveUntilMs, 'no stream expires early', where)
      if (label === 'expired' || label === 'deleted') stream.ended = offset
      if (label === 'closed' || label === 'data')
        invariant(stream.closed === undefined, 'a closed stream stays as it is', where)
      if (label === 'closed') stream.closed = offset
      if (value === null) continue
      const message = JSON.parse(Buffer.from(value).toString()) as Message
      this.#checkMessage(stream, message, logStartOffset, where)
      stream.data.push({ offset, message })
      this.#stored.add(message.call)
    }
  }

  #erased({ key, offset }: StoredRecord): void {
    for (const stream of this.all(key!)) {
      stream.ended ??= offset
      stream.isErased = true
    }
  }

  #checkMessage(stream: LoggedStream, message: Message, logStartOffset: number, where: () => string): void {
    const { call, part, producer, order } = message
    invariant(!this.#refused.has(call), 'a refused append is not stored', where)
    if (part > 0) {
      const last = stream.data.at(-1)?.message
      invariant(last?.call === call && last.part === part - 1, 'the messages of an append follow each other', where)
      return
    }
    const lastOrder = stream.data.findLast(earlier => earlier.message.order !== undefined)?.message.order
    invariant(order === undefined || order > (lastOrder ?? ''), 'Stream-Seq rises', where)
    if (producer === undefined) return
    const [id, epoch, sequence] = producer
    const last = stream.data.findLast(earlier => earlier.message.producer?.[0] === id)
    // A producer may be forgotten with its last record.
    if (last !== undefined && last.offset < logStartOffset) return
    const [, lastEpoch = -1, lastSequence = -1] = last?.message.producer ?? []
    const isNext = epoch === lastEpoch ? sequence === lastSequence + 1 : epoch > lastEpoch && sequence === 0
    invariant(isNext, 'the appends of a producer are stored once and in order', where)
  }
}
