/** The feature level at which a cluster can store what Kafka clients send. */
import { ConsumerGroupChangeSchema, type StoredPart } from '@millrace/proto'
import type { ClusterLevel } from './cluster-level.ts'

/**
 * A protobuf field that stands in for all Kafka features in feature level checks. Some of them, such as per-record
 * sequence numbers and widely spread timestamps in a record set, have no field of their own.
 */
export const KAFKA_FORMS: StoredPart = ConsumerGroupChangeSchema.field.commit

/** Whether the records of one set may be more than 24 days apart. */
export function allowsAnyTimes(level: ClusterLevel): boolean {
  return level.allows(KAFKA_FORMS)
}
