/** Redelivers failed or postponed records immediately, skipping their delay. */
import type { ConsoleService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { PartitionMethod } from '../../core/cluster/node-call.ts'
import { findGroup } from './group-admin.ts'
import { inOneOrAll } from './group-moves.ts'

/** @throws MillraceError INVALID_ARGUMENT; UNSUPPORTED below feature level 9 */
export const retryNow: PartitionMethod<typeof ConsoleService.method.retryNow> = {
  split: (context, request) => {
    if (request.offsets.length > 0 && request.partition === undefined)
      throw new MillraceError('INVALID_ARGUMENT', 'offsets: they apply to one partition, so name one')
    return inOneOrAll(context, request)
  },
  handle: async (context, partition, request) => {
    const { group } = await findGroup(context, request)
    const { host } = partition.groups
    const wanted = new Set(request.offsets.map(Number))
    const offsets = [...(host.state(group.id)?.listed ?? [])]
      .filter(([offset, { dueMs }]) => dueMs !== undefined && (wanted.size === 0 || wanted.has(offset)))
      .map(([offset]) => offset)
      .sort((a, b) => a - b)
    if (offsets.length > 0) await host.retryNow(group, offsets)
    return { retried: offsets.length }
  },
  join: answers => ({ retried: answers.reduce((sum, { retried = 0 }) => sum + retried, 0) }),
}
