/** Validates the last record of a flow, whether a client schedules it or a job has it among its results. */
import { create } from '@bufbuild/protobuf'
import {
  ClosedFlowSchema,
  type FlowCondition,
  FlowConditionSchema,
  FlowService,
  ScheduleSchema,
  type StartFlowRequest,
} from '@millrace/proto'
import { type FlowName, MillraceError, recordSetFlows, validateGroupName } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { AppendBatch, TopicInfo } from '@millrace/topics'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

/** The worker's later settlements wait for the answer too. */
const HOME_ANSWER_MS = 500
/** The pause after a home has not answered. So an outage takes a tenth of a worker's time at most. */
const SILENCE_MS = 10 * HOME_ANSWER_MS

/**
 * @returns the conditions as they are stored
 * @throws MillraceError INVALID_ARGUMENT, INVALID_NAME, UNKNOWN_TOPIC
 */
export async function checkLastRecord(
  context: BrokerContext,
  { topic, id, after }: FlowName & { readonly after: readonly FlowCondition[] },
  { count, payload }: AppendBatch,
): Promise<FlowCondition[]> {
  if (count !== 1) throw new MillraceError('INVALID_ARGUMENT', 'a flow has exactly one last record')
  if (after.length === 0) throw new MillraceError('INVALID_ARGUMENT', 'after: a flow has to wait for something')
  const [outer] = recordSetFlows(payload) ?? []
  if (outer?.topic === topic && outer.id === id && after.some(({ awaitsAll }) => awaitsAll))
    throw new MillraceError('INVALID_ARGUMENT', `partOf: flow ${id} would wait for itself`)
  for (const condition of after) await checkCondition(context, condition)
  return after.map(knownCondition)
}

/**
 * Checks the options that an older leader would ignore.
 *
 * @param partition where the last record is released, if the client has chosen that
 * @throws MillraceError UNSUPPORTED, CHANGE_IN_PROGRESS, UNKNOWN_PARTITION
 */
export async function checkFlowRules(
  context: BrokerContext,
  topic: TopicInfo,
  after: readonly FlowCondition[],
  partition: number | undefined,
): Promise<void> {
  const { level } = context.topics
  for (const field of ['awaitsAll', 'countsParked'] as const)
    if (after.some(condition => condition[field])) level.assert(FlowConditionSchema.field[field])
  if (partition === undefined) return
  level.assert(ScheduleSchema.field.partition)
  checkPartition(await findTopic(context, topic.name, BigInt(topic.id), partition), partition)
}

/**
 * Refuses a job's last record that its flow's home would discard, so that the job fails instead of losing it. Only the
 * home's leader refuses, because a replica may be stale. It is not asked if this node's replica sees no conflict. A home
 * that does not answer refuses nothing, since results must outlast the outage of their target.
 *
 * @throws MillraceError INVALID_ARGUMENT
 */
export async function checkFlowId(
  context: BrokerContext,
  last: Pick<StartFlowRequest, 'topic' | 'id' | 'after' | 'recordSet'>,
): Promise<void> {
  const { topics } = context
  // An older home would start the flow.
  if (!topics.level.allows(ClosedFlowSchema.field.restartsAfter)) return
  const home = topics.partition(last.topic, topics.results.homeOf(last.topic, last.id))
  if (home !== undefined && home.results.resultConflict(last.id, last.recordSet) === undefined) return
  const { results } = context.features
  if (performance.now() < results.homesSilentUntilMs) return
  const deadline = performance.now() + HOME_ANSWER_MS
  try {
    await context.call(FlowService.method.startFlow, { ...last, checksResult: true }, { deadline })
  } catch (error) {
    if (!(error instanceof MillraceError) || error.code === 'INVALID_ARGUMENT') throw error
    results.homesSilentUntilMs = performance.now() + SILENCE_MS
  }
}

/** Copies a flow condition without unknown protobuf fields, which would otherwise be stored. */
export function knownCondition({ topic, group, done, awaitsAll, countsParked }: FlowCondition): FlowCondition {
  return create(FlowConditionSchema, { topic, group, done, awaitsAll, countsParked })
}

/**
 * Requires a condition's topic to exist, or a typo would block the flow indefinitely. Its consumer group may be created
 * later.
 */
async function checkCondition(context: BrokerContext, { topic, group, done }: FlowCondition): Promise<void> {
  validateGroupName(group)
  if (done > Number.MAX_SAFE_INTEGER)
    throw new MillraceError('INVALID_ARGUMENT', `after.done: ${done} is above 2^53 - 1`)
  if (topic !== '') await findTopic(context, topic)
}
