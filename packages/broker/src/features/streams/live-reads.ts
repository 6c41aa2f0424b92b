/** The live stream reads on this node. They share one timer, and one underlying read (feed) per partition. */
import { MillraceError } from '@millrace/record'
import { clearInterval, performance, setInterval } from '@millrace/record/real-timers'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { countReads } from '../../core/read/open-reads.ts'
import { LiveRead, type LiveReadOptions } from './live-read.ts'
import { StreamFeed } from './stream-feed.ts'
import type { StreamRef } from './streams.ts'

const TICK_MS = 250
/**
 * How long the shared read of a partition stays open after its last reader has left, since long-polling clients return.
 */
const UNUSED_MS = 10_000

export class LiveReads {
  readonly #context: BrokerContext
  /** The partition reads that this node's live stream readers share, by Raft group id. */
  readonly #feeds = new Map<number, { readonly feed: StreamFeed; usedAtMs: number }>()
  /** Open live reads, each with the handle that counts it towards the node's read limit. */
  readonly #reads = new Map<LiveRead, Disposable>()
  #timer: NodeJS.Timeout | undefined

  constructor(context: BrokerContext) {
    this.#context = context
    const stop = (): void => {
      for (const { feed } of this.#feeds.values()) feed.close(this.#stopped())
    }
    context.stopping.addEventListener('abort', stop, { once: true })
  }

  /** @throws MillraceError THROTTLED, SHUTTING_DOWN */
  open(stream: StreamRef, options: Omit<LiveReadOptions, 'stream' | 'feed' | 'onClose'>): LiveRead {
    if (this.#context.stopping.aborted) throw this.#stopped()
    const counted = countReads(this.#context, 1)
    const read = new LiveRead({ ...options, stream, feed: this.#feedOf(stream), onClose: this.#forget })
    this.#reads.set(read, counted)
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS).unref()
    return read
  }

  readonly #forget = (read: LiveRead): void => {
    this.#reads.get(read)?.[Symbol.dispose]()
    this.#reads.delete(read)
  }

  #feedOf({ topic, partition }: StreamRef): StreamFeed {
    const { group } = topic.partitions[partition]!
    const known = this.#feeds.get(group)?.feed
    const feed = known === undefined || known.isOver ? new StreamFeed(this.#context, topic, partition) : known
    this.#feeds.set(group, { feed, usedAtMs: performance.now() })
    return feed
  }

  #tick(): void {
    const nowMs = performance.now()
    for (const read of this.#reads.keys()) read.tick(nowMs)
    for (const [group, known] of this.#feeds) {
      if (!known.feed.isUnused) known.usedAtMs = nowMs
      else if (nowMs - known.usedAtMs >= UNUSED_MS) known.feed.close(undefined)
      if (known.feed.isOver) this.#feeds.delete(group)
      else known.feed.tick(nowMs)
    }
    if (this.#feeds.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  #stopped(): MillraceError {
    return new MillraceError('SHUTTING_DOWN', `node ${this.#context.nodeId} is stopping`)
  }
}
