import type { ConsumerGroupInfo } from '../../../catalogue/consumer-group-info.ts'
import type { GroupsMachine } from './groups-replica.ts'

/**
 * The start offset of a consumer group that is new to the partition, or whose state was reset, as after lost entries.
 * May be below the log start.
 */
export function firstOffset(
  { id, start }: ConsumerGroupInfo,
  { machine, partition }: { readonly machine: Pick<GroupsMachine, 'consumers'>; readonly partition: number },
): number {
  return machine.consumers.interruptedAt(id)?.cursor ?? start[partition] ?? 0
}
