/**
 * Messages and services of Millrace, generated from proto/. Decoded `bytes` fields are views on the buffer of their
 * message.
 */

export * from './block-reasons.ts'
export { CONSUMER_ORDERS, orderName } from './consumer-orders.ts'
export { controlPage } from './control-page.ts'
export { encodeValues, valueAt } from './equal-values.ts'
export * from './erasable-keys.ts'
export * from './erasure-status.ts'
export { decodeDetails, encodeDetails } from './error-details.ts'
export * from './gen/millrace/v1alpha1/access_pb.ts'
export * from './gen/millrace/v1alpha1/backup_pb.ts'
export * from './gen/millrace/v1alpha1/checkpoint_rows_pb.ts'
export * from './gen/millrace/v1alpha1/cluster_pb.ts'
export * from './gen/millrace/v1alpha1/console_pb.ts'
export * from './gen/millrace/v1alpha1/erasure_pb.ts'
export * from './gen/millrace/v1alpha1/errors_pb.ts'
export * from './gen/millrace/v1alpha1/groups_pb.ts'
export * from './gen/millrace/v1alpha1/log_pb.ts'
export * from './gen/millrace/v1alpha1/partition_commands_pb.ts'
export * from './gen/millrace/v1alpha1/peer_pb.ts'
export * from './gen/millrace/v1alpha1/permissions_pb.ts'
export * from './gen/millrace/v1alpha1/rebuild_pb.ts'
export * from './gen/millrace/v1alpha1/record_pb.ts'
export * from './gen/millrace/v1alpha1/result_state_pb.ts'
export * from './gen/millrace/v1alpha1/results_pb.ts'
export * from './gen/millrace/v1alpha1/schedules_pb.ts'
export * from './gen/millrace/v1alpha1/state_pb.ts'
export * from './gen/millrace/v1alpha1/stream_state_pb.ts'
export * from './gen/millrace/v1alpha1/stream_steps_pb.ts'
export * from './gen/millrace/v1alpha1/streams_pb.ts'
export * from './gen/millrace/v1alpha1/topics_pb.ts'
export * from './group-warnings.ts'
export { type ListedRules, listedRules } from './listed-rules.ts'
export { decodeLogPosition, encodeLogPosition } from './log-position.ts'
export { countOffsets, decodeOffsets, decodeSpans, encodeOffsets, encodeSpans, type OffsetSpan } from './offset-runs.ts'
export { OPEN_RECORD_STATES, type OutcomeName, outcomeName, RECORD_OUTCOMES } from './open-record-states.ts'
export {
  decodePartitionCommand,
  encodePartitionCommand,
  encodeStoredCommand,
  type NewPartitionCommand,
} from './partition-command.ts'
export * from './plain-sought.ts'
export { decodeHeaders, encodeHeaders } from './record-headers.ts'
export { encodeScheduleCommand, scheduleCommand } from './schedule-command.ts'
export { AboveLevelError, encodeStored, type StoredPart, storedLevel, storedName } from './stored-message.ts'
export { type StreamDescription, streamDescription } from './stream-description.ts'
