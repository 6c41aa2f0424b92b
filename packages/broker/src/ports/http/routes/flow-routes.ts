/** Routes under /v1/topics/{topic}/flows, and the append that starts a flow. */
import { type Flow, FlowService, type FlowState } from '@millrace/proto'
import { FLOW_STATES, plainFlow } from '@millrace/proto/plain-flow'
import { checkNumber, encodeRecordSet, MillraceError, type RecordInput } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { sendJson } from '../http-error.ts'
import { booleanParameter, numberParameter, parseQuery } from '../query.ts'
import type { LastRecord } from '../records/flow-parameters.ts'
import type { RouteCall } from '../route-call.ts'

const flows = FlowService.method

export async function startFlow(
  { call, response }: RouteCall,
  topic: TopicInfo,
  { id, after, countsParked }: LastRecord,
  records: readonly RecordInput[],
): Promise<void> {
  if (records.length > 1) {
    const problem = `a flow has one last record, and the body has ${records.length}`
    throw new MillraceError('INVALID_ARGUMENT', `parameter after: ${problem}`)
  }
  const { flow } = await call(flows.startFlow, {
    topic: topic.name,
    topicId: BigInt(topic.id),
    id,
    after: after.map(condition => ({
      topic: condition.topic ?? '',
      group: condition.group,
      done: BigInt('jobs' in condition ? condition.jobs : condition.done),
      awaitsAll: 'jobs' in condition,
      countsParked,
    })),
    recordSet: encodeRecordSet(records).bytes,
  })
  sendJson(response, 200, plainFlow(flow!))
}

export async function listFlowsRoute({ call, topic, query, response }: RouteCall): Promise<void> {
  const parameters = parseQuery(query, ['prefix', 'state', 'after', 'max'])
  const { prefix = '', state = 'all', after = '' } = parameters
  const size = checkNumber('pageMax', numberParameter(parameters, 'max') ?? 0, 'parameter max')
  const page = await call(flows.listFlows, { topic, prefix, states: statesOf(state), afterId: after, size })
  sendJson(response, 200, { flows: page.flows.map(plainFlow), ...(page.more && { next: page.flows.at(-1)?.id }) })
}

/** @throws MillraceError INVALID_ARGUMENT */
function statesOf(name: string): FlowState[] {
  if (name === 'all') return []
  if (Object.hasOwn(FLOW_STATES, name)) return [FLOW_STATES[name as keyof typeof FLOW_STATES]]
  const known = ['all', ...Object.keys(FLOW_STATES)].join(', ')
  throw new MillraceError('INVALID_ARGUMENT', `parameter state: ${JSON.stringify(name)} is none of ${known}`)
}

export async function describeFlowRoute({ call, topic, id, query, response }: RouteCall): Promise<void> {
  parseQuery(query, [])
  const { flow } = await call(flows.describeFlow, { topic, id })
  sendJson(response, 200, plainFlow(found(flow, topic, id)))
}

/** Cancels a flow, so that its last record is never appended. */
export function cancelFlowRoute(route: RouteCall): Promise<void> {
  return endFlow(route, { cancelJobs: booleanParameter(parseQuery(route.query, ['jobs']), 'jobs') })
}

/** Finishes a flow, appending its last record immediately. */
export function finishFlowRoute(route: RouteCall): Promise<void> {
  parseQuery(route.query, [])
  return endFlow(route, { finish: true })
}

async function endFlow(
  { call, topic, id, response }: RouteCall,
  how: { readonly finish: true } | { readonly cancelJobs: boolean },
): Promise<void> {
  const { flow, ended } = await call(flows.endFlow, { topic, id, ...how })
  sendJson(response, 200, { ...plainFlow(found(flow, topic, id)), hasEndedNow: ended })
}

/** @throws MillraceError UNKNOWN_FLOW */
function found(flow: Flow | undefined, topic: string, id: string): Flow {
  if (flow !== undefined) return flow
  const message = `topic ${topic} has no flow ${JSON.stringify(id)}; one that is over is forgotten after a day`
  throw new MillraceError('UNKNOWN_FLOW', message, { details: { topic, id } })
}
