/**
 * Per-node state for the console. A durable node collects it from startup, an in-memory node from the first console
 * visit, so that a broker in a unit test pays nothing.
 */
import { clearInterval, performance, setInterval, wallMs } from '@millrace/record/real-timers'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { RecordTimes } from '../../core/read/record-times.ts'
import { GroupTotalsReader } from '../groups/group-totals.ts'
import { Activity } from './activity.ts'
import { History } from './history.ts'
import { Sampler } from './sampler.ts'
import { SHORT } from './series.ts'

const WATCH_MS = 2_000

export class NodeConsole {
  readonly activity: Activity = new Activity()
  readonly history: History
  readonly groups: GroupTotalsReader
  /** Append times of each partition's newest record. */
  readonly newest: RecordTimes
  readonly #context: BrokerContext
  #sampler: Sampler | undefined
  /** Index of the sampling interval in which the last sample was taken. */
  #step = 0

  constructor(context: BrokerContext) {
    this.#context = context
    this.history = new History(context.settings.console.historyBytesMax)
    this.groups = new GroupTotalsReader(context.topics)
    this.newest = new RecordTimes(context.topics)
  }

  /** Starts sampling metrics and activity for the console, until the node stops. Idempotent. */
  watch(): void {
    const { settings, stopping } = this.#context
    if (this.#sampler !== undefined || !settings.console.enabled || stopping.aborted) return
    this.#sampler = new Sampler(this.#context, this.groups)
    const watching = setInterval(() => this.#sample(), WATCH_MS)
    watching.unref()
    stopping.addEventListener('abort', () => clearInterval(watching), { once: true })
    this.#sample()
  }

  #sample(): void {
    this.activity.watch(this.#context)
    // Align metric samples to wall-clock intervals, so that sums across nodes stay correct after a leader moves.
    const nowMs = wallMs()
    const step = Math.floor(nowMs / SHORT.stepMs)
    if (step === this.#step || this.#context.settings.console.historyBytesMax === 0) return
    this.#step = step
    this.#sampler!.sample(performance.now()).then(
      samples => this.history.add(nowMs, samples),
      (error: unknown) => this.#context.log.error({ err: error }, 'the history of this node has a gap'),
    )
  }
}
