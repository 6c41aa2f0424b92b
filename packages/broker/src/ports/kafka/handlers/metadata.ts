/** Handles Metadata: node addresses and partition leaders. */
import { type APIS, type DraftOf, KafkaError, type MessageOf } from '@millrace/kafka'
import { Permission, type Topic, TopicService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import { awaitFeatureLevel } from '../../../core/catalogue/level-rise.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { errorAnswer } from '../kafka-error.ts'
import { SMALL_ANSWER_BYTES } from '../request-budget.ts'
import { ITEM_COST_BYTES, WorkMeter } from '../work-meter.ts'
import { NamedTopics } from './named-topics.ts'
import { mapRequestItems } from './request-items.ts'
import { topicUuid } from './topic-ids.ts'

type Answer = DraftOf<typeof APIS.metadata.answer>
type TopicAnswer = NonNullable<Answer['topics']>[number]
type Asked = NonNullable<MessageOf<typeof APIS.metadata.request>['topics']>[number]

/** Metadata version from which an empty topic list means no topics instead of all. */
const NO_TOPICS_VERSION = 1
/** Maximum topics auto-created by one request. The client retries for the others. */
const CREATED_TOPICS_MAX = 100
/** Memory for a topic and for a partition while the answer is prepared. */
const TOPIC_BYTES = 1_000
const PARTITION_BYTES = 600
/** Topics described or created concurrently. */
const CONCURRENT_TOPICS = 16
const MEMORY_WAIT_MS = 10_000

export const metadata: HandlerOf<typeof APIS.metadata> = async (call, { topics, allowAutoTopicCreation }) => {
  const { context } = call.node
  const isAll = topics === null || (topics.length === 0 && call.version < NO_TOPICS_VERSION)
  const problem = await levelProblem(call)
  const found = isAll ? await describeAll(call) : await describeNamed(call, topics, allowAutoTopicCreation)
  const controllerId = context.topics.catalogue.leaderNode || -1
  const leaders = found.flatMap(({ partitions = [] }) => partitions.map(({ leaderId = -1 }) => leaderId))
  const brokers = await brokersOf(call, new Set([controllerId, ...leaders]))
  call.access.require(Permission.KNOWN)
  return {
    brokers,
    clusterId: context.clusterId,
    controllerId,
    topics: problem === undefined ? found : found.map(topic => ({ ...topic, ...problem, partitions: [] })),
  }
}

/** Makes Kafka clients wait with LEADER_NOT_AVAILABLE until the feature level lets all nodes read their records. */
async function levelProblem({ node, signal }: KafkaCall): Promise<{ errorCode: KafkaError } | undefined> {
  await awaitFeatureLevel(node.context, signal)
  try {
    node.context.topics.consumers.kafka.assertSupported()
    return undefined
  } catch (error) {
    node.logWaiting(toMillraceError(error).message)
    return { errorCode: KafkaError.LEADER_NOT_AVAILABLE }
  }
}

export interface NodeAddress {
  readonly nodeId: number
  readonly host: string
  readonly port: number
}

/**
 * The members of the cluster that run and whose addresses are known. Clients send requests to any listed node.
 *
 * @param leaders the leaders that the answer names. Clients need their addresses, even if this node cannot reach them
 * or they are being removed.
 */
export async function brokersOf(
  { node: { context, addresses } }: KafkaCall,
  leaders: ReadonlySet<number>,
): Promise<readonly NodeAddress[]> {
  const isRemoved = new Set(context.members.nodes().flatMap(({ node, removed }) => (removed ? [node] : [])))
  const found = context.directory.nodes.map(async ({ node }) => {
    const runs = node === context.nodeId || context.isConnected(node)
    const address = leaders.has(node) || (runs && !isRemoved.has(node)) ? await addresses.of(node) : undefined
    return address === undefined ? [] : [{ nodeId: node, ...address }]
  })
  return (await Promise.all(found)).flat()
}

async function describeAll(call: KafkaCall): Promise<TopicAnswer[]> {
  const { context } = call.node
  const known = context.topics.list().filter(({ name }) => call.access.may(Permission.KNOW_TOPIC, name))
  await reserveAnswer(call, known)
  const { topics } = await context.call(TopicService.method.listTopics, {}, { access: call.access })
  return await mapRequestItems(call, topics, 1, topic => described(call, topic))
}

/** How to handle one requested topic. */
type Plan =
  | { readonly type: 'describe'; readonly asked: Asked; readonly name: string; readonly topic: TopicInfo }
  | { readonly type: 'create'; readonly asked: Asked; readonly name: string }
  | { readonly type: 'refuse'; readonly answer: TopicAnswer }

async function describeNamed(call: KafkaCall, topics: readonly Asked[], mayCreate: boolean): Promise<TopicAnswer[]> {
  const plans = await plansFor(call, topics, mayCreate && call.node.createsTopics)
  await reserveAnswer(
    call,
    plans.flatMap(plan => (plan.type === 'describe' ? plan.topic : [])),
  )
  return await mapRequestItems(call, plans, CONCURRENT_TOPICS, plan => carryOut(call, plan))
}

/** As in Kafka, a topic that is named several times is answered once. */
async function plansFor(call: KafkaCall, topics: readonly Asked[], mayCreate: boolean): Promise<Plan[]> {
  const named = new NamedTopics(call, Permission.KNOW_TOPIC)
  const work = new WorkMeter()
  const seen = new Set<string>()
  const plans: Plan[] = []
  let creations = 0
  const planFor = async (asked: Asked, name: string): Promise<Plan> => {
    try {
      return { type: 'describe', asked, name, topic: await named.topic(name) }
    } catch (error) {
      const isNew = mayCreate && error instanceof MillraceError && error.code === 'UNKNOWN_TOPIC'
      if (isNew && ++creations <= CREATED_TOPICS_MAX) return { type: 'create', asked, name }
      const errorCode = isNew ? KafkaError.LEADER_NOT_AVAILABLE : errorAnswer(error).errorCode
      return { type: 'refuse', answer: { errorCode, name, topicId: asked.topicId } }
    }
  }
  for (const asked of topics) {
    await work.spend(ITEM_COST_BYTES + (asked.name?.length ?? 0))
    const { topicId } = asked
    const name = asked.name ?? named.nameWithId(topicId)
    if (name === undefined)
      plans.push({ type: 'refuse', answer: { errorCode: KafkaError.UNKNOWN_TOPIC_ID, name: null, topicId } })
    else if (!seen.has(name)) plans.push(await planFor(asked, name))
    if (name !== undefined) seen.add(name)
  }
  return plans
}

async function carryOut(call: KafkaCall, plan: Plan): Promise<TopicAnswer> {
  if (plan.type === 'refuse') return plan.answer
  const { context } = call.node
  const { name, asked } = plan
  const options = { access: call.access }
  const { createTopic, describeTopic } = TopicService.method
  try {
    const { topic } = await (plan.type === 'create'
      ? context.call(createTopic, { name, ifNotExists: true }, options)
      : context.call(describeTopic, { name, mayLag: true }, options))
    return described(call, topic!)
  } catch (error) {
    return { errorCode: errorAnswer(error).errorCode, name, topicId: asked.topicId }
  }
}

/** @throws MillraceError THROTTLED */
async function reserveAnswer({ budget, signal }: KafkaCall, topics: readonly TopicInfo[]): Promise<void> {
  const bytes = topics.reduce((sum, topic) => sum + bytesOf(topic), 0)
  if (budget === undefined || bytes <= SMALL_ANSWER_BYTES) return
  if (await budget.forAnswer(0, bytes, { ms: MEMORY_WAIT_MS, signal })) return
  throw new MillraceError(
    'THROTTLED',
    'the caller has no memory budget left to describe its topics (limits.heldBytesMax)',
  )
}

function bytesOf({ partitions }: TopicInfo): number {
  return TOPIC_BYTES + partitions.length * PARTITION_BYTES
}

function described({ node: { context } }: KafkaCall, { name, id, partitions }: Topic): TopicAnswer {
  const { nodeId, isConnected } = context
  return {
    errorCode: KafkaError.NONE,
    name,
    topicId: topicUuid(context, id),
    partitions: partitions.map(({ partition, leaderNode, nodes }) => {
      const [here, away] = [nodes.filter(isThere), nodes.filter(node => !isThere(node))]
      const errorCode = leaderNode === 0 ? KafkaError.LEADER_NOT_AVAILABLE : KafkaError.NONE
      return {
        errorCode,
        partitionIndex: partition,
        leaderId: leaderNode || -1,
        replicaNodes: nodes,
        isrNodes: here,
        offlineReplicas: away,
      }
    }),
  }

  function isThere(node: number): boolean {
    return node === nodeId || isConnected(node)
  }
}
