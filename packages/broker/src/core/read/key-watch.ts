/**
 * What a live read of one key waits with. Thousands of such reads are quiet most of the time, so they have no timers of their
 * own: one timer ticks for all that have the same idle time.
 */
import { clearInterval, setInterval } from '@millrace/record/real-timers'
import type { KeyWait, Partition } from '@millrace/topics'

const TICKS_PER_IDLE = 5

interface Ticker {
  readonly watches: Set<KeyWatch>
  readonly timer: NodeJS.Timeout
}

/** By idle time in ms. Only those that have watches. */
const tickers = new Map<number, Ticker>()

export class KeyWatch {
  /** Whether a record of the key may have come since `begin`, or something else has changed for the reader. */
  hasNews = false
  /** No record of the key that came since `begin` lies below this offset. */
  clearBelow = 0
  readonly #partition: Partition
  readonly #key: Uint8Array
  readonly #idleMs: number
  readonly #signal: AbortSignal
  #wait: KeyWait | undefined
  #quietTicks = 0
  #resolve: (() => void) | undefined
  readonly #wake = (): void => {
    this.#resolve?.()
    this.#resolve = undefined
  }

  constructor(partition: Partition, key: Uint8Array, idleMs: number, signal: AbortSignal) {
    this.#partition = partition
    this.#key = key
    this.#idleMs = idleMs
    this.#signal = signal
    tickerOf(idleMs).watches.add(this)
    // The generator that owns it is never ended if its reader leaves while it offers an event.
    signal.addEventListener('abort', this.#end, { once: true })
  }

  /** Whether the reader has got nothing for the idle time. */
  get isIdle(): boolean {
    return this.#quietTicks >= TICKS_PER_IDLE
  }

  /** Must be called before each read: a record that is applied during the read is news. @throws MillraceError UNSUPPORTED */
  begin(): void {
    const partition = this.#partition
    const { leading, term } = partition
    this.#wait?.cancel()
    this.hasNews = false
    this.#wait = partition.waitForKey(this.#key, () => {
      // A leader only trims what it has applied earlier, so the record that ends the wait is still in the log.
      if (leading && partition.leading && partition.term === term)
        this.clearBelow = Math.max(this.clearBelow, partition.logStartOffset)
      this.hasNews = true
      this.#wake()
    })
    this.clearBelow = 0
  }

  /** Resolves when there are news, the reader is idle, or the signal has fired. */
  next(): Promise<void> | undefined {
    if (this.hasNews || this.isIdle || this.#signal.aborted) return undefined
    return new Promise(resolve => {
      this.#resolve = resolve
    })
  }

  /** The reader has taken an event. */
  taken(): void {
    this.#quietTicks = 0
  }

  tick(): void {
    if (this.#wait?.isOver === false) this.clearBelow = this.#partition.highWatermark
    this.#quietTicks++
    if (this.isIdle) this.#wake()
  }

  [Symbol.dispose](): void {
    this.#end()
  }

  readonly #end = (): void => {
    this.#signal.removeEventListener('abort', this.#end)
    this.#wait?.cancel()
    this.#wake()
    const ticker = tickers.get(this.#idleMs)
    if (ticker?.watches.delete(this) !== true || ticker.watches.size > 0) return
    clearInterval(ticker.timer)
    tickers.delete(this.#idleMs)
  }
}

function tickerOf(idleMs: number): Ticker {
  const known = tickers.get(idleMs)
  if (known !== undefined) return known
  const watches = new Set<KeyWatch>()
  const tick = (): void => {
    for (const watch of watches) watch.tick()
  }
  const ticker = { watches, timer: setInterval(tick, idleMs / TICKS_PER_IDLE).unref() }
  tickers.set(idleMs, ticker)
  return ticker
}
