/** Runs stream operations (steps) in the partitions that this node leads, for local and forwarded calls. */

import type { MessageInitShape } from '@bufbuild/protobuf'
import type { RunStepsRequest, RunStepsResponseSchema, StreamStep as StepMessage } from '@millrace/proto'
import { keyHash, MillraceError, partitionOf } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { Partition, StepAnswer, StreamStep, TopicInfo } from '@millrace/topics'
import type { Allowance } from '../../access/allowance.ts'
import { errorDetail, toMillraceError } from '../../base/support/connect-error.ts'
import { requireKeys } from '../../core/catalogue/keyed-topic.ts'
import { checkPartition, findTopic, localPartition } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { notLeader } from '../../core/cluster/not-leader.ts'
import { answerCalls, type SharedAnswer } from './answer-calls.ts'
import { chunkBytes } from './chunk-bytes.ts'
import { type AnswerInit, answerMessage, stepOf } from './step-messages.ts'

export function partitionOfStream(topic: TopicInfo, name: string): number {
  return partitionOf(keyHash(Buffer.from(name)), topic.partitions.length)
}

export async function runLocally(
  { counters }: BrokerContext,
  partition: Partition,
  name: string,
  step: StreamStep,
): Promise<StepAnswer> {
  const startedMs = performance.now()
  const answer = await partition.streams.run(name, step)
  const { stored } = answer
  if (stored === 0) return answer
  counters.appendSeconds.observe((performance.now() - startedMs) / 1_000)
  counters.recordsAppended += stored
  counters.topicRecords.set(partition.topic, (counters.topicRecords.get(partition.topic) ?? 0) + stored)
  if ('body' in step) counters.bytesAppended += step.body.length
  return answer
}

/** Serves StreamLeaderService/RunSteps, which carries stream operations forwarded by another node. */
export async function* runSteps(
  context: BrokerContext,
  requests: AsyncIterable<RunStepsRequest>,
  signal: AbortSignal,
  held: Allowance,
): AsyncGenerator<MessageInitShape<typeof RunStepsResponseSchema>> {
  // Charge response memory without waiting: the forwarding node has already reserved memory for each read, and waiting
  // here too could deadlock both nodes.
  const hold = held.count('answer', 0)
  let unsentBytes = 0
  const count = (bytes: number): void => {
    unsentBytes += bytes
    hold.resize(unsentBytes)
  }
  const run = async (message: StepMessage): Promise<SharedAnswer<AnswerInit>> => {
    const { number } = message
    try {
      const found = await runStep(context, message)
      const bytes = chunkBytes(found.chunks ?? [])
      count(bytes)
      return { answer: answerMessage(number, found), bytes, sent: () => count(-bytes) }
    } catch (cause) {
      const error = toMillraceError(cause)
      if (error.code === 'INTERNAL') context.log.error({ err: cause }, 'a step of a stream failed')
      return { answer: { number, error: errorDetail(error) }, bytes: 0, sent: () => undefined }
    }
  }
  const callsMax = Number.POSITIVE_INFINITY
  try {
    for await (const answers of answerCalls({ requests, callsOf: ({ steps }) => steps, run, callsMax, signal }))
      yield { answers }
  } finally {
    hold.release()
  }
}

async function runStep(context: BrokerContext, message: StepMessage): Promise<StepAnswer> {
  if (context.stopping.aborted) throw new MillraceError('SHUTTING_DOWN', `node ${context.nodeId} is stopping`)
  const topic = await findTopic(context, message.topic, message.topicId)
  await requireKeys(context, topic)
  const index = message.step.case === 'renew' ? message.step.value.partition : partitionOfStream(topic, message.stream)
  checkPartition(topic, index)
  const partition = await localPartition(context, topic, index)
  if (partition?.core.leading) return runLocally(context, partition, message.stream, stepOf(message))
  const leadership = { leaderNode: partition?.core.leaderNode ?? 0, term: partition?.core.term ?? 0 }
  throw partition?.core.halt?.error ?? notLeader(context.directory, { what: `${topic.name}/${index}`, ...leadership })
}
