/**
 * Decides what follows the failure of a stream of records: another try, after a pause that grows, or the end of the read.
 * Tells the directory and the status of the client about it.
 */
import type { MillraceError } from '@millrace/record'
import { backoffMs } from '../base/backoff.ts'
import { sleep } from '../base/cancellation.ts'
import { type TimeLimit, timeLimit } from '../base/running-clock.ts'
import { isTransient } from '../transport/rpc-error.ts'
import type { PartitionCursor } from './partition-cursor.ts'
import type { ReaderContext, StreamOptions } from './reader-context.ts'
import { RepairWait } from './repair-wait.ts'
import { BACKOFF, unanswered } from './until-answered.ts'

/** A damaged frame is asked for again: it may have been damaged on the way. */
const CORRUPT_MAX = 3

export class StreamRetry {
  readonly #context: ReaderContext
  readonly #options: StreamOptions
  readonly #repairs = new RepairWait()
  /** Of the first connection. */
  #limit: TimeLimit | undefined
  #lastError: MillraceError | undefined
  #failures = 0
  #corrupt = 0

  constructor(context: ReaderContext, options: StreamOptions) {
    this.#context = context
    this.#options = options
  }

  /** Streams in a row that failed before a node began to read. */
  get failures(): number {
    return this.#failures
  }

  /**
   * Begins an attempt to read these partitions. It ends with the read, and where no node reads any of them for us within
   * `connectTimeoutMs` of the first attempt; the caller has to abort it in any case.
   */
  begin(cursors: readonly PartitionCursor[]): AbortController {
    const { now, connectTimeoutMs } = this.#context
    const { signal } = this.#options
    const attempt = new AbortController()
    const end = (): void => attempt.abort(signal.reason)
    signal.addEventListener('abort', end, { once: true })
    for (const cursor of cursors) cursor.firstAskedAt ??= now()
    const isFirst = cursors.every(({ startOffset }) => startOffset === undefined)
    const leftMs = cursors[0]!.firstAskedAt! + connectTimeoutMs - now()
    const limit = isFirst
      ? timeLimit(leftMs, () => attempt.abort(this.#lastError ?? unanswered(this.#context)))
      : undefined
    this.#limit = limit
    attempt.signal.addEventListener('abort', () => {
      signal.removeEventListener('abort', end)
      limit?.cancel()
    })
    return attempt
  }

  /** A node reads a partition for us. */
  subscribed(): void {
    this.#failures = 0
    this.#limit?.cancel()
  }

  /** Undamaged records have arrived. */
  received(): void {
    this.#corrupt = 0
  }

  /** @throws the error where another try does not help these partitions */
  check(error: MillraceError, cursors: readonly PartitionCursor[]): void {
    const { now, connectTimeoutMs } = this.#context
    if (error.code === 'TOPIC_REPLACED') throw this.#options.identity.replaced(error)
    if (!isTransient(error)) throw error
    if (error.code === 'CORRUPT_BATCH' && ++this.#corrupt >= CORRUPT_MAX) throw error
    if (cursors.some(({ partition }) => this.#repairs.isOver(error, this.#context, partition))) throw error
    const isLate = ({ startOffset, firstAskedAt = now() }: PartitionCursor): boolean =>
      startOffset === undefined && now() - firstAskedAt >= connectTimeoutMs
    if (cursors.some(isLate)) throw error
  }

  /** The node at `url` cannot read one partition of a stream. It may be cut off, so the next stream goes to another one. */
  partitionFailed(error: MillraceError, url: string, { partition }: PartitionCursor): void {
    this.#lastError = error
    this.#context.directory.forgetLeader(this.#options.topic, partition, url)
  }

  /** Reports the failure of the stream at `url`, and waits before the next try. The first one is made at once. */
  async wait(error: MillraceError, url: string | undefined, cursors: readonly PartitionCursor[]): Promise<void> {
    const { topic, signal } = this.#options
    this.#lastError = error
    // Twice in a row without an answer of the node: it cannot be reached there.
    const why = this.#failures > 0 ? error : undefined
    if (url !== undefined) {
      for (const { partition } of cursors) this.#context.directory.forgetLeader(topic, partition, url, why)
    }
    if (++this.#failures > 1) await sleep(backoffMs(this.#failures - 1, Math.random(), BACKOFF), signal)
  }
}
