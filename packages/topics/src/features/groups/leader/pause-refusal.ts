/** Decides whether a partition's leader accepts the pause of a key. */
import { ConsumerGroupChangeSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { ConsumerGroupInfo } from '../../../catalogue/consumer-group-info.ts'
import type { MemoryAccount } from '../../../memory/memory-account.ts'
import type { GroupsReplica } from '../reads/groups-replica.ts'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import type { KeyId } from '../tables/paused-keys.ts'

/** @returns INVALID_ARGUMENT, THROTTLED, UNSUPPORTED or CHANGE_IN_PROGRESS; undefined if the key may be paused */
export function pauseRefusal(
  { name, level, machine }: Pick<GroupsReplica, 'name' | 'level' | 'machine'>,
  group: ConsumerGroupInfo,
  key: KeyId,
  memory: MemoryAccount | undefined,
): MillraceError | undefined {
  const refusal = orderRefusal(group) ?? level.refusal(ConsumerGroupChangeSchema.field.pauses)
  const paused = machine.consumers.get(group.id)?.paused
  if (refusal !== undefined || paused === undefined || paused.has(key)) return refusal
  if (memory?.isOverShare('openRecords') === true) return memory.refusal('further paused keys')
  const max = CONSUMER_LIMITS.pausedKeysMax
  if (paused.size < max) return undefined
  const message = `group ${group.name} has ${max} paused keys in ${name}, which is the limit: resume or erase some`
  return new MillraceError('THROTTLED', message, { details: { limit: 'pausedKeysMax', max } })
}

/** A group that orders whole partitions cannot let one record pass another. */
export function orderRefusal({ name, order }: ConsumerGroupInfo): MillraceError | undefined {
  if (order !== 'partition') return undefined
  const message = `key: group ${name} has the order "partition", so it cannot pause one key; pause the whole group`
  return new MillraceError('INVALID_ARGUMENT', message)
}
