/** The record ids of one partition: finds duplicates among appends, and answers the leaders of other partitions. */
import type { CoreReplica } from '../../partition/core-replica.ts'
import type { PartitionResults } from '../results/state/partition-results.ts'
import { DuplicateJobs } from './duplicate-jobs.ts'
import { type IdAnswer, IdentifiedAppends, type IdQuery, type OtherPartitions } from './identified-appends.ts'
import type { RecordIds } from './record-ids.ts'

export interface IdsReplica extends Pick<CoreReplica, 'topic' | 'partition' | 'handle' | 'level' | 'frameAt'> {
  readonly machine: {
    readonly ids: RecordIds['known']
    readonly results: Pick<PartitionResults, 'tables'>
  }
}

export class PartitionIds {
  readonly appends: IdentifiedAppends
  readonly jobs: DuplicateJobs
  readonly #replica: IdsReplica
  readonly #timeMs: () => number

  /** @param others undefined if no other partition can have had the keys of this one */
  constructor(replica: IdsReplica, timeMs: () => number, others: OtherPartitions | undefined) {
    const { topic, partition, handle, machine } = replica
    this.#replica = replica
    this.#timeMs = timeMs
    this.appends = new IdentifiedAppends({
      topic,
      partition,
      handle,
      find: (_, hash) => machine.ids.get(hash, timeMs()),
      others,
    })
    this.jobs = new DuplicateJobs({
      trackedFlowOf: offset => machine.results.tables.jobs.flowOf(offset),
      isOrphan: (offset, { topic }) => offset < (machine.results.tables.deletedTopics.get(topic)?.endOffset ?? 0),
      frameAt: offset => replica.frameAt(offset),
      inFlight: id => this.appends.inFlight(id),
    })
  }

  /** The number of unexpired record ids. */
  get size(): number {
    const { machine, level } = this.#replica
    return machine.ids.recentlyNeeded(this.#timeMs(), level.current)
  }

  /**
   * Looks up recently stored record ids for the leader of another partition. Leader only.
   *
   * @throws MillraceError NOT_LEADER, NO_LEADER, LEADER_STARTING, PARTITION_HALTED
   */
  async find(question: IdQuery): Promise<IdAnswer> {
    const places = await this.appends.answer(question)
    if (question.withFlows !== true) return places
    const flows = await this.jobs.flowsAt(places.flatMap(place => place?.offset ?? []))
    return places.map(place => place && { ...place, flow: flows.get(place.offset) })
  }
}
