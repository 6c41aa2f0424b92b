/** Appends records. The node must lead their partition. Every append waits for a majority, whatever the client asks for. */
import { type APIS, type DraftOf, KafkaError, type MessageOf } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { clearTimeout, setTimeout, wallMs } from '@millrace/record/real-timers'
import type { AppendBatch, Appended, Partition } from '@millrace/topics'
import { appendCounted } from '../../append/partition-append.ts'
import { ledPartition } from '../../catalogue/led-partition.ts'
import { ConnectionEnd, type HandlerOf, type KafkaCall } from '../kafka-call.ts'
import { errorAnswer, KafkaRefusal } from '../kafka-error.ts'
import { appendBatchOf } from '../record-conversion.ts'

type Request = MessageOf<typeof APIS.produce.request>
type Answer = DraftOf<typeof APIS.produce.answer>
type PartitionAnswer = NonNullable<NonNullable<Answer['responses']>[number]['partitionResponses']>[number]
type PartitionData = Request['topicData'][number]['partitionData'][number]

export const produce: HandlerOf<typeof APIS.produce> = async (call, request) => {
  const { acks, topicData } = request
  const responses = await Promise.all(
    topicData.map(async ({ name, partitionData }) => {
      const answers = partitionData.map(data => append(call, request, name, data))
      return { name, partitionResponses: await Promise.all(answers) }
    }),
  )
  if (acks !== 0) return { responses }
  // Otherwise the client would never look for another leader.
  const failed = responses
    .flatMap(({ partitionResponses }) => partitionResponses)
    .find(({ errorCode }) => errorCode !== KafkaError.NONE)
  if (failed !== undefined) throw new ConnectionEnd(`an append with acks=0 has failed: ${failed.errorMessage}`)
  return undefined
}

/** Must be called in the order of the requests: batches of a connection are proposed in that order. */
async function append(
  call: KafkaCall,
  { transactionalId, acks, timeoutMs }: Request,
  topic: string,
  { index, records }: PartitionData,
): Promise<PartitionAnswer> {
  const turn = call.turns.take(`${topic}/${index}`)
  try {
    if (transactionalId !== null)
      throw new KafkaRefusal(KafkaError.INVALID_REQUEST, 'transactions are not supported; use an idempotent producer')
    if (records === null) throw new KafkaRefusal(KafkaError.INVALID_RECORD, 'there are no records')
    const { context } = call.node
    call.access.require(Permission.APPEND, topic)
    if (call.access.isLimited) await waitForLimits(call, acks, timeoutMs)
    call.access.count(records.length)
    const partition = await ledPartition(context, topic, index)
    // Also without a producer id: headers without a value, and times that are far apart, are new to older nodes.
    context.topics.consumers.assertKafka()
    const batch = await appendBatchOf(records, wallMs())
    await turn.before
    const stored = propose(call, partition, batch, timeoutMs)
    turn.end()
    const { baseOffset } = await stored
    return { index, errorCode: KafkaError.NONE, baseOffset, logStartOffset: partition.logStartOffset }
  } catch (error) {
    return { index, baseOffset: -1, ...errorAnswer(error) }
  } finally {
    turn.end()
  }
}

/** Where a client names no time. */
const TIMEOUT_MS = 30_000

/** @throws MillraceError THROTTLED while the client still listens, so that it does not send again what is stored later */
async function waitForLimits({ access, node, signal }: KafkaCall, acks: number, timeoutMs: number): Promise<void> {
  // Without an answer nobody sends it again, and its sender may have gone.
  const isAllowed =
    acks === 0
      ? await access.waitForLimits(Number.POSITIVE_INFINITY, node.context.stopping)
      : await access.waitForLimits((timeoutMs > 0 ? timeoutMs : TIMEOUT_MS) / 2, signal)
  if (!isAllowed) throw new MillraceError('THROTTLED', `identity ${access.identity} has reached its limit on this node`)
}

/** Proposes the batch at once. */
function propose(
  { node: { context } }: KafkaCall,
  partition: Partition,
  batch: AppendBatch,
  timeoutMs: number,
): Promise<Appended> {
  return new Promise((resolve, reject) => {
    const late = (): void => reject(new MillraceError('APPEND_TIMEOUT', 'no commit within the time limit'))
    const timer = setTimeout(late, timeoutMs > 0 ? timeoutMs : TIMEOUT_MS)
    appendCounted(context, partition, batch, {
      stored: place => {
        clearTimeout(timer)
        resolve(place)
      },
      failed: error => {
        clearTimeout(timer)
        reject(error)
      },
    })
  })
}
