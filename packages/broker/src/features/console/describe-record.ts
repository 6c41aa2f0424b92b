/** Reports the state of one record in every consumer group of its topic. */
import { type ConsoleService, GroupService } from '@millrace/proto'
import type { Run } from '../../core/cluster/node-call.ts'

const GROUPS_MAX = 100
/** Consumer groups queried concurrently. */
const CONCURRENT_GROUPS = 16

const { findRecord, listGroups } = GroupService.method

export const describeRecord: Run<typeof ConsoleService.method.describeRecord> = async (context, request, call) => {
  const { topic, partition, offset } = request
  const options = { signal: call.signal, ...(call.access !== undefined && { access: call.access }) }
  const known = (await context.call(listGroups, { topic }, options)).groups.slice(0, GROUPS_MAX)
  const groups = []
  for (let at = 0; at < known.length; at += CONCURRENT_GROUPS) {
    const some = known.slice(at, at + CONCURRENT_GROUPS).map(async ({ group }) => {
      return { group, found: await context.call(findRecord, { topic, group, partition, offset }, options) }
    })
    groups.push(...(await Promise.all(some)))
  }
  return { groups }
}
