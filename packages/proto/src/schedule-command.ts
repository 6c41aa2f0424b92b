/** The command by which a client schedules records. It does not need the schemas of other commands. */
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { ScheduleCommandSchema, type ScheduledRecordsSchema } from './gen/millrace/v1alpha1/schedules_pb.ts'

type Records = MessageInitShape<typeof ScheduledRecordsSchema>

export function scheduleCommand(value: Records): { case: 'schedule' | 'scheduleWithRules'; value: Records } {
  const hasRules = value.schedules?.some(({ rules }) => rules !== undefined)
  return { case: hasRules ? 'scheduleWithRules' : 'schedule', value }
}

/** @returns the bytes of a `PartitionCommand` */
export function encodeScheduleCommand(value: Records): Uint8Array {
  return toBinary(ScheduleCommandSchema, create(ScheduleCommandSchema, { command: scheduleCommand(value) }))
}
