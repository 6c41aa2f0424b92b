/** Checks the per-key limits of a consumer group against the committed entries. */
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed } from '../cluster/sim-partition.ts'
import type { World } from '../cluster/world.ts'
import { changeOf } from './group-checks.ts'

/** Entries have whole milliseconds. */
const ROUNDING_MS = 1

export class KeyLimitChecks {
  readonly #cluster: SimCluster
  readonly #world: World
  readonly #group: ConsumerGroupInfo
  /** By term and key: the times of the entries that have handed out its records, by fence and offset. */
  readonly #handedOutMs = new Map<string, Map<string, number>>()

  constructor(cluster: SimCluster, group: ConsumerGroupInfo) {
    this.#cluster = cluster
    this.#world = cluster.world
    this.#group = group
  }

  committed(committed: Committed): void {
    const { partition, frame } = committed
    const { started = [], ended = [] } = changeOf(committed, this.#group.id)?.effect ?? {}
    // These may never have begun.
    for (const { fence, offsets } of ended.filter(({ outcome }) => outcome === 'returned' || outcome === 'superseded'))
      for (const times of this.#handedOutMs.values()) for (const offset of offsets) times.delete(`${fence}/${offset}`)
    for (const { fence, records } of started)
      for (const offset of records.keys()) {
        const { key } = partition.records[offset]!
        if (key === undefined) continue
        this.#checkConcurrency(key)
        this.#checkPutOff(committed, key)
        this.#checkRate(
          `${key} in term ${frame.header.term} of partition ${partition.number}`,
          `${fence}/${offset}`,
          frame.header.timestamp,
        )
      }
  }

  /** Also across changes of leaders, and across the partitions of a key that has moved. */
  #checkConcurrency(key: string): void {
    const { keyConcurrency = 0, id } = this.#group
    if (keyConcurrency === 0) return
    const held = this.#cluster.partitions.flatMap(({ number, state, records: stored }) =>
      [...(state.consumers.get(id)?.handOuts.values() ?? [])]
        .flatMap(({ records }) => records.offsets())
        .filter(offset => offset >= state.logStartOffset && stored[offset]!.key === key)
        .map(offset => `${number}/${offset}`),
    )
    if (held.length === keyConcurrency) this.#world.count('keys at their limit')
    invariant(held.length <= keyConcurrency, 'members hold no more records of a key than its limit', () => {
      return `${key}: ${held.join(', ')}`
    })
  }

  #checkPutOff({ partition, frame }: Committed, key: string): void {
    for (const [offset, { holdsKey, dueMs = 0 }] of partition.state.consumers.get(this.#group.id)!.listed) {
      if (holdsKey !== true || dueMs <= frame.header.timestamp + ROUNDING_MS) continue
      this.#world.count('hand-outs beside a key that is put off')
      invariant(
        partition.records[offset]!.key !== key,
        'a key that is put off gets no records',
        () => `${key}: ${offset}`,
      )
    }
  }

  /** In any span of time a leader hands out what the rate allows, and a burst. */
  #checkRate(name: string, attempt: string, timeMs: number): void {
    const { keyRatePerSecond = 0 } = this.#group
    if (keyRatePerSecond === 0) return
    const byAttempt = (this.#handedOutMs.get(name) ?? new Map<string, number>()).set(attempt, timeMs)
    this.#handedOutMs.set(name, byAttempt)
    const times = [...byAttempt.values()]
    const burst = Math.max(1, keyRatePerSecond / 10)
    const isTooFast = times.some((sinceMs, at) => {
      return times.length - at > burst + ((timeMs - sinceMs + ROUNDING_MS) * keyRatePerSecond) / 1_000
    })
    invariant(!isTooFast, 'a key gets no more records than its rate allows', () => `${name}: ${times.join(', ')}`)
  }
}
