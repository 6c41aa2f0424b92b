/** `client.flows`, and the call that schedules the last record of a flow. Any node takes these calls. */

import type { StartFlowResponse } from '@millrace/proto'
import { FLOW_STATES, type Flow, type FlowState } from '@millrace/proto/plain-flow'
import {
  checkOptions,
  checkRecordId,
  type FlowName,
  MillraceError,
  type RecordHeader,
  RecordSetBuilder,
  schedulePartitionOf,
  validateTopicName,
} from '@millrace/record'
import { toCaller } from '../../base/caller-error.ts'
import { withHeaders } from '../../base/tracing.ts'
import type { AnyCall } from '../../cluster/cluster-directory.ts'
import { FLOW_RULES_LEVEL, KEY_PLACES_LEVEL } from '../../cluster/needed-level.ts'
import type { Attempt } from '../../cluster/retry.ts'
import type { CallOptions } from '../../cluster/topic-admin.ts'
import { encodeInput, passedMembers } from '../../producer/append-input.ts'
import type { AppendTarget } from '../../producer/append-many.ts'
import { routeOf } from '../../producer/expectation.ts'
import { defaultPartitioner, laterPartition } from '../../producer/route.ts'
import { type FlowInput, flowOf, wireConditions } from './flow.ts'
import type { ResultsContext } from './results-context.ts'

export interface ListFlowsOptions extends CallOptions {
  /** Only those whose id begins so. */
  readonly prefix?: string | undefined
  /** Only those in this state, or in one of these. */
  readonly state?: FlowState | readonly FlowState[] | undefined
}

export interface CancelFlowOptions extends CallOptions {
  /**
   * Also cancel the jobs that have not ended: once the call has resolved, none is handed out. Needs the permission to consume
   * with their groups.
   */
  readonly jobs?: boolean | undefined
}

export interface EndedFlow extends Flow {
  /** False: it was over before, possibly by an attempt of this call whose answer was lost. */
  readonly hasEndedNow: boolean
}

const PAGE_FLOWS = 500
const MEMBERS = ['value', 'key', 'headers', 'contentType', 'id', 'after', 'onParked', 'partOf', 'signal'] as const

/** Every call is repeated for up to `appendTimeoutMs`, and throws UNSUPPORTED while nodes of the cluster are too old. */
export class Flows {
  readonly #context: ResultsContext

  /** Use `client.flows`. */
  constructor(context: ResultsContext) {
    this.#context = context
  }

  /**
   * How far a flow is. One that is over is remembered for a day.
   *
   * @returns undefined: nothing is known of it
   * @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT
   */
  async get(flow: FlowName, options: CallOptions = {}): Promise<Flow | undefined> {
    checkOptions('flows.get()', options, ['signal'])
    const name = checkedName(flow)
    const answer = await this.#read(name.topic, options, ({ flows }, call) => flows.describeFlow(name, call))
    return answer.flow && flowOf(answer.flow)
  }

  /**
   * The flows whose last records go to a topic, in the order of their ids.
   *
   * @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT, CANCELLED
   */
  async *list(topic: string, options: ListFlowsOptions = {}): AsyncGenerator<Flow, void, undefined> {
    validateTopicName(topic)
    checkOptions('flows.list()', options, ['prefix', 'state', 'signal'])
    const { prefix = '', state } = options
    if (typeof prefix !== 'string') throw invalid(`prefix: ${String(prefix)} is no text`)
    const states = [...new Set([state ?? []].flat())].map(name => {
      if (Object.hasOwn(FLOW_STATES, name)) return FLOW_STATES[name]
      throw invalid(`state: ${String(name)} is none of ${Object.keys(FLOW_STATES).join(', ')}`)
    })
    for (let afterId = '', more = state === undefined || states.length > 0; more; ) {
      const request = { topic, prefix, states, afterId, size: PAGE_FLOWS }
      const page = await this.#read(topic, options, ({ flows }, call) => flows.listFlows(request, call))
      for (const flow of page.flows) yield flowOf(flow)
      more = page.more
      afterId = page.flows.at(-1)?.id ?? afterId
    }
  }

  /**
   * Ends a flow, so that its last record never comes. One that is over stays as it is.
   *
   * @returns undefined: nothing is known of it
   * @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT; APPEND_TIMEOUT, with an unknown outcome, if a partition with jobs
   * does not answer. The cluster then continues to cancel them
   */
  async cancel(flow: FlowName, options: CancelFlowOptions = {}): Promise<EndedFlow | undefined> {
    checkOptions('flows.cancel()', options, ['jobs', 'signal'])
    const { jobs = false, signal } = options
    if (typeof jobs !== 'boolean') throw invalid(`jobs: ${String(jobs)} is neither true nor false`)
    return await this.#end({ ...checkedName(flow), cancelJobs: jobs }, signal)
  }

  /** Appends the last record now, without waiting for the jobs. Otherwise as `cancel`. */
  async finish(flow: FlowName, options: CallOptions = {}): Promise<EndedFlow | undefined> {
    checkOptions('flows.finish()', options, ['signal'])
    return await this.#end({ ...checkedName(flow), finish: true }, options.signal)
  }

  async #end(
    request: FlowName & { cancelJobs?: boolean; finish?: boolean },
    signal?: AbortSignal,
  ): Promise<EndedFlow | undefined> {
    const end = (attempt: Attempt) => write(this.#context, attempt, ({ flows }, call) => flows.endFlow(request, call))
    const { flow, ended } = await this.#context.calls.track([request.topic], () =>
      repeat(this.#context, request, signal, end),
    )
    return flow && { ...flowOf(flow), hasEndedNow: ended }
  }

  #read<R>(topic: string, { signal }: CallOptions, call: AnyCall<R>): Promise<R> {
    return repeat(this.#context, { topic }, signal, attempt => this.#context.directory.call(call, attempt.signal))
  }
}

/** `topic.schedule()` with `after`. */
export async function startFlow<T, K>(
  context: ResultsContext,
  target: AppendTarget<T, K>,
  input: FlowInput<T, K>,
): Promise<Flow> {
  checkOptions('schedule() with after', input, MEMBERS, passedMembers(input))
  const { topic } = target
  const { id, key, value, headers, contentType, partOf, signal } = input
  if (id === undefined)
    throw invalid('id: schedule() with after needs one, by which the jobs name their flow in partOf')
  checkRecordId(id)
  const after = wireConditions(input)
  const record = encodeInput({ key, value, headers, contentType, partOf }, target.codecs)
  const send = (added: readonly RecordHeader[]): Promise<StartFlowResponse> => {
    const set = new RecordSetBuilder()
    set.add(withHeaders(record, added))
    const request = { topic, id, after, recordSet: set.build().bytes }
    const start = async (attempt: Attempt): Promise<StartFlowResponse> => {
      if (after.some(({ awaitsAll, countsParked }) => awaitsAll || countsParked))
        await context.targets.atLevel(topic, FLOW_RULES_LEVEL, 'after.jobs and onParked', attempt.signal)
      let view = await context.directory.topic(topic, attempt.signal)
      // The level may have risen since the topic was looked up.
      if (view.featureLevel < KEY_PLACES_LEVEL && target.partitioner !== defaultPartitioner)
        view = await context.directory.refresh(topic, attempt.signal)
      const lastPartition = laterPartition(record, routeOf(target, {}), view)
      const home = schedulePartitionOf(id, null, Math.max(1, view.schedulePartitions))
      // Unless the partitioner has chosen, the call is for whichever topic has the name.
      const topicId = BigInt(lastPartition === undefined ? 0 : view.id)
      const call: AnyCall<StartFlowResponse> = ({ flows }, limits) =>
        flows.startFlow({ ...request, topicId, lastPartition }, limits)
      try {
        return await context.directory.inTurn(topic, home, () => write(context, attempt, call), attempt.signal)
      } catch (error) {
        if (!(error instanceof MillraceError && error.code === 'TOPIC_REPLACED')) throw error
        context.targets.noteRefusal(error, new Map([[topic, view]]))
        throw new MillraceError(error.code, error.message, { cause: error, retryable: true })
      }
    }
    return context.calls.track([topic], () => repeat(context, { topic, id }, signal, start))
  }
  const { flow } = await (context.tracing === undefined ? send([]) : context.tracing.send({ topic, count: 1 }, send))
  if (flow !== undefined) return flowOf(flow)
  throw new MillraceError('INTERNAL', `a broker answers with nothing about the flow ${id}`)
}

/** Calls that name the id of a flow keep their order. */
function repeat<R>(
  { calls, targets }: ResultsContext,
  { topic, id }: { readonly topic: string; readonly id?: string },
  signal: AbortSignal | undefined,
  send: (attempt: Attempt) => Promise<R>,
): Promise<R> {
  const checked = async (attempt: Attempt): Promise<R> => {
    await targets.find([topic], 'flows', attempt.signal)
    return await send(attempt)
  }
  return calls.make({ what: `flows of ${topic}`, signal, orderKey: id && `${topic}/${id}` }, checked).catch(toCaller)
}

/** Makes a call that has an effect, on the first node that answers. */
function write<R>({ directory }: ResultsContext, attempt: Attempt, call: AnyCall<R>): Promise<R> {
  return directory.call((connection, limits) => attempt.write(() => call(connection, limits)), attempt.signal)
}

/** A copy, without what else a `Flow` has. @throws INVALID_ARGUMENT, INVALID_NAME, RECORD_TOO_LARGE */
function checkedName(flow: FlowName): FlowName {
  if (typeof flow?.topic !== 'string' || typeof flow.id !== 'string')
    throw invalid('a flow is named by { topic, id } of its last record')
  validateTopicName(flow.topic)
  checkRecordId(flow.id)
  return { topic: flow.topic, id: flow.id }
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}
