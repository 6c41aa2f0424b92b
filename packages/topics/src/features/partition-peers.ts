/** The calls that features make from one partition to the leader of another, or to another replica. */

import type {
  CloseJobsRequest,
  CloseJobsResponse,
  LastTransfer,
  ReportJobsRequest,
  ReportJobsResponse,
  TransferRequest,
} from '@millrace/proto'
import type { FlowName } from '@millrace/record'
import type { ConsumerGroupInfo } from '../catalogue/consumer-group-info.ts'
import type { AppendBatch, Appended } from '../partition/partition.ts'
import type { KeptRequest } from './compaction/files/kept-store.ts'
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
  /** Looks up record ids in another partition. Served by `Partition.findIds`. */
  findIds(topic: string, question: IdQuery): Promise<IdAnswer>
  /** Finds each key's newest record in these partitions. Answered by `Partition.latest`. */
  findKeys(
    topic: string,
    partitions: readonly number[],
    keys: readonly Uint8Array[],
  ): Promise<readonly (KeyPosition | undefined)[]>
  /**
   * Asks another partition which records a consumer group has not finished. Served by `ScheduleHost.findUnfinished`.
   */
  findUnfinished(topic: string, question: UnfinishedQuery): Promise<readonly number[]>
  /** Asks another partition which keys must wait for older records there. Served by `ConsumerHost.openKeys`. */
  openKeys(group: ConsumerGroupInfo, question: KeyQuery): Promise<KeyAnswer>
  /** Delivers outbox items to their target partition. Served by `ResultsHost.receive`. */
  transfer(request: TransferRequest): Promise<LastTransfer>
  /** Reports job counts to the home of their flows. Served by `FlowLeader.report`. */
  reportJobs(request: ReportJobsRequest): Promise<ReportJobsResponse>
  /** Notifies a partition with jobs that their flows have ended. Served by `ResultsHost.closeJobs`. */
  closeJobs(request: CloseJobsRequest): Promise<CloseJobsResponse>
  /** Asks a flow's home for its outer flow. Served by `FlowLeader.outerOf`. */
  findOuterFlow(flow: FlowName): Promise<string | undefined>
  /** Reads kept files from another node. Served by `Compaction.readKept`. */
  readKept(node: number, request: KeptRequest): Promise<Uint8Array>
}
