/** Merges the recent events of all nodes for the console. */
import { create } from '@bufbuild/protobuf'
import { ClusterEventSchema, type ConsoleService, ListEventsResponseSchema } from '@millrace/proto'
import type { ScatterGatherMethod } from '../../core/cluster/node-call.ts'
import { otherNodes } from '../../core/cluster/other-nodes.ts'
import type { ActivityEvent } from './activity.ts'

const EVENTS_MAX = 1_000

export const listEvents: ScatterGatherMethod<typeof ConsoleService.method.listEvents> = {
  handle: async (context, { filter }) => {
    const { nodeId: node } = context
    const wanted = filter.toLowerCase()
    const events = context.features.console.activity.list
      .filter(event => textOf(event).toLowerCase().includes(wanted))
      .map(({ timeMs, ...event }) => create(ClusterEventSchema, { time: BigInt(timeMs), node, ...event }))
    return create(ListEventsResponseSchema, { events, nodes: [node] })
  },
  others: otherNodes,
  join: (_context, _request, answers) => ({
    events: answers
      .flatMap(({ events }) => events)
      .sort((a, b) => Number(b.time - a.time))
      .slice(0, EVENTS_MAX),
    nodes: answers.flatMap(({ nodes }) => nodes).sort((a, b) => a - b),
  }),
}

function textOf({ message, identity = '', username = '', topic = '', group = '' }: ActivityEvent): string {
  return `${message} ${identity} ${username} ${topic} ${group}`
}
