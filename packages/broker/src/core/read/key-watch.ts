/**
 * Waits for new records on behalf of a live read by key. Thousands of such reads are mostly idle, so all with the same
 * idle interval share one timer.
 */
import { clearInterval, setInterval } from '@millrace/record/real-timers'
import type { KeyWait, Partition } from '@millrace/topics'

const TICKS_PER_IDLE = 5

interface Ticker {
  readonly watches: Set<KeyWatch>
  readonly timer: NodeJS.Timeout
}

/** Timers shared by live reads by key, one per idle interval in ms. A timer is removed when its last read ends. */
const tickers = new Map<number, Ticker>()

export class KeyWatch {
  /**
   * Whether a record of the key may have arrived, or the partition's state has changed, since the reader began watching
   * the key.
   */
  hasChanged = false
  /**
   * A reader by key that has read the key's existing records may skip to this offset: all records appended below it
   * since then have other keys.
   */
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
    // Clean up on abort: if the reader disconnects during a `yield`, the owning generator never finishes.
    signal.addEventListener('abort', this.#end, { once: true })
  }

  /** Whether the reader has received nothing for the idle interval. */
  get isIdle(): boolean {
    return this.#quietTicks >= TICKS_PER_IDLE
  }

  /**
   * Starts watching for new records of the key. Call it before each read, so that records applied during the read are
   * not missed.
   * @throws MillraceError UNSUPPORTED
   */
  begin(): void {
    const partition = this.#partition
    const { leading, term } = partition.core
    this.#wait?.cancel()
    this.hasChanged = false
    this.#wait = partition.keys.wait(this.#key, () => {
      // This is the watched key's first record since the wait began. A leader trims only records that it applied
      // earlier, so nothing trimmed during the wait had the key, and the reader may skip to the log start.
      if (leading && partition.core.leading && partition.core.term === term)
        this.clearBelow = Math.max(this.clearBelow, partition.core.logStartOffset)
      this.hasChanged = true
      this.#wake()
    })
    this.clearBelow = 0
  }

  /** Resolves when the key may have a new record, a heartbeat is due, or the signal fires. */
  next(): Promise<void> | undefined {
    if (this.hasChanged || this.isIdle || this.#signal.aborted) return undefined
    return new Promise(resolve => {
      this.#resolve = resolve
    })
  }

  /** Resets the idle time after the reader has consumed an event. */
  taken(): void {
    this.#quietTicks = 0
  }

  tick(): void {
    if (this.#wait?.isOver === false) this.clearBelow = this.#partition.core.highWatermark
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
