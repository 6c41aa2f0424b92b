/** Implements `client.flows` and the call that schedules a flow's last record. Any node accepts these calls. */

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
import type { AnyCall } from '../../cluster/any-call.ts'
import { FLOW_RULES_LEVEL, KEY_PLACEMENT_LEVEL } from '../../cluster/needed-level.ts'
import type { Attempt } from '../../cluster/retry.ts'
import type { CallOptions } from '../../cluster/topic-admin.ts'
import { chosen, encodeInput, passedMembers } from '../../producer/append-input.ts'
import type { AppendTarget } from '../../producer/append-many.ts'
import { routeOf } from '../../producer/expectation.ts'
import { defaultPartitioner, releasePartition } from '../../producer/route.ts'
import { checkFlowId, type FlowInput, flowOf, LAST_RECORD_MEMBERS, wireConditions } from './flow.ts'
import type { ResultsContext } from './results-context.ts'

/** Filters of `flows.list()`. */
export interface ListFlowsOptions extends CallOptions {
  /** Lists only flows whose id starts with this prefix. */
  readonly prefix?: string | undefined
  /** Lists only flows in this state, or in one of these states. */
  readonly state?: FlowState | readonly FlowState[] | undefined
}

/** Options of `flows.cancel()`. */
export interface CancelFlowOptions extends CallOptions {
  /**
   * Also cancels the flow's unfinished jobs; none is handed out after the call resolves. Needs permission to consume as
   * their consumer groups.
   */
  readonly jobs?: boolean | undefined
}

/** The result of `flows.cancel()` and `flows.finish()`. */
export interface EndedFlow extends Flow {
  /** False if the flow had already ended, possibly through an attempt of this call whose response was lost. */
  readonly hasEndedNow: boolean
}

const PAGE_FLOWS = 500
const MEMBERS = [...LAST_RECORD_MEMBERS, 'signal'] as const

/**
 * Inspects and ends flows. Every call is retried for up to `appendTimeoutMs`, and throws UNSUPPORTED if the cluster is
 * too old for flows.
 */
export class Flows {
  readonly #context: ResultsContext

  /** Not for applications: use `client.flows`. */
  constructor(context: ResultsContext) {
    this.#context = context
  }

  /**
   * Returns a flow's state and progress. An ended flow is remembered for a day.
   *
   * @returns undefined if the flow is unknown
   * @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT
   */
  async get(flow: FlowName, options: CallOptions = {}): Promise<Flow | undefined> {
    checkOptions('flows.get()', options, ['signal'])
    const name = checkedName(flow)
    const answer = await this.#read(name.topic, options, ({ flows }, call) => flows.describeFlow(name, call))
    return answer.flow && flowOf(answer.flow)
  }

  /**
   * Lists the flows whose last record goes to `topic`, sorted by id.
   *
   * @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT, CANCELLED
   */
  async *list(topic: string, options: ListFlowsOptions = {}): AsyncGenerator<Flow, void, undefined> {
    validateTopicName(topic)
    checkOptions('flows.list()', options, ['prefix', 'state', 'signal'])
    const { prefix = '', state } = options
    if (typeof prefix !== 'string') throw invalid(`prefix: ${String(prefix)} is not a string`)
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
   * Cancels a flow, so that its last record is never released. A flow that has already ended keeps its state, but `jobs`
   * still cancels the jobs that an earlier `cancel` or `finish` has left.
   *
   * @returns undefined if the flow is unknown
   * @throws MillraceError UNKNOWN_TOPIC; INVALID_ARGUMENT, also with `jobs` if the flow has had no last record;
   * APPEND_TIMEOUT with outcome `unknown` if a partition with jobs does not respond, in which case the cluster keeps
   * cancelling them
   */
  async cancel(flow: FlowName, options: CancelFlowOptions = {}): Promise<EndedFlow | undefined> {
    checkOptions('flows.cancel()', options, ['jobs', 'signal'])
    const { jobs = false, signal } = options
    if (typeof jobs !== 'boolean') throw invalid(`jobs: ${String(jobs)} is neither true nor false`)
    return await this.#end({ ...checkedName(flow), cancelJobs: jobs }, signal)
  }

  /** Releases a flow's last record now, without waiting for its jobs. Returns and throws like {@link cancel}. */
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
      withRetries(this.#context, request, signal, end),
    )
    return flow && { ...flowOf(flow), hasEndedNow: ended }
  }

  #read<R>(topic: string, { signal }: CallOptions, call: AnyCall<R>): Promise<R> {
    return withRetries(this.#context, { topic }, signal, attempt => this.#context.directory.call(call, attempt.signal))
  }
}

/** Schedules the last record of a flow, for `topic.schedule()` with the option `after`. */
export async function startFlow<T, K>(
  context: ResultsContext,
  target: AppendTarget<T, K>,
  input: FlowInput<T, K>,
): Promise<Flow> {
  checkOptions('schedule() with after', input, MEMBERS, passedMembers(input))
  const { topic } = target
  const { key, value, headers, contentType, signal } = input
  const partOf = chosen(input, 'partOf')
  const id = checkFlowId('schedule()', chosen(input, 'id'))
  const after = wireConditions(input, false)
  const record = encodeInput({ key, value, headers, contentType, partOf }, target.codecs)
  const send = (added: readonly RecordHeader[]): Promise<StartFlowResponse> => {
    const set = new RecordSetBuilder()
    set.add(withHeaders(record, added))
    const request = { topic, id, after, recordSet: set.build().bytes }
    const start = async (attempt: Attempt): Promise<StartFlowResponse> => {
      if (after.some(({ awaitsAll, countsParked }) => awaitsAll || countsParked))
        await context.targets.atLevel(topic, FLOW_RULES_LEVEL, 'after.jobs and onParked', attempt.signal)
      let view = await context.directory.topic(topic, attempt.signal)
      // The feature level may have risen since the topic's metadata was cached.
      if (view.featureLevel < KEY_PLACEMENT_LEVEL && target.partitioner !== defaultPartitioner)
        view = await context.directory.refresh(topic, attempt.signal)
      const lastPartition = releasePartition(record, routeOf(target, {}), view)
      const home = schedulePartitionOf(id, null, Math.max(1, view.schedulePartitions))
      // Pin the topic id only if the partitioner chose a partition. Otherwise any topic with this name will do.
      const topicId = BigInt(lastPartition === undefined ? 0 : view.id)
      const call: AnyCall<StartFlowResponse> = ({ flows }, limits) =>
        flows.startFlow({ ...request, topicId, lastPartition }, limits)
      try {
        return await context.directory.runQueued(topic, home, () => write(context, attempt, call), attempt.signal)
      } catch (error) {
        if (!(error instanceof MillraceError && error.code === 'TOPIC_REPLACED')) throw error
        context.targets.noteRefusal(error, new Map([[topic, view]]))
        throw new MillraceError(error.code, error.message, { cause: error, retryable: true })
      }
    }
    return context.calls.track([topic], () => withRetries(context, { topic, id }, signal, start))
  }
  const { flow } = await (context.tracing === undefined ? send([]) : context.tracing.send({ topic, count: 1 }, send))
  if (flow !== undefined) return flowOf(flow)
  throw new MillraceError('INTERNAL', `the broker returned no state for flow ${id}`)
}

/** Runs a flow call with retries. Calls for the same flow id keep their order. */
function withRetries<R>(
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

/** Sends a write to the first node that responds. */
function write<R>({ directory }: ResultsContext, attempt: Attempt, call: AnyCall<R>): Promise<R> {
  return directory.call((connection, limits) => attempt.write(() => call(connection, limits)), attempt.signal)
}

/**
 * Validates a flow name and copies only its topic and id.
 * @throws INVALID_ARGUMENT, INVALID_NAME, RECORD_TOO_LARGE
 */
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
