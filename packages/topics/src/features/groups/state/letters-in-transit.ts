/** The dead letters in a partition's outbox. Like `JobsInTransit`, this is an index of the outbox, and is not replicated. */
import type { AddressedRecords } from '@millrace/proto'
import { recordSetIndex } from '@millrace/record'

/** Marks an outbox item as the dead letter of a group's record. */
export interface LetterOrigin {
  readonly group: number
  readonly offset: number
}

interface StoredLetter extends LetterOrigin {
  readonly records: AddressedRecords
  readonly bytes: number
}

/** The erasures of the partition. `ErasureState` implements it. */
export interface ErasedKeys {
  /** No record from this offset on is erased. */
  readonly endOffset: number
  erasedBelow(key: Uint8Array | null): number
}

export class LettersInTransit {
  /** By outbox item number. */
  readonly #stored = new Map<number, StoredLetter>()
  readonly #bytesByTopic = new Map<string, number>()
  /** By group and target topic, the number of letters that the target has not confirmed. */
  readonly #unconfirmed = new Map<number, Map<string, number>>()

  /** The numbers of the group's letters that have not arrived, by target topic. */
  of(group: number): ReadonlyMap<string, number> {
    return this.#unconfirmed.get(group) ?? NONE
  }

  /** The memory of the stored letters for a topic. */
  bytesFor(topic: string): number {
    return this.#bytesByTopic.get(topic) ?? 0
  }

  /** The target topic of a stored letter whose record has been erased since, if there is one. */
  targetOfErased(erasures: ErasedKeys): string | undefined {
    for (const { offset, records } of this.#stored.values())
      if (offset < erasures.endOffset && offset < erasures.erasedBelow(recordSetIndex(records.recordSet).key(0)))
        return records.topic
    return undefined
  }

  add(number: number, letter: StoredLetter): void {
    const { group, records, bytes } = letter
    this.#stored.set(number, letter)
    addTo(this.#bytesByTopic, records.topic, bytes)
    if (!this.#unconfirmed.has(group)) this.#unconfirmed.set(group, new Map())
    addTo(this.#unconfirmed.get(group)!, records.topic, 1)
  }

  /** Must be called once for each letter, before {@link remove}. */
  arrived(number: number): void {
    const { group, records } = this.#stored.get(number)!
    const counts = this.#unconfirmed.get(group)!
    addTo(counts, records.topic, -1)
    if (counts.size === 0) this.#unconfirmed.delete(group)
  }

  remove(number: number): void {
    const { records, bytes } = this.#stored.get(number)!
    addTo(this.#bytesByTopic, records.topic, -bytes)
    this.#stored.delete(number)
  }
}

const NONE: ReadonlyMap<string, number> = new Map()

function addTo(sums: Map<string, number>, topic: string, amount: number): void {
  const sum = (sums.get(topic) ?? 0) + amount
  if (sum === 0) sums.delete(topic)
  else sums.set(topic, sum)
}
