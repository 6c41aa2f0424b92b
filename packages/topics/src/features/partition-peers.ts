/** The calls that features make from one partition to the leader of another, or to another replica. */

import type {
  CloseJobsRequest,
  CloseJobsResponse,
  LastTransfer,
  ReportJobsRequest,
  ReportJobsResponse,
  TransferRequest,
} from '@millrace/proto'
import type { ConsumerGroupInfo } from '../catalogue/consumer-group-info.ts'
import type { AppendBatch, Appended } from '../partition/partition.ts'
import type { KeptRequest } from './compaction/replica/file-source.ts'
import type { KeyAnswer, KeyQuery } from './groups/dispatch/moved-keys.ts'
import type { IdAnswer, IdQuery } from './ids/identified-appends.ts'
import type { KeyPosition } from './keys/condition-bases.ts'
import type { UnfinishedQuery } from './schedules/leader/overlaps.ts'

/**
 * The broker implements these calls as RPCs, and the simulator with injected faults. Each call rejects within seconds
 * if there is no response, and may be retried.
 */
export interface PartitionPeers {
  /** Appends scheduled records whose keys have moved to another partition. */
  append(topic: string, partition: number, batch: AppendBatch): Promise<Appended>
  /** Answered by `Partition.findIds`. */
  findIds(topic: string, question: IdQuery): Promise<IdAnswer>
  /** Finds each key's newest record in these partitions. Answered by `Partition.latest`. */
  findKeys(
    topic: string,
    partitions: readonly number[],
    keys: readonly Uint8Array[],
  ): Promise<readonly (KeyPosition | undefined)[]>
  /** Answered by `ScheduleHost.findUnfinished`. */
  findUnfinished(topic: string, question: UnfinishedQuery): Promise<readonly number[]>
  /** Answered by `ConsumerHost.openKeys`. */
  openKeys(group: ConsumerGroupInfo, question: KeyQuery): Promise<KeyAnswer>
  /** Answered by `ResultsHost.receive`. */
  transfer(request: TransferRequest): Promise<LastTransfer>
  /** Answered by `FlowLeader.report`. */
  reportJobs(request: ReportJobsRequest): Promise<ReportJobsResponse>
  /** Answered by `ResultsHost.closeJobs`. */
  closeJobs(request: CloseJobsRequest): Promise<CloseJobsResponse>
  /** Answered by `Compaction.readKept` on that node. */
  readKept(node: number, request: KeptRequest): Promise<Uint8Array>
}
