/** Distinguishes the schedule commands from each other and from record sets, without decoding them. */
import { PartitionCommandSchema, type StoredPart } from '@millrace/proto'

const { schedule, scheduleWithRules } = PartitionCommandSchema.field

/** Identifies a schedule command by its first protobuf tag. Undefined for any other payload. */
export function scheduleFieldOf(payload: Uint8Array): StoredPart | undefined {
  if (payload[1] !== 0x01) return undefined
  if (payload[0] === 0xa2) return schedule
  return payload[0] === 0xe2 ? scheduleWithRules : undefined
}
