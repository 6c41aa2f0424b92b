/** What scheduled records need of their partition, and of other partitions. */
import type { PurgeRow } from '@millrace/proto'
import type { CoreMachine } from '../../../partition/core-machine.ts'
import type { CoreReplica } from '../../../partition/core-replica.ts'
import type { AppendBatch, Appended } from '../../../partition/partition.ts'
import type { ResultsOfJobs } from '../../groups/reads/groups-replica.ts'
import type { PartitionConsumers } from '../../groups/state/partition-consumers.ts'
import type { PartitionSchedules } from '../state/partition-schedules.ts'

type Names = 'topic' | 'partition' | 'group' | 'name'
type Leadership = 'handle' | 'leading' | 'level'

export interface SchedulesReplica extends Pick<CoreReplica, Names | Leadership | 'trimOffset'> {
  readonly machine: SchedulesMachine
}

interface SchedulesMachine extends Pick<CoreMachine, 'logStartOffset' | 'nextOffset' | 'losses' | 'forgottenAt'> {
  readonly schedules: PartitionSchedules
  /** A recurring schedule may wait until a consumer group has finished its previous record, results included. */
  readonly consumers: PartitionConsumers
  readonly results: Pick<ResultsOfJobs, 'inTransit'>
  /** Scheduled records are copied out of the entries that a purge must remove. */
  readonly erasures: { readonly purge: Pick<PurgeRow, 'index'> }
}

/** A query for which of the given records a consumer group has not finished. */
export interface UnfinishedQuery {
  readonly group: string
  readonly partition: number
  readonly offsets: readonly number[]
}

export interface SchedulePeers {
  /** Appends scheduled records whose keys have moved to another partition. */
  append(topic: string, partition: number, batch: AppendBatch): Promise<Appended>
  /**
   * Asks another partition which records a consumer group has not finished. Served by `ScheduleHost.findUnfinished`.
   */
  findUnfinished(topic: string, question: UnfinishedQuery): Promise<readonly number[]>
}
