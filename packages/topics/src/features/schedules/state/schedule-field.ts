/** Tells the commands that clients send from each other and from record sets, without decoding them. */
import { PartitionCommandSchema, type StoredPart } from '@millrace/proto'

const { schedule, scheduleWithRules } = PartitionCommandSchema.field

/** The field with which the payload begins, by its tag; undefined: it is no command that schedules records. */
export function scheduleFieldOf(payload: Uint8Array): StoredPart | undefined {
  if (payload[1] !== 0x01) return undefined
  if (payload[0] === 0xa2) return schedule
  return payload[0] === 0xe2 ? scheduleWithRules : undefined
}
