/** What commits, fetches and deletions of positions share. */
import type { GroupPosition } from '@millrace/proto'
import type { ErrorCode, MillraceError } from '@millrace/record'
import { positionError } from '../../../features/groups/committed-offsets.ts'

/** A client that hears nothing for longer asks again. */
export const POSITIONS_LIMIT_MS = 5_000
/** The leaders of partitions are asked for so many positions at once. */
export const PIECE_POSITIONS = 128

export function piecesOf<T>(positions: readonly T[]): readonly (readonly T[])[] {
  return Array.from({ length: Math.ceil(positions.length / PIECE_POSITIONS) }, (_, at) =>
    positions.slice(at * PIECE_POSITIONS, (at + 1) * PIECE_POSITIONS),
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

/** Why a position is not known. As in Kafka, a group simply has none where it or the partition does not exist. */
export function lookupError(position: GroupPosition): MillraceError | undefined {
  const error = positionError(position)
  return error === undefined || isAbsent(error) ? undefined : error
}

export function isAbsent({ code }: MillraceError): boolean {
  return ABSENT.has(code)
}

/** Values by topic and partition. Names are not joined to one key: a long one would be copied for each partition. */
export class ByPlace<T> {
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
