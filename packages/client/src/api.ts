/** Exports shared by the Node client and the browser client. */
export type { TlsSources } from '@millrace/credentials/tls-sources'
export type { ErasureStatus, StreamDescription } from '@millrace/proto'
export type { LetterFailure } from '@millrace/proto/letter-failure'
export type {
  Flow,
  FlowProgress,
  FlowState,
  FlowSummary,
  JobCounts,
  OnParked,
  PartitionJobs,
} from '@millrace/proto/plain-flow'
export { type ErrorCode, type FlowName, LIMITS, MillraceError, type Outcome, type RecordHeader } from '@millrace/record'
export { bytes, type Codec, nullable, protobuf, text } from './base/codec.ts'
export { json, type StandardSchema } from './base/json-codec.ts'
export type { HandledRecord, SentRecords, Tracing } from './base/tracing.ts'
export type { Client } from './client.ts'
export {
  CALL_DEFAULTS,
  CLIENT_DEFAULTS,
  type ClientOptions,
  type ConnectOptions,
  type ConnectTarget,
  type Target,
} from './client-options.ts'
export type { ClientStatus } from './cluster/client-status.ts'
export type { ClusterDescription, ClusterNode } from './cluster/cluster-admin.ts'
export type { Routing } from './cluster/cluster-directory.ts'
export type { PartitionDescription, TopicConfig, TopicDescription } from './cluster/topic-admin.ts'
export type { BlockedKey, PauseOptions } from './features/groups/admin/blocked-keys.ts'
export type { FoundRecord, RecordName } from './features/groups/admin/found-record.ts'
export type {
  ConsumerGroup,
  GroupDescription,
  GroupPartition,
  MatchingOptions,
  ParkedOptions,
  ReleaseOptions,
  SeekOptions,
  SoughtPartition,
  TakeBackOptions,
} from './features/groups/admin/group-admin.ts'
export type { LatestOf } from './features/groups/admin/located-job.ts'
export type {
  FailedRecord,
  GroupMember,
  ListedKey,
  OpenRecord,
  OpenRecordsOptions,
  OpenRecordsPage,
  RecordReport,
} from './features/groups/admin/open-records.ts'
export type { WaitOptions } from './features/groups/admin/wait-for-job.ts'
export type { GatherOptions } from './features/groups/admin/whole-answer.ts'
export type { Confirmation } from './features/groups/consumer/confirmation.ts'
export type { Consumption } from './features/groups/consumer/consumption.ts'
export type { GroupDelivery, LaterOptions, NackOptions } from './features/groups/consumer/group-delivery.ts'
export type { GroupHandler, GroupWorker, RunOptions } from './features/groups/consumer/group-worker.ts'
export type { ConsumeOptions, ConsumeTopicsOptions } from './features/groups/consumer/join-topic.ts'
export type { DeadLetters, GroupSettings, GroupStart, NewGroupOptions } from './features/groups/group-options.ts'
export type { Report } from './features/groups/member/report-queue.ts'
export type { EraseAllInput, EraseOptions, EraseResult } from './features/keys/erasure.ts'
export type { Table, TableChange, TableOptions } from './features/keys/table.ts'
export type { AppendedTo } from './features/results/append-all-request.ts'
export type {
  AllJobsCondition,
  FlowCondition,
  FlowInput,
  LastRecordInput,
  ResultJobsCondition,
} from './features/results/flow.ts'
export type { CancelFlowOptions, EndedFlow, Flows, ListFlowsOptions } from './features/results/flows.ts'
export type { AckOptions, OutgoingInput, OutgoingRecord } from './features/results/outgoing-record.ts'
export type { Scheduled, ScheduleInput } from './features/schedules/schedule-input.ts'
export type {
  CancelAllInput,
  CancelInput,
  ScheduledRecord,
  TopicSchedules,
} from './features/schedules/topic-schedules.ts'
export type { Stream } from './features/streams/stream.ts'
export type { StreamItem } from './features/streams/stream-items.ts'
export type { ListStreamsOptions } from './features/streams/stream-list.ts'
export type {
  CreatedStream,
  CreateStreamOptions,
  ForkStreamOptions,
  StreamEnd,
  StreamFrom,
  StreamObserveOptions,
  StreamReadOptions,
} from './features/streams/stream-options.ts'
export type { StreamProgress } from './features/streams/stream-read.ts'
export type { Delivery, Processable } from './observe/delivery.ts'
export type { WindowLimits } from './observe/delivery-window.ts'
export type { Observation } from './observe/observation.ts'
export { type ProcessEachOptions, processEach } from './observe/process-each.ts'
export type { UndecodableHandler } from './observe/undecodable.ts'
export { type ValuesOptions, values } from './observe/values.ts'
export type { Compression } from './producer/append-batch.ts'
export { AppendManyError } from './producer/append-call.ts'
export type { Appended, AppendInput, HeadersInput } from './producer/append-input.ts'
export type { AppendManyOptions } from './producer/append-many.ts'
export type { Expectation, KeyExpectation, RecordPlace } from './producer/expectation.ts'
export { defaultPartitioner, type Partitioner } from './producer/route.ts'
export type { ReadFrom } from './reader/read-position.ts'
export type { ReceivedRecord } from './reader/received-record.ts'
export type { RecordList } from './reader/record-list.ts'
export type { ReadBatch } from './reader/topic-read.ts'
export type { LatestOptions, ObserveOptions, ReadOptions, StreamRecords, Topic, TopicOptions } from './topic.ts'
export type { TokenRefusal } from './transport/client-token.ts'
export type { Dial, Wire } from './transport/connection.ts'
