/** Decides whether a failed read stream is retried with backoff or ends the read, and updates the cached leaders. */
import type { MillraceError } from '@millrace/record'
import { backoffMs } from '../base/backoff.ts'
import { sleep } from '../base/cancellation.ts'
import { type TimeLimit, timeLimit } from '../base/running-clock.ts'
import { isTransient } from '../transport/rpc-error.ts'
import type { PartitionCursor } from './partition-cursor.ts'
import type { ReaderContext, StreamOptions } from './reader-context.ts'
import { RepairWait } from './repair-wait.ts'
import { BACKOFF, unanswered } from './until-answered.ts'

/** Maximum attempts for a corrupt frame. It is retried because it may have been damaged in transit. */
const CORRUPT_MAX = 3

export class StreamRetry {
  readonly #context: ReaderContext
  readonly #options: StreamOptions
  readonly #repairs = new RepairWait()
  /** Timeout of the read's first connection. */
  #limit: TimeLimit | undefined
  #lastError: MillraceError | undefined
  #failures = 0
  #corrupt = 0

  constructor(context: ReaderContext, options: StreamOptions) {
    this.#context = context
    this.#options = options
  }

  /** Consecutive stream failures since the last successful subscription. */
  get failures(): number {
    return this.#failures
  }

  /**
   * Starts an attempt to read these partitions. The returned controller aborts when the read ends, or if no partition
   * is subscribed within `connectTimeoutMs` of the first attempt. The caller must always abort it afterwards.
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

  /** Called when a node has accepted the subscription to a partition. */
  subscribed(): void {
    this.#failures = 0
    this.#limit?.cancel()
  }

  /** Called when intact records arrive. */
  received(): void {
    this.#corrupt = 0
  }

  /** Rethrows the error if it is permanent, or if the retries for these partitions are exhausted. */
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

  /**
   * Notes that the node at `url` cannot serve one partition of a read RPC. The node may be cut off, so the next attempt
   * goes to another.
   */
  partitionFailed(error: MillraceError, url: string, { partition }: PartitionCursor): void {
    this.#lastError = error
    this.#context.directory.forgetLeader(this.#options.topic, partition, url)
  }

  /** Records the failure of the stream at `url` and backs off. The first retry is immediate. */
  async wait(error: MillraceError, url: string | undefined, cursors: readonly PartitionCursor[]): Promise<void> {
    const { topic, signal } = this.#options
    this.#lastError = error
    // Mark the address as unreachable only after the second consecutive failure.
    const why = this.#failures > 0 ? error : undefined
    if (url !== undefined) {
      for (const { partition } of cursors) this.#context.directory.forgetLeader(topic, partition, url, why)
    }
    if (++this.#failures > 1) await sleep(backoffMs(this.#failures - 1, Math.random(), BACKOFF), signal)
  }
}
