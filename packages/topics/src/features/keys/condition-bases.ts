/**
 * Checks that a key condition is meaningful in this partition. "No record after offset n" would hold trivially if n
 * referred to another partition, an earlier topic, or a part of the log that a restore has lost.
 *
 * Other partitions are queried only for a key without a record here, so applications with their own partitioner do not
 * depend on them. The query is not atomic with the append.
 */
import { MillraceError } from '@millrace/record'
import type { Refusal } from '../../partition/append-decision.ts'
import type { KeyCondition } from '../../partition/partition.ts'
import type { KeyIndex } from './key-index.ts'
import type { PartitionKeys } from './partition-keys.ts'

/** Maximum records listed in an error. A longer list would be truncated on its way to the client. */
const NAMED_RECORDS_MAX = 512
/**
 * Maximum time to cache a failed key lookup. A failure is cached for as long as it took, which a process pause may
 * inflate.
 */
const FAILURE_MS_MAX = 2_000

export interface KeyPosition {
  readonly partition: number
  readonly offset: number
}

/** The other partitions of the topic. */
export interface SiblingKeys {
  exist(): boolean
  /** @returns each key's newest record in the other partitions */
  find(keys: readonly Uint8Array[]): Promise<readonly (KeyPosition | undefined)[]>
}

export interface BasedCondition extends KeyCondition {
  readonly key: Uint8Array
  readonly hash: number
  /**
   * Result of validating the offset that a conditional append expects for its key: `sound` if valid, `lost` if a
   * different record now has that offset, or the key's location if only another partition has the key. Undefined until
   * validated.
   */
  basis?: 'sound' | 'lost' | KeyPosition
}

export class ConditionBases {
  readonly #name: string
  readonly #keys: PartitionKeys
  readonly #siblings: SiblingKeys | undefined
  #lastFailure: { readonly error: unknown; readonly untilMs: number } | undefined

  constructor(name: string, keys: PartitionKeys, siblings: SiblingKeys | undefined) {
    this.#name = name
    this.#keys = keys
    this.#siblings = siblings
  }

  /**
   * Selects the conditional appends whose expected offset may belong to another partition, or to data lost in a
   * restore. {@link examine} must check those; most name a recent local record and need no check.
   */
  unexamined(conditions: readonly BasedCondition[], index: KeyIndex): readonly BasedCondition[] {
    const hasSiblings = this.#siblings?.exist() === true
    return conditions.filter(
      ({ basis, timestamp, hash, after }) =>
        basis === undefined && (timestamp !== undefined || (hasSiblings && !index.hasInMemory(hash, after))),
    )
  }

  /**
   * Checks whether each key condition's offset refers to this log, rather than to another partition or to a record lost
   * in a restore. Stores the result in the condition.
   * @throws MillraceError, never with an unknown outcome
   */
  async examine(conditions: readonly BasedCondition[]): Promise<void> {
    const absent: BasedCondition[] = []
    for (const condition of conditions) {
      const { key, after, timestamp } = condition
      const set = timestamp === undefined ? undefined : await this.#keys.storedAt(after)
      const at = set?.records.indexOf(after) ?? -1
      if (at >= 0 && set!.records.timestamp(at) !== timestamp) condition.basis = 'lost'
      else if (this.#siblings?.exist() && !(await this.#keys.latest(key, { withControl: false })))
        absent.push(condition)
      else condition.basis = 'sound'
    }
    if (absent.length === 0) return
    const places = await this.#findElsewhere(absent.map(({ key }) => key)).catch((cause: unknown) => {
      if (!(cause instanceof MillraceError)) throw cause
      const message = `${this.#name} has no record of the key, and cannot ask the other partitions: ${cause.message}`
      const records = absent.slice(0, NAMED_RECORDS_MAX).map(({ record }) => record)
      throw new MillraceError('LEADER_STARTING', message, { cause, details: { records: records.join() } })
    })
    for (const [at, condition] of absent.entries()) condition.basis = places[at] ?? 'sound'
  }

  /**
   * Refuses a conditional append whose key exists only in another partition. Leadership must be confirmed before
   * responding, because a deposed leader may have missed a record of the key in this one.
   */
  refuseMisplaced(conditions: readonly BasedCondition[]): Refusal | undefined {
    const found = conditions.flatMap(({ record, basis }) => (typeof basis === 'object' ? { record, ...basis } : []))
    if (found.length === 0) return undefined
    const { partition, offset } = found[0]!
    const message = `the key has no record in ${this.#name}, but one at offset ${offset} of partition ${partition}: name that partition`
    const listOf = (member: keyof (typeof found)[number]): string => found.map(item => item[member]).join()
    const lists = { records: listOf('record'), offsets: listOf('offset'), partitions: listOf('partition') }
    const error = new MillraceError('EXPECTATION_FAILED', message, { details: { actual: offset, partition, ...lists } })
    return { type: 'refuse', error, confirm: true }
  }

  /**
   * Caches a failed lookup for as long as it took. Otherwise each batch in a producer's queue would wait for it again.
   */
  async #findElsewhere(keys: readonly Uint8Array[]): ReturnType<SiblingKeys['find']> {
    const { clock } = this.#keys.node
    const startedMs = clock.monotonicMs()
    if (this.#lastFailure !== undefined && startedMs < this.#lastFailure.untilMs) throw this.#lastFailure.error
    try {
      return await this.#siblings!.find(keys)
    } catch (error) {
      const nowMs = clock.monotonicMs()
      this.#lastFailure = { error, untilMs: nowMs + Math.min(nowMs - startedMs, FAILURE_MS_MAX) }
      throw error
    }
  }
}
