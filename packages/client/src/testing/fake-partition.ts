/** A partition in memory that decides about appends as a leader does: numbers, expectations, offsets. No Raft. */
import type { Expectation, ProducerPosition, StartPosition } from '@millrace/proto'
import { crc32, FrameKind, MillraceError, nextOffsetAfter, recordSetIndex, sealFrame } from '@millrace/record'

export interface FakeBatch {
  readonly recordSet: Uint8Array
  readonly codec: number
  readonly count: number
  readonly producer: ProducerPosition | undefined
  readonly expect: Expectation | undefined
}

interface FakeEntry {
  readonly bytes: Uint8Array
  readonly baseOffset: number
  readonly count: number
  readonly timestamp: number
  readonly producer: string
  readonly epoch: number
  readonly sequence: number
  readonly crc: number
}

export class FakePartition {
  readonly name: string
  readonly entries: FakeEntry[] = []
  leader: number
  logStartOffset = 0
  /** Time of the next append, in ms since 1970. Default: now. */
  nowMs: number | undefined
  /** What reads of it are told. */
  refusal: MillraceError | undefined
  /** Streams that read it now. */
  readers = 0
  /** Producers of entries before this one are forgotten. */
  forgottenBefore = 0
  readonly #waiting = new Set<() => void>()

  constructor(name: string, leader: number) {
    this.name = name
    this.leader = leader
  }

  get highWatermark(): number {
    const last = this.entries.at(-1)
    return last === undefined ? 0 : last.baseOffset + last.count
  }

  /** Offset of the first record at or after this time. */
  offsetAt(timeMs: number): number {
    return this.entries.find(entry => entry.timestamp >= timeMs)?.baseOffset ?? this.highWatermark
  }

  /** @throws OFFSET_OUT_OF_RANGE */
  startOf(from: StartPosition | undefined): number {
    const { logStartOffset, highWatermark } = this
    const position = from?.position
    if (position?.case === 'latest') return highWatermark
    if (position?.case === 'time') return this.offsetAt(Number(position.value))
    if (position?.case !== 'offset') return logStartOffset
    const offset = Number(position.value)
    if (offset >= logStartOffset && offset <= highWatermark) return offset
    throw new MillraceError('OFFSET_OUT_OF_RANGE', `offset ${offset} is not in ${logStartOffset} to ${highWatermark}`, {
      details: { offset, logStartOffset, highWatermark },
    })
  }

  /** @throws MillraceError as a leader refuses */
  append(batch: FakeBatch): FakeEntry {
    const index = recordSetIndex(batch.recordSet)
    if (index.count !== batch.count || index.codec !== batch.codec) {
      throw new MillraceError('CORRUPT_BATCH', 'count or codec differ from the record set')
    }
    const crc = crc32(batch.recordSet)
    const producer = Buffer.from(batch.producer?.id ?? []).toString('hex')
    const { epoch = 0, sequence = 0, retry = false } = batch.producer ?? {}
    const stored = producer === '' ? undefined : this.#decide(producer, { epoch, sequence, retry, crc })
    if (stored !== undefined) return stored
    this.#expect(batch.expect)
    const baseOffset = this.highWatermark
    const timestamp = this.nowMs ?? Date.now()
    const frame = sealFrame(
      {
        kind: FrameKind.records,
        codec: index.codec,
        recordCount: index.count,
        producerId: batch.producer?.id ?? new Uint8Array(16),
        producerEpoch: epoch,
        sequence,
        payload: batch.recordSet,
        payloadCrc: crc,
      },
      { group: 1, index: this.entries.length + 2, term: 1, baseOffset, timestamp, previousChain: 0 },
    )
    const count = nextOffsetAfter(frame.header) - baseOffset
    const entry: FakeEntry = { bytes: frame.bytes, baseOffset, count, timestamp, producer, epoch, sequence, crc }
    this.entries.push(entry)
    this.wake()
    return entry
  }

  /** Resolves with the next append, or when `wake` is called. */
  changed(): Promise<void> {
    return new Promise(resolve => {
      this.#waiting.add(resolve)
    })
  }

  wake(): void {
    for (const resolve of this.#waiting) resolve()
    this.#waiting.clear()
  }

  #decide(
    producer: string,
    { epoch, sequence, retry, crc }: Pick<FakeEntry, 'epoch' | 'sequence' | 'crc'> & { readonly retry: boolean },
  ): FakeEntry | undefined {
    const known = this.entries.slice(this.forgottenBefore).filter(entry => entry.producer === producer)
    const newest = known.at(-1)
    if (newest === undefined) {
      if (sequence === 0 && !(retry && this.forgottenBefore > 0)) return undefined
      throw new MillraceError('PRODUCER_UNKNOWN', 'this producer is not known')
    }
    if (epoch < newest.epoch) throw new MillraceError('PRODUCER_FENCED', 'an old epoch')
    const next = epoch > newest.epoch ? 0 : newest.sequence + 1
    if (sequence > next) throw new MillraceError('PRODUCER_SEQUENCE_GAP', `${sequence} came before ${next}`)
    if (sequence === next) return undefined
    const stored = known.find(entry => entry.epoch === epoch && entry.sequence === sequence && entry.crc === crc)
    if (stored === undefined) throw new MillraceError('PRODUCER_CONFLICT', `${sequence} is taken`)
    return stored
  }

  #expect(expect: Expectation | undefined): void {
    const condition = expect?.condition
    if (condition?.case !== 'partitionOffset' || Number(condition.value) === this.highWatermark) return
    throw new MillraceError('EXPECTATION_FAILED', `${condition.case} does not hold`)
  }
}
