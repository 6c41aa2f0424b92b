/**
 * What retention must do with a log that has copies of results. The jobs alone must stay below `retentionBytes`, and nobody may
 * seek or remove records, so that only copies push them out.
 */
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { SEGMENT_BYTES_MAX } from '../cluster/sim-node.ts'
import type { Committed } from '../cluster/sim-partition.ts'
import type { Workload } from '../workloads/workload.ts'

const PASS_MS = 200

/** For a topic with one partition. */
export class CopyRetention implements Workload {
  readonly #cluster: SimCluster
  readonly #group: number
  /** By offset: the bytes of all entries up to the job. */
  readonly #bytesToJob: number[] = []
  /** The same up to the last copy. */
  #bytesToCopy = 0
  #bytes = 0
  #lastItem = 0
  #endedBefore = 0

  constructor(cluster: SimCluster, group: number) {
    this.#cluster = cluster
    this.#group = group
    cluster.onCommitted.push(committed => this.#committed(committed))
    // The regular passes would seldom meet results in transit.
    cluster.world.repeat(PASS_MS, () => void cluster.partitions[0]!.leader.process.features.retention.runPass())
  }

  unfinished(): string | undefined {
    const { partitions, settings } = this.#cluster
    const start = partitions[0]!.state.logStartOffset
    const bytes = this.#bytesToCopy - (this.#bytesToJob[start] ?? this.#bytes)
    // Only whole segments are removed, and their last entry may exceed their size.
    const isWithin = bytes < settings.retentionBytes + 2 * SEGMENT_BYTES_MAX
    return isWithin ? undefined : `job ${start} is kept, ${bytes} bytes before the last copy of a result`
  }

  #committed({ partition: { state }, frame, records }: Committed): void {
    const start = state.logStartOffset
    invariant(start <= this.#endedBefore, 'copies of results push out no job that has not ended', () => {
      return `the log starts at ${start}, and job ${this.#endedBefore} is open`
    })
    const { items, lastNumber } = state.results.tables.outbox
    const inTransit = [...items.all.values()].flatMap(({ job }) => job?.offset ?? [])
    this.#endedBefore = Math.min(state.consumers.get(this.#group)?.firstUnsettled ?? 0, ...inTransit)
    this.#bytes += frame.bytes.length
    this.#bytesToJob.push(...records.map(() => this.#bytes))
    if (lastNumber > this.#lastItem) this.#bytesToCopy = this.#bytes
    this.#lastItem = lastNumber
  }
}
