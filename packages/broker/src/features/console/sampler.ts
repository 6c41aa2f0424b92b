/** Samples this node's counters and the partitions that it leads. Rates are differences between consecutive samples. */
import { performance } from 'node:perf_hooks'
import { wallMs } from '@millrace/record/real-timers'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { bytesOfLog } from '../../core/problems/seen-replicas.ts'
import type { GroupTotalsReader } from '../groups/group-totals.ts'
import type { Sample } from './history.ts'

type Context = Pick<BrokerContext, 'counters' | 'logStore' | 'nodeId' | 'topics'>

type Add = (series: string, value: number) => void

export class Sampler {
  readonly #context: Context
  readonly #groups: GroupTotalsReader
  #totals = new Map<string, number>()
  #sampledMs: number | undefined
  #appendCounts: Float64Array
  #loop = performance.eventLoopUtilization()

  constructor(context: Context, groups: GroupTotalsReader) {
    this.#context = context
    this.#groups = groups
    this.#appendCounts = context.counters.appendSeconds.counts()
  }

  /**
   * Samples all of the console's time series.
   * @param nowMs monotonic time
   */
  async sample(nowMs: number): Promise<readonly Sample[]> {
    const before = this.#totals
    const totals = new Map<string, number>()
    const seconds = (nowMs - (this.#sampledMs ?? nowMs)) / 1_000
    const samples: Sample[] = []
    const rate = (series: string, total: number): void => {
      totals.set(series, total)
      // A counter without a previous sample started at 0.
      if (seconds > 0) samples.push({ series, value: Math.max(0, total - (before.get(series) ?? 0)) / seconds })
    }
    const value = (series: string, now: number): void => void samples.push({ series, value: now })
    this.#ofNode(rate, value, seconds === 0)
    this.#ofTopics(rate, value)
    for (const totalsOfGroup of (await this.#groups.read()).values()) {
      const { topic, group, doneHere, unsettled, parked, oldestMs, members } = totalsOfGroup
      const name = `group/${topic}/${group}`
      value(`${name}/open`, unsettled)
      value(`${name}/parked`, parked)
      value(`${name}/oldest`, oldestMs === Number.POSITIVE_INFINITY ? 0 : Math.max(0, wallMs() - oldestMs) / 1_000)
      value(`${name}/members`, members.size)
      rate(`${name}/done`, doneHere)
    }
    this.#totals = totals
    this.#sampledMs = nowMs
    return samples
  }

  /**
   * Samples the node-wide metrics.
   * @param isFirst whether this is the first sample, which has no baseline
   */
  #ofNode(rate: Add, value: Add, isFirst: boolean): void {
    const { counters, logStore, nodeId } = this.#context
    const name = `node/${nodeId}`
    rate(`${name}/appended`, counters.recordsAppended)
    rate(`${name}/read`, counters.recordsRead)
    rate(`${name}/refused`, counters.appendsRefused)
    const loop = performance.eventLoopUtilization()
    if (!isFirst) {
      value(`${name}/p99`, counters.appendSeconds.quantileSince(this.#appendCounts, 0.99) ?? 0)
      value(`${name}/busy`, performance.eventLoopUtilization(loop, this.#loop).utilization || 0)
    }
    this.#appendCounts = counters.appendSeconds.counts()
    this.#loop = loop
    value(`${name}/memory`, process.memoryUsage.rss())
    value(`${name}/connections`, counters.connections + counters.kafkaConnections)
    if (logStore === undefined) return
    const { diskFreeBytes } = logStore.stats()
    if (Number.isFinite(diskFreeBytes)) value(`${name}/free`, diskFreeBytes)
  }

  #ofTopics(rate: Add, value: Add): void {
    const { counters, topics } = this.#context
    const bytes = new Map<string, number>()
    for (const { topic, handle } of topics.replicas()) {
      if (topic === '' || !handle.leading) continue
      bytes.set(topic, (bytes.get(topic) ?? 0) + bytesOfLog(handle))
    }
    const { released } = topics.schedules
    for (const { name } of topics.list()) {
      rate(`topic/${name}/appended`, (counters.topicRecords.get(name) ?? 0) + (released.get(name) ?? 0))
      const size = bytes.get(name)
      if (size !== undefined) value(`topic/${name}/bytes`, size)
    }
  }
}
