/** Creates frames like a leader, for tests of stores: consecutive, with advancing terms, offsets and timestamps. */
import { type Frame, FrameCodec, FrameKind, NO_PRODUCER, sealFrame } from '@millrace/record'
import { positionAfter } from '../contract/frame-sequence.ts'
import type { LogPosition } from '../contract/log-position.ts'
import type { BaseRecord } from '../contract/log-store.ts'

/** The base of a new group. */
export function testBase(over: Partial<BaseRecord> = {}): BaseRecord {
  return {
    index: 1,
    term: 1,
    chain: 0xc0ffee,
    timestamp: 1_000,
    nextOffset: 0,
    configuration: new Uint8Array([1, 2, 3]),
    configurationIndex: 1,
    voidBelow: 0,
    ...over,
  }
}

export interface TestFrameOptions {
  readonly kind?: FrameKind
  readonly payload?: Uint8Array
  /** Default: the term of the frame before. */
  readonly term?: number
  readonly recordCount?: number
  /** Default: 10 ms after the frame before. */
  readonly timestamp?: number
}

/** The end of a log, which creates the next frames. */
export class TestLog {
  readonly group: number
  #at: LogPosition

  constructor(group: number, at: LogPosition) {
    this.group = group
    this.#at = at
  }

  get position(): LogPosition {
    return this.#at
  }

  /** Continues after `at`, like a leader of another term that never saw the later entries. */
  truncateTo(at: LogPosition): void {
    this.#at = at
  }

  next(options: TestFrameOptions = {}): Frame {
    const before = this.#at
    const kind = options.kind ?? FrameKind.records
    const frame = sealFrame(
      {
        kind,
        codec: FrameCodec.none,
        recordCount: kind === FrameKind.records ? (options.recordCount ?? 1) : 0,
        producerId: NO_PRODUCER,
        producerEpoch: 0,
        sequence: 0,
        payload: options.payload ?? new TextEncoder().encode(`entry ${before.index + 1}`),
      },
      {
        group: this.group,
        index: before.index + 1,
        term: options.term ?? before.term,
        baseOffset: before.nextOffset,
        timestamp: options.timestamp ?? before.timestamp + 10,
        previousChain: before.chain,
      },
    )
    this.#at = positionAfter(frame)
    return frame
  }

  append(count: number, options: TestFrameOptions = {}): Frame[] {
    return Array.from({ length: count }, () => this.next(options))
  }
}
