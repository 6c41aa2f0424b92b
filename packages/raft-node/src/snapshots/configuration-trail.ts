/**
 * Tracks which configuration was in force at each index, for snapshots and for the base record of a trimmed log.
 *
 * After a restart, configurations between the log's base and the applied index are not read again, except the newest.
 * Across that gap, or across damage, the configuration is reported as unknown.
 */
import type { SnapshotHead } from '@millrace/log-store'
import type { HoleRange, LogIndex } from '@millrace/raft-core'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import type { GroupConfiguration } from '../group/group-handle.ts'

export interface DatedConfiguration {
  /** Log index at which the configuration took effect. */
  readonly index: LogIndex
  readonly configuration: GroupConfiguration
}

export function configurationAt(head: SnapshotHead): DatedConfiguration {
  return { index: head.configurationIndex, configuration: decodeGroupConfiguration(head.configuration) }
}

export interface TrailStart {
  readonly baseIndex: LogIndex
  /** The configuration at the log's base. */
  readonly base: DatedConfiguration
  /** The newest configuration known to be committed. */
  readonly newest: DatedConfiguration
  /** The state machine's applied index at startup. */
  readonly applied: LogIndex
  /** The damaged ranges that may hold a configuration which the replica has not read. Default: none. */
  readonly unread?: () => readonly HoleRange[]
}

export class ConfigurationTrail {
  /** Known configurations, sorted by index. */
  #known: DatedConfiguration[]
  #baseIndex: LogIndex
  /** All configuration changes from this index on are known. */
  #completeFrom: LogIndex
  readonly #unread: () => readonly HoleRange[]

  constructor({ baseIndex, base, newest, applied, unread = () => [] }: TrailStart) {
    this.#unread = unread
    this.#known = base.index === newest.index ? [newest] : [base, newest]
    this.#baseIndex = baseIndex
    this.#completeFrom = base.index === newest.index || applied <= baseIndex ? baseIndex : newest.index
  }

  /** Records an applied configuration change. */
  applied(change: DatedConfiguration): void {
    const at = this.#known.findLastIndex(known => known.index <= change.index)
    if (this.#known[at]?.index !== change.index) this.#known.splice(at + 1, 0, change)
  }

  /**
   * Records the configuration of a state restored from a peer. Changes between `appliedBefore` and that configuration
   * are unknown.
   */
  restored(change: DatedConfiguration, appliedBefore: LogIndex): void {
    this.applied(change)
    if (change.index > appliedBefore) this.#completeFrom = Math.max(this.#completeFrom, change.index)
  }

  /** The configuration in force at an applied index. Undefined if it is unknown or the index was trimmed. */
  at(index: LogIndex): DatedConfiguration | undefined {
    if (index < this.#completeFrom && index !== this.#baseIndex) return undefined
    const newest = this.#known.findLast(known => known.index <= index)
    const mayBeReplaced = this.#unread().some(({ first, last }) => first <= index && last > (newest?.index ?? 0))
    return mayBeReplaced ? undefined : newest
  }

  /** Records that the log's base has moved to `index`, where `configuration` is in force. */
  restart(index: LogIndex, configuration: DatedConfiguration): void {
    this.#known = [configuration, ...this.#known.filter(known => known.index > Math.max(index, configuration.index))]
    this.#baseIndex = index
    this.#completeFrom = Math.max(index, this.#completeFrom)
  }
}
