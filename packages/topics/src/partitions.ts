/** Partitions with their consumer groups, schedules, keys, results and retention: the parts that the simulator runs. */
export {
  type AddressedRecords,
  decodePartitionCommand,
  encodePartitionCommand,
  type Flow,
  type FlowCondition,
  FlowState,
  scheduleCommand,
  type TransferRequest,
} from '@millrace/proto'
export { ClusterLevel } from './base/cluster-level.ts'
export { TOPIC_LIMITS } from './base/topic-limits.ts'
export { WORK_SIZES } from './base/work-sizes.ts'
export type { CatalogueCommand } from './catalogue/catalogue-command.ts'
export { CatalogueState } from './catalogue/catalogue-state.ts'
export { MOVED_IDS_LEVEL } from './catalogue/feature-levels.ts'
export { type ReplicaPlan, WantedReplicas } from './catalogue/wanted-replicas.ts'
export { MemoryStateStore } from './checkpoints/memory-state-store.ts'
export type { StateEntry, StoredState } from './checkpoints/state-store.ts'
export type { AppliedChange } from './consumers/state/partition-consumers.ts'
export type { MemberChannel } from './delivery/active-group.ts'
export { ConsumerGroups } from './delivery/consumer-groups.ts'
export type { ConsumerHost } from './delivery/consumer-host.ts'
export type { KeyStore } from './keys/key-store.ts'
export type { KeyWait } from './keys/key-waiters.ts'
export { MemoryKeyStore } from './keys/memory-key-store.ts'
export { NodeKeys } from './keys/node-keys.ts'
export type {
  AppendBatch,
  AppendDone,
  Appended,
  KeyCondition,
  KeyReadResult,
  KeyRecord,
} from './partition/partition.ts'
export { PartitionMachine } from './partition/partition-machine.ts'
export { PartitionReplica } from './partition/partition-replica.ts'
export { kafkaProducerId } from './partition/producer-sequence.ts'
export { RESULTS_LEVEL } from './results/partition-results.ts'
export { RESULT_LIMITS } from './results/result-limits.ts'
export { Retention } from './retention/retention.ts'
export { recordHash } from './schedules/record-hash.ts'
export type { ScheduleHost } from './scheduling/schedule-host.ts'
export { Schedules } from './scheduling/schedules.ts'
export { ClusterTime } from './time/cluster-time.ts'
export { RecordAges } from './time/record-ages.ts'
export { Results } from './transfers/results.ts'
export type { ResultsHost } from './transfers/results-host.ts'
