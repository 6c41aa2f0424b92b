/**
 * The configurations in force at all indexes that a snapshot could have: the log's base and everything above it. After
 * a restart there can be a gap, because the state machine may be ahead of the base, and changes in between are not
 * applied again. For an index in the gap the configuration is unknown; see {@link ConfigurationHistory.at}.
 */
import type { InitialState } from '../interface/config.ts'
import type { Configuration } from '../interface/configuration.ts'
import type { LogIndex } from '../interface/ids.ts'

export interface DatedConfiguration {
  /** Log index at which the configuration took effect. */
  readonly index: LogIndex
  readonly configuration: Configuration
}

interface Known extends DatedConfiguration {
  /** The configuration applies at least up to this index, unless a later one is recorded. */
  readonly until: LogIndex
}

export class ConfigurationHistory {
  /** Known configurations, sorted by index. */
  #known: Known[] = []

  constructor(initial: InitialState<unknown>) {
    const { base, baseConfiguration, baseConfigurationIndex, configuration, configurationIndex, applied } = initial
    if (baseConfiguration !== undefined && configurationIndex > base.index) {
      // The configuration history learns of changes as they are applied. If entries above the base were applied before
      // this start, it may have missed some, so the base's configuration is certain only at the base.
      const until = applied <= base.index ? Number.POSITIVE_INFINITY : base.index
      this.record({ index: baseConfigurationIndex ?? base.index, configuration: baseConfiguration }, until)
    }
    this.record({ index: configurationIndex, configuration })
  }

  /** Index of the newest configuration in force, or of the snapshot with which it came. */
  get newestIndex(): LogIndex {
    return this.#known[this.#known.length - 1]!.index
  }

  /**
   * Records a Raft configuration.
   * @param until last log index at which it is known to be in force; by default it lasts until the next recorded
   * configuration
   */
  record(dated: DatedConfiguration, until: LogIndex = Number.POSITIVE_INFINITY): void {
    const { index, configuration } = dated
    const at = this.#known.findLastIndex(known => known.index <= index)
    const same = this.#known[at]?.index === index
    if (same && this.#known[at]!.until >= until) return
    this.#known.splice(same ? at : at + 1, same ? 1 : 0, { index, configuration, until })
  }

  /**
   * Records a newer configuration after a gap: it is unknown which ones were in force between `knownTo` and its index.
   */
  jump(dated: DatedConfiguration, knownTo: LogIndex): void {
    const newest = this.#known.pop()!
    this.#known.push({ ...newest, until: Math.min(newest.until, knownTo) })
    this.#known.push({ ...dated, until: Number.POSITIVE_INFINITY })
  }

  restart(dated: DatedConfiguration): void {
    this.#known = [{ ...dated, until: Number.POSITIVE_INFINITY }]
  }

  /** The configuration in force at `index`; undefined when it is unknown. */
  at(index: LogIndex): DatedConfiguration | undefined {
    const known = this.#known.findLast(entry => entry.index <= index)
    return known !== undefined && index <= known.until ? known : undefined
  }

  /** Forgets configurations that were only in force below `base`. */
  dropBelow(base: LogIndex): void {
    const keep = this.#known.findLastIndex(entry => entry.index <= base)
    if (keep > 0) this.#known = this.#known.slice(keep)
  }
}
