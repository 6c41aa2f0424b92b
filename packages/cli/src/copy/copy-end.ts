/** One end of a copy, its source or its target: a topic with the client of its cluster. */
import { createHash } from 'node:crypto'
import type { Client, ReceivedRecord, Topic } from '@millrace/client'
import { type Topic as DescribedTopic, LogService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { ClusterTarget } from '../cluster/cluster-target.ts'
import { ask } from '../cluster/node-api.ts'
import { CliError, describeError, exitCodeOf } from '../terminal/cli-error.ts'

export type RawRecord = ReceivedRecord<Uint8Array | null, Uint8Array>

export interface CopyEnd {
  readonly role: 'source' | 'target'
  readonly cluster: ClusterTarget
  readonly client: Client
  readonly topic: Topic<Uint8Array | null, Uint8Array>
}

export interface CopyWatch {
  readonly signal: AbortSignal
  readonly onProgress: (line: string) => void
}

/** The offsets [start, end) of a partition. */
export interface PartitionRange {
  readonly partition: number
  readonly start: number
  readonly end: number
  /** False guarantees that each offset has an ordinary record. */
  readonly mayHaveGaps: boolean
}

/**
 * Asks the partitions' leaders for their offsets.
 * @throws MillraceError TOPIC_REPLACED if another topic has the name now
 */
export async function rangesOf(side: CopyEnd, { name, id }: DescribedTopic): Promise<PartitionRange[]> {
  const answer = await naming(side, ask(side.cluster, LogService.method.listOffsets, { topic: name, topicId: id }))
  return answer.partitions
    .map(({ partition, logStartOffset, highWatermark, mayHaveControl }) => ({
      partition,
      start: Number(logStartOffset),
      end: Number(highWatermark),
      mayHaveGaps: mayHaveControl,
    }))
    .sort((a, b) => a.partition - b.partition)
}

/** Reads a partition from an offset to its current end, including the control records of streams. */
export async function* batchesOf(
  side: CopyEnd,
  from: { readonly partition: number; readonly offset: number },
  signal: AbortSignal,
): AsyncGenerator<Iterable<RawRecord>> {
  try {
    for await (const { records } of side.topic.read({ from, streams: 'all', signal })) yield records
  } catch (error) {
    throw named(side, error, readAdvice(side, from.partition, error))
  }
}

function readAdvice({ role, topic }: CopyEnd, partition: number, error: unknown): string {
  if (role !== 'source' || !(error instanceof MillraceError)) return ''
  if (error.code === 'OFFSET_OUT_OF_RANGE')
    return '; records were removed before they were copied. Raise the retention of the source, and run the command again'
  if (error.code !== 'RANGE_DAMAGED') return ''
  const trim = `millrace topics trim ${topic.name} --partition ${partition} --before ${error.details.nextOffset ?? 'OFFSET'}`
  return `; a copy would hide this loss. To copy only the later records, use a new target after: ${trim}`
}

/** Adds the end's name to an error of `work`, since either cluster could have caused it. */
export async function naming<T>(side: CopyEnd, work: Promise<T>): Promise<T> {
  try {
    return await work
  } catch (error) {
    throw named(side, error, '')
  }
}

function named({ role, topic }: CopyEnd, error: unknown, advice: string): unknown {
  if (!(error instanceof MillraceError)) return error
  const reason = role === 'target' ? withTargetFlags(describeError(error)) : describeError(error)
  return new CliError(`${role} ${topic.name}: ${reason}${advice}`, exitCodeOf(error), { cause: error })
}

/** Makes an advice name the options of the target's cluster. */
export function withTargetFlags(message: string): string {
  return message.replaceAll(/(?<![\w-])--(url|ca|cert|token)\b/g, '--to-$1')
}

/** A digest of everything that a copy carries over. */
export function digestOf({ keyBytes, valueBytes, headers, contentType, createTime }: RawRecord): string {
  const headerShapes = headers.map(({ name, value, isNull }) => [name, isNull ? null : value.length])
  const hash = createHash('sha256')
  hash.update(JSON.stringify([keyBytes?.length, valueBytes?.length, headerShapes, contentType, createTime]))
  for (const bytes of [keyBytes, valueBytes, ...headers.map(({ value }) => value)]) if (bytes) hash.update(bytes)
  return hash.digest('base64')
}
