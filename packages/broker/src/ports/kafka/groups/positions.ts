/** Helpers shared by OffsetCommit, OffsetFetch and OffsetDelete. */
import type { GroupPosition } from '@millrace/proto'
import type { ErrorCode, MillraceError } from '@millrace/record'
import { positionError } from '../../../features/groups/committed-offsets.ts'

/** Timeout for reading or committing offsets. A client that waits longer retries. */
export const POSITIONS_LIMIT_MS = 5_000
/** Partitions per batch of offset requests to the leaders. */
export const BATCH_POSITIONS = 128

export function piecesOf<T>(positions: readonly T[]): readonly (readonly T[])[] {
  return Array.from({ length: Math.ceil(positions.length / BATCH_POSITIONS) }, (_, at) =>
    positions.slice(at * BATCH_POSITIONS, (at + 1) * BATCH_POSITIONS),
  )
}

const ABSENT: ReadonlySet<ErrorCode> = new Set([
  'INVALID_NAME',
  'UNKNOWN_TOPIC',
  'TOPIC_REPLACED',
  'UNKNOWN_PARTITION',
  'UNKNOWN_GROUP',
  'GROUP_DELETED',
])

/**
 * The error of an offset lookup, if any. As in Kafka, a missing consumer group or partition just means no committed
 * offset.
 */
export function lookupError(position: GroupPosition): MillraceError | undefined {
  const error = positionError(position)
  return error === undefined || isAbsent(error) ? undefined : error
}

export function isAbsent({ code }: MillraceError): boolean {
  return ABSENT.has(code)
}

/**
 * A map keyed by topic and partition. It is nested, because a joined key would copy a long topic name for each
 * partition.
 */
export class ByPartition<T> {
  readonly #topics = new Map<string, Map<number, T>>()

  get(topic: string, partition: number): T | undefined {
    return this.#topics.get(topic)?.get(partition)
  }

  set(topic: string, partition: number, value: T): void {
    this.#topics.set(topic, (this.#topics.get(topic) ?? new Map<number, T>()).set(partition, value))
  }

  values(): readonly T[] {
    return [...this.#topics.values()].flatMap(partitions => [...partitions.values()])
  }
}
