/** Fetches offsets from partition leaders, with retries. */
import { controlPage, type ListOffsetsRequest } from '@millrace/proto'
import type { ControlPage, DataRange } from '@millrace/record'
import { rpcError } from '../transport/rpc-error.ts'
import type { ReaderContext, StreamOptions } from './reader-context.ts'
import { untilAnswered } from './until-answered.ts'

export interface PartitionOffsets extends DataRange {
  /** Offset of the first record appended at or after the requested time, or `end` if there is none. */
  readonly atTime: number
  /** Offsets of the streams' control records in the requested range. */
  readonly control: ControlPage
}

/** The optional parts of a `ListOffsets` request. */
type OffsetsQuery = Partial<Pick<ListOffsetsRequest, 'time' | 'controlFrom' | 'controlEnd'>>

type ReadTarget = Pick<StreamOptions, 'topic' | 'signal' | 'identity'>

/** Timeout of a call to one node. */
const CALL_MS = 5_000

/**
 * @param startedAt when the read started; `connectTimeoutMs` counts from then
 * @returns one result per partition, in the order given
 * @throws the broker's error; CANCELLED
 */
export async function partitionOffsets(
  context: ReaderContext,
  options: ReadTarget,
  startedAt: number,
  partitions: readonly number[],
  query: OffsetsQuery = {},
): Promise<readonly PartitionOffsets[]> {
  const answers = await untilAnswered(context, options, startedAt, async () => {
    try {
      return await askLeaders(context, options, partitions, query)
    } catch (reason) {
      const error = rpcError(reason, 'not-sent')
      throw error.code === 'TOPIC_REPLACED' ? options.identity.replaced(error) : error
    }
  })
  const found = new Map(answers.map(answer => [answer.partition, answer]))
  return partitions.map(partition => found.get(partition)!)
}

async function askLeaders(
  context: ReaderContext,
  options: ReadTarget,
  partitions: readonly number[],
  query: OffsetsQuery,
): Promise<readonly PartitionOffsets[]> {
  const { directory } = context
  const { topic, signal } = options
  const byUrl = new Map<string, number[]>()
  for (const partition of partitions) {
    const url = await directory.leaderUrl(topic, partition, signal, options.identity.id)
    byUrl.set(url, [...(byUrl.get(url) ?? []), partition])
  }
  const answers = [...byUrl].map(async ([url, mine]) => {
    try {
      return await ask(context, options, url, mine, query)
    } catch (reason) {
      const why = rpcError(reason, 'not-sent')
      for (const partition of mine) directory.forgetLeader(topic, partition, url, why)
      throw reason
    }
  })
  return (await Promise.all(answers)).flat()
}

async function ask(
  { connections }: ReaderContext,
  { topic, signal, identity }: ReadTarget,
  url: string,
  partitions: readonly number[],
  query: OffsetsQuery,
): Promise<readonly PartitionOffsets[]> {
  const request = { topic, topicId: BigInt(identity.id), partitions: [...partitions], ...query }
  const answer = await connections.get(url).log.listOffsets(request, { signal, timeoutMs: CALL_MS })
  return answer.partitions.map(offsets => ({
    partition: offsets.partition,
    first: Number(offsets.logStartOffset),
    end: Number(offsets.highWatermark),
    atTime: Number(offsets.timeOffset ?? offsets.highWatermark),
    mayHaveControl: offsets.mayHaveControl,
    control: controlPage(offsets, Number(query.controlEnd ?? 0)),
  }))
}
