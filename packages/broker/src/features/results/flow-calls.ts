/** Starts, describes and ends flows, on the leader of each flow's home partition. */

import { create } from '@bufbuild/protobuf'
import {
  type EndFlowRequest,
  type Flow,
  type FlowCondition,
  FlowConditionSchema,
  FlowService,
  FlowState,
  Permission,
} from '@millrace/proto'
import { checkRecordId, MillraceError } from '@millrace/record'
import { compareIds, type TopicInfo } from '@millrace/topics'
import type { CallRights } from '../../access/call-rights.ts'
import { alsoRequire } from '../../access/named-topics.ts'
import { cutoffsOf, inTime } from '../../core/calls/in-time.ts'
import { awaitFeatureLevel } from '../../core/catalogue/level-rise.ts'
import { catchUp, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { HandledCall, PartitionMethod, Run } from '../../core/cluster/node-call.ts'
import { checkFlowRules, checkLastRecord, knownCondition } from './check-last-record.ts'
import { assertResultsSupported, checkPlainBatch } from './check-results.ts'
import { forPartitions } from './outbox-calls.ts'

type Calls = typeof FlowService.method

const PAGE_DEFAULT = 100
const PAGE_MAX = 1_000

export const startFlow: PartitionMethod<Calls['startFlow']> = {
  split: async (context, request) => {
    const after = await checkLastRecord(context, request, checkPlainBatch({ payload: request.recordSet }))
    const split = await toHome(context, { ...request, after }, request.topicId)
    await checkFlowRules(context, split.topic, after, request.lastPartition)
    return split
  },
  handle: async (_context, { results }, request, call) => {
    if (request.checksResult) {
      const conflict = results.resultConflict(request.id, request.recordSet)
      if (conflict !== undefined) throw conflict
      return {}
    }
    return {
      flow: await inTime(results.flows.start({ ...request, partition: request.lastPartition }), cutoffsOf(call)),
    }
  },
  join: ([answer]) => answer!,
}

export const describeFlow: PartitionMethod<Calls['describeFlow']> = {
  split: (context, request) => toHome(context, request),
  handle: async (_context, partition, { id }) => {
    const flow = await partition.results.flows.describe(id)
    return flow === undefined ? {} : { flow }
  },
  join: ([answer]) => answer!,
}

export const findOuterFlow: PartitionMethod<Calls['findOuterFlow']> = {
  isBackground: true,
  split: (context, request) => toHome(context, request),
  handle: async (_context, partition, { id }) => {
    const outer = await partition.results.flows.outerOf(id)
    return outer === undefined ? {} : { outer }
  },
  join: ([answer]) => answer!,
}

/** Lists flows. Each partition returns up to one flow more than the page size, to show whether more follow. */
export const listFlows: PartitionMethod<Calls['listFlows']> = {
  split: async (context, request) => {
    if (request.size > PAGE_MAX)
      throw new MillraceError('INVALID_ARGUMENT', `size: ${request.size} is above ${PAGE_MAX}`)
    const topic = await findTopic(context, request.topic, 0n, request.partition)
    const sized = { ...request, size: request.size || PAGE_DEFAULT }
    return { topic, requests: context.topics.results.isSupported ? forPartitions(topic, sized) : new Map() }
  },
  handle: async (_context, partition, request) => ({
    flows: await partition.results.flows.list(request),
  }),
  join: answers => ({ flows: answers.flatMap(({ flows = [] }) => flows) }),
}

/** Merges the flow lists of all partitions into one sorted page. */
export function asPage(run: Run<Calls['listFlows']>): Run<Calls['listFlows']> {
  return async (context, request, call) => {
    const { flows } = create(FlowService.method.listFlows.output, await run(context, request, call))
    if (call.forwarded) return { flows: flows.map(flow => shownTo(call.access, flow)) }
    const size = request.size || PAGE_DEFAULT
    const page = flows.sort((a, b) => compareIds(a.id, b.id)).slice(0, size)
    return { flows: page.map(flow => shownTo(call.access, flow)), more: flows.length > size }
  }
}

export const endFlow: PartitionMethod<Calls['endFlow']> = {
  split: (context, request) => toHome(context, { ...request, cancels: request.cancels.map(knownCondition) }),
  handle: async (context, partition, request, call) => {
    // Catch up with the catalogue first: the cancellation must reach all consumer groups and partitions that exist now.
    if (request.cancelJobs) await catchUp(context)
    const { flow, ended } = await inTime(partition.results.flows.end(request), cutoffsOf(call))
    return { ended, ...(flow && { flow }) }
  },
  join: ([answer]) => answer!,
}

/**
 * Determines the consumer groups whose jobs to cancel. Runs on the receiving node, which knows the caller's
 * permissions.
 */
export function withCancels(run: Run<Calls['endFlow']>): Run<Calls['endFlow']> {
  return async (context, request, call) => {
    const { access, forwarded } = call
    const cancels = forwarded ? request.cancels : await cancelsOf(context, request, call)
    // Recheck the token: had it just expired, every consumer group would have been filtered out and no job cancelled.
    access?.recheck()
    // Authorise forwarded calls too: any client can set the forwarded header.
    if (access !== undefined) for (const one of cancels) alsoRequire(access, Permission.CONSUME, one.topic, one.group)
    const isFromNode = forwarded && (access === undefined || ['node', 'anyone'].includes(access.caller.type))
    const ownRights = request.cancelJobs ? (access?.consumable ?? ['*']) : []
    return run(context, { ...request, cancels, rights: isFromNode ? request.rights : [...ownRights] }, call)
  }
}

/** Wraps a flow method to hide the topics that the caller may not see. */
export function shown<M extends Calls['startFlow' | 'describeFlow' | 'endFlow']>(run: Run<M>): Run<M> {
  return async (context, request, call) => {
    const answer = await run(context, request, call)
    const { flow } = answer as { readonly flow?: Flow }
    return flow === undefined ? answer : { ...answer, flow: shownTo(call.access, flow) }
  }
}

function shownTo(access: CallRights | undefined, flow: Flow): Flow {
  const isKnown = (topic = ''): boolean => topic === '' || access?.may(Permission.KNOW_TOPIC, topic) !== false
  // A flow's conditions name the topics and consumer groups that it waits for. After `startFlow` they are its creator's
  // choice, and all are shown. Before, they are inferred from its jobs, so hide topics that the caller may not see.
  const after = flow.after.filter(({ condition }) => flow.state !== FlowState.UNSPECIFIED || isKnown(condition?.topic))
  return {
    ...flow,
    after: after.map(one => ({ ...one, open: one.open.filter(({ topic }) => isKnown(topic)) })),
    innerFlows: flow.innerFlows.filter(({ topic }) => isKnown(topic)),
  }
}

/**
 * Lists the topics and consumer groups in which to cancel a flow's jobs. A condition without a topic expands to the
 * topics with known open jobs, plus all topics that the caller may consume with that group, because their jobs may not
 * have been reported to the flow yet.
 */
async function cancelsOf(
  context: BrokerContext,
  { topic, id, cancelJobs }: EndFlowRequest,
  { access, signal, deadline }: HandledCall,
): Promise<FlowCondition[]> {
  if (!cancelJobs) return []
  const { flow } = await context.call(FlowService.method.describeFlow, { topic, id }, { signal, deadline })
  if (flow === undefined) return []
  if (flow.state === FlowState.UNSPECIFIED) {
    const message = `the jobs of flow ${id} cannot be cancelled: without its last record it is not known which consumer groups are meant`
    throw new MillraceError('INVALID_ARGUMENT', message)
  }
  const { topics: all } = context
  const consumedBy = (group: string): string[] =>
    all
      .list()
      .filter(({ id }) => all.consumers.find(id, group) !== undefined)
      .map(({ name }) => name)
      .filter(name => access?.may(Permission.CONSUME, name, group) !== false)
  return flow.after.flatMap(({ condition, open }) => {
    const { topic, group } = condition!
    const topics = topic === '' ? new Set([...open.map(jobs => jobs.topic), ...consumedBy(group)]) : [topic]
    return Array.from(topics, name => create(FlowConditionSchema, { topic: name, group }))
  })
}

async function toHome<R extends { readonly topic: string; readonly id: string }>(
  context: BrokerContext,
  request: R,
  topicId = 0n,
): Promise<{ readonly topic: TopicInfo; readonly requests: ReadonlyMap<number, R> }> {
  checkRecordId(request.id)
  await awaitFeatureLevel(context, context.stopping)
  assertResultsSupported(context)
  const topic = await findTopic(context, request.topic, topicId)
  // Normalise the id to its stored form: JSON can carry lone surrogates.
  const id = request.id.toWellFormed()
  return { topic, requests: new Map([[context.topics.results.homeOf(topic.name, id), { ...request, id }]]) }
}
