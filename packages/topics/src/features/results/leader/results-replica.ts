/** What outboxes and flows need of their partition, and of other partitions. */
import type {
  CloseJobsRequest,
  CloseJobsResponse,
  LastTransfer,
  ReportJobsRequest,
  ReportJobsResponse,
  TransferRequest,
} from '@millrace/proto'
import type { FlowName } from '@millrace/record'
import type { CoreMachine } from '../../../partition/core-machine.ts'
import type { CoreReplica } from '../../../partition/core-replica.ts'
import type { PartitionConsumers } from '../../groups/state/partition-consumers.ts'
import type { PartitionResults } from '../state/partition-results.ts'

type Names = 'topic' | 'partition' | 'group' | 'name'
type Leadership = 'handle' | 'leading' | 'term' | 'level' | 'usable'

export interface ResultsReplica extends Pick<CoreReplica, Names | Leadership | 'read' | 'readRefusal'> {
  readonly machine: ResultsMachine
}

interface ResultsMachine extends Pick<CoreMachine, 'applied' | 'losses'> {
  readonly results: PartitionResults
  readonly consumers: PartitionConsumers
}

export interface ResultPeers {
  /** Delivers outbox items to their target partition. Served by `ResultsHost.receive`. */
  transfer(request: TransferRequest): Promise<LastTransfer>
  /** Reports job counts to the home of their flows. Served by `FlowLeader.report`. */
  reportJobs(request: ReportJobsRequest): Promise<ReportJobsResponse>
  /** Notifies a partition with jobs that their flows have ended. Served by `ResultsHost.closeJobs`. */
  closeJobs(request: CloseJobsRequest): Promise<CloseJobsResponse>
  /** Asks a flow's home for its outer flow. Served by `FlowLeader.outerOf`. */
  findOuterFlow(flow: FlowName): Promise<string | undefined>
}
