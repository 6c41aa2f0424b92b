/**
 * Remembers which configuration was in force at which index: the base of a trimmed log, and a snapshot, contain it.
 *
 * After a start, configurations between the log's base and the applied index are not read again, except the newest. The trail
 * does not guess across that gap, or across damage.
 */
import type { SnapshotHead } from '@millrace/log-store'
import type { HoleRange, LogIndex } from '@millrace/raft-core'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import type { GroupConfiguration } from '../group/group-handle.ts'

export interface DatedConfiguration {
  /** Index at which it took effect. */
  readonly index: LogIndex
  readonly configuration: GroupConfiguration
}

export function configurationAt(head: SnapshotHead): DatedConfiguration {
  return { index: head.configurationIndex, configuration: decodeGroupConfiguration(head.configuration) }
}

export interface TrailStart {
  readonly baseIndex: LogIndex
  /** In force at the base. */
  readonly base: DatedConfiguration
  /** The newest that is known to be committed. */
  readonly newest: DatedConfiguration
  /** Applied index of the state at the start. */
  readonly applied: LogIndex
  /** The damaged ranges that may hold a configuration which the replica has not read. Default: none. */
  readonly unread?: () => readonly HoleRange[]
}

export class ConfigurationTrail {
  /** Rising by index. */
  #known: DatedConfiguration[]
  #baseIndex: LogIndex
  /** From here on nothing is missing. */
  #completeFrom: LogIndex
  readonly #unread: () => readonly HoleRange[]

  constructor({ baseIndex, base, newest, applied, unread = () => [] }: TrailStart) {
    this.#unread = unread
    this.#known = base.index === newest.index ? [newest] : [base, newest]
    this.#baseIndex = baseIndex
    this.#completeFrom = base.index === newest.index || applied <= baseIndex ? baseIndex : newest.index
  }

  /** A change has been applied. */
  applied(change: DatedConfiguration): void {
    const at = this.#known.findLastIndex(known => known.index <= change.index)
    if (this.#known[at]?.index !== change.index) this.#known.splice(at + 1, 0, change)
  }

  /** A state came from elsewhere: between what was applied here before and its configuration there may be others. */
  restored(change: DatedConfiguration, appliedBefore: LogIndex): void {
    this.applied(change)
    if (change.index > appliedBefore) this.#completeFrom = Math.max(this.#completeFrom, change.index)
  }

  /** The configuration in force at an applied index; undefined where it is not known, or the log does not reach back. */
  at(index: LogIndex): DatedConfiguration | undefined {
    if (index < this.#completeFrom && index !== this.#baseIndex) return undefined
    const newest = this.#known.findLast(known => known.index <= index)
    const mayBeReplaced = this.#unread().some(({ first, last }) => first <= index && last > (newest?.index ?? 0))
    return mayBeReplaced ? undefined : newest
  }

  /** The log begins after `index` now, where `configuration` was in force. */
  restart(index: LogIndex, configuration: DatedConfiguration): void {
    this.#known = [configuration, ...this.#known.filter(known => known.index > Math.max(index, configuration.index))]
    this.#baseIndex = index
    this.#completeFrom = Math.max(index, this.#completeFrom)
  }
}
