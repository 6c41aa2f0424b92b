/** Handles ListOffsets: earliest, latest, and the first record at or after a timestamp. */
import { type APIS, KafkaError, type MessageOf } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { confirmLeadership } from '../../../core/cluster/leader-confirmation.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { errorAnswer, KafkaRefusal } from '../kafka-error.ts'
import { type Found, firstSince, SEARCH_BYTES_MAX, SEARCH_PIECE_BYTES } from '../records/time-search.ts'
import { ITEM_COST_BYTES, WorkMeter } from '../work-meter.ts'
import { NamedTopics } from './named-topics.ts'

type Asked = MessageOf<typeof APIS.listOffsets.request>['topics'][number]['partitions'][number]

interface PartitionAnswer extends Partial<Found> {
  readonly partitionIndex: number
  errorCode: KafkaError
}

interface OffsetQuery {
  readonly timestamp: number
  readonly answer: PartitionAnswer
  /** Resolves when the partition's leadership is confirmed, or an error has been recorded in its response. */
  readonly confirmed: Promise<void>
}

const END = -1
const BEGINNING = -2
const MEMORY_WAIT_MS = 5_000
/**
 * CPU cost of one leadership confirmation, which scans all replicas of the node. Counts towards the next yield to the
 * event loop.
 */
const CONFIRM_COST_BYTES = 16 * ITEM_COST_BYTES
const REPEATED = new KafkaRefusal(KafkaError.INVALID_REQUEST, 'the request names a partition twice')
/** Rejects special timestamps such as -3 (max timestamp), as Kafka does in the API versions served here. */
const SPECIAL_TIME = new KafkaRefusal(KafkaError.UNSUPPORTED_VERSION, 'times below -2 belong to later versions')

/** Confirms all leaderships concurrently, then searches the logs sequentially. */
export const listOffsets: HandlerOf<typeof APIS.listOffsets> = async (call, request) => {
  const named = new NamedTopics(call, Permission.READ)
  const work = new WorkMeter()
  const queries = new Map<Partition, OffsetQuery>()
  const ask = async (name: string, { partitionIndex, timestamp }: Asked): Promise<PartitionAnswer> => {
    const answer: PartitionAnswer = { partitionIndex, errorCode: KafkaError.NONE }
    try {
      const partition = await named.partition(name, partitionIndex)
      if (queries.has(partition)) throw REPEATED
      if (timestamp < BEGINNING) throw SPECIAL_TIME
      const confirmed = confirmLeadership(partition).catch(error => fail(answer, error))
      queries.set(partition, { timestamp, answer, confirmed })
      await work.spend(CONFIRM_COST_BYTES)
    } catch (error) {
      fail(answer, error)
    }
    await work.spend(ITEM_COST_BYTES)
    return answer
  }
  const topics = []
  for (const { name, partitions } of request.topics) {
    const answers: PartitionAnswer[] = []
    for (const asked of partitions) answers.push(await ask(name, asked))
    topics.push({ name, partitions: answers })
    await work.spend(ITEM_COST_BYTES + name.length)
  }
  await findOffsets(call, queries, work)
  call.access.require(Permission.KNOWN)
  return { topics }
}

function fail(answer: PartitionAnswer, error: unknown): void {
  answer.errorCode = errorAnswer(error).errorCode
}

async function findOffsets(
  { budget, signal }: KafkaCall,
  queries: ReadonlyMap<Partition, OffsetQuery>,
  work: WorkMeter,
): Promise<void> {
  const searches = [...queries.values()].filter(({ timestamp }) => timestamp >= 0).length
  let hasRoom: boolean | undefined
  const find = async (partition: Partition, timestamp: number): Promise<Found> => {
    if (timestamp === END) return { offset: partition.core.highWatermark, timestamp: -1 }
    if (timestamp === BEGINNING) return { offset: partition.core.logStartOffset, timestamp: -1 }
    hasRoom ??= (await budget?.forAnswer(0, SEARCH_PIECE_BYTES, { ms: MEMORY_WAIT_MS, signal })) ?? true
    if (!hasRoom || signal.aborted)
      throw new MillraceError('THROTTLED', 'the caller has no memory budget left for a search')
    return await firstSince(partition.core, timestamp, SEARCH_BYTES_MAX / searches, work)
  }
  for (const [partition, { timestamp, answer, confirmed }] of queries) {
    await confirmed
    try {
      if (answer.errorCode === KafkaError.NONE) Object.assign(answer, await find(partition, timestamp))
    } catch (error) {
      fail(answer, error)
    }
    await work.spend(ITEM_COST_BYTES)
  }
}
