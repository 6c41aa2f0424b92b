/** What commits and fetches of positions share. */

/** A client that hears nothing for longer asks again. */
export const POSITIONS_LIMIT_MS = 5_000
/** The leaders of partitions are asked for so many positions at once. */
export const PIECE_POSITIONS = 128

export function piecesOf<T>(positions: readonly T[]): readonly (readonly T[])[] {
  return Array.from({ length: Math.ceil(positions.length / PIECE_POSITIONS) }, (_, at) =>
    positions.slice(at * PIECE_POSITIONS, (at + 1) * PIECE_POSITIONS),
  )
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
