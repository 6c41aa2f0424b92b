/**
 * Trims the log of one replica: only entries that its state machine holds durably, and none that a follower still needs after
 * a snapshot that is being sent to it, or has just arrived. A backup's lease retains entries too.
 */
import { type BaseRecord, type GroupLog, LogDamaged, readPosition } from '@millrace/log-store'
import type { LogIndex, ReplicaId } from '@millrace/raft-core'
import { FrameKind, framePayload } from '@millrace/record'
import type { Clock } from '../base/clock.ts'
import { decodeGroupConfiguration, encodeGroupConfiguration } from '../group/configuration-codec.ts'
import { type ConfigurationTrail, configurationAt, type DatedConfiguration } from './configuration-trail.ts'

export interface LogTrimmerOptions {
  readonly log: GroupLog
  readonly trail: ConfigurationTrail
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly pinMs: number
  /** A follower's match index. Undefined if this replica does not track that follower. */
  readonly matchOf: (follower: ReplicaId) => LogIndex | undefined
  /** Whether the disk is above its reserve. */
  readonly hasSpace: () => boolean
  /** Called with the log's new base after a trim. */
  readonly trimmed: (base: BaseRecord) => void
}

/** Keeps everything after an index in the log for one follower. */
export interface Pin {
  /**
   * Called when the snapshot transfer ends. The log stays pinned for `pinMs`, renewed whenever the follower gets closer
   * to the desired trim index.
   */
  release(): void
}

interface PinState {
  /** The follower's last entry. Later entries must not be trimmed. */
  index: LogIndex
  /** When the log stops retaining entries for the follower. Infinity while its snapshot is being sent. */
  untilMs: number
  /** How many entries the follower was behind the last requested trim index. */
  behind: number
}

interface TrimPoint {
  readonly index: LogIndex
  readonly inForce: DatedConfiguration
}

/** The time for which a lease lasts after its last use. */
const LEASE_MS = 60_000
const READ_BYTES = 1_048_576
/**
 * Maximum log reads per trim in search of the Raft configuration. Bounded because a shutdown waits for running trims.
 */
const READS_PER_TRIM = 512

export class LogTrimmer {
  readonly #options: LogTrimmerOptions
  readonly #pins = new Map<ReplicaId, PinState>()
  readonly #leases = new Map<number, { readonly after: LogIndex; readonly untilMs: number }>()
  #trimming: Promise<unknown> = Promise.resolve()

  constructor(options: LogTrimmerOptions) {
    this.#options = options
  }

  /** Retains the log entries after `index` for a follower, replacing any earlier such request. */
  pin(follower: ReplicaId, index: LogIndex): Pin {
    const { clock, pinMs } = this.#options
    const pin: PinState = { index, untilMs: Number.POSITIVE_INFINITY, behind: 0 }
    this.#pins.set(follower, pin)
    return {
      release: () => {
        pin.untilMs = clock.monotonicMs() + pinMs
      },
    }
  }

  /** Retains the entries after an index for a reader that comes back, in place of its earlier request. */
  retain(lease: number, after: LogIndex): void {
    this.#leases.set(lease, { after, untilMs: this.#options.clock.monotonicMs() + LEASE_MS })
    this.#leasedAt()
  }

  /** Resolves when all trims started so far have ended. They may not know of entries newly retained for a follower. */
  async settled(): Promise<void> {
    await this.#trimming
  }

  /** Stops retaining entries for followers, because this replica no longer leads. */
  unpin(): void {
    this.#pins.clear()
  }

  /**
   * Trims up to `index`, or less if followers need entries or the configuration there is not known yet. A durable state
   * must cover `index`.
   *
   * @returns the log's new base index
   */
  trimTo(index: LogIndex): Promise<LogIndex> {
    const next = this.#trimming.then(() => this.#trim(index))
    // A failure is reported to the caller; the next trim tries again.
    this.#trimming = next.catch(() => undefined)
    return next
  }

  async #trim(index: LogIndex): Promise<LogIndex> {
    const { log, trail, trimmed } = this.#options
    const to = Math.min(index, this.#pinnedAt(index), this.#leasedAt(), log.durable.index)
    if (to <= log.base.index) return log.base.index
    const known = trail.at(to)
    const point = known === undefined ? await this.#readUpTo(to) : { index: to, inForce: known }
    if (point.index <= log.base.index) return log.base.index
    await log.trimPrefix(await baseAt(log, point.index, point.inForce))
    trail.restart(point.index, point.inForce)
    trimmed(log.base)
    return log.base.index
  }

  /** Scans the log for the configuration in force at `to`. Stops short of `to` if the log is long or damaged. */
  async #readUpTo(to: LogIndex): Promise<TrimPoint> {
    const { log } = this.#options
    let { index } = log.base
    let inForce = configurationAt(log.base)
    try {
      for (let reads = 0; index < to && reads < READS_PER_TRIM; reads++) {
        for (const frame of await log.read(index + 1, to + 1, READ_BYTES)) {
          index = frame.header.index
          if (frame.header.kind === FrameKind.configuration)
            inForce = { index, configuration: decodeGroupConfiguration(framePayload(frame)) }
        }
      }
    } catch (error) {
      // Stop at a damaged range, which may hold a configuration. The log has already reported it for repair.
      if (!(error instanceof LogDamaged)) throw error
    }
    return { index, inForce }
  }

  /** The lowest index of a lease. Forgets the expired ones. */
  #leasedAt(): LogIndex {
    const { clock, hasSpace } = this.#options
    for (const [lease, { untilMs }] of this.#leases) if (untilMs <= clock.monotonicMs()) this.#leases.delete(lease)
    const leased = Math.min(...Array.from(this.#leases.values(), ({ after }) => after))
    return hasSpace() ? leased : Number.POSITIVE_INFINITY
  }

  /**
   * The lowest index pinned by a follower.
   * @param wanted the requested trim index
   */
  #pinnedAt(wanted: LogIndex): LogIndex {
    let least = Number.POSITIVE_INFINITY
    for (const [follower, pin] of this.#pins) {
      if (this.#holds(pin, follower, wanted)) least = Math.min(least, pin.index)
      else this.#pins.delete(follower)
    }
    return least
  }

  #holds(pin: PinState, follower: ReplicaId, wanted: LogIndex): boolean {
    const { clock, matchOf, pinMs } = this.#options
    const nowMs = clock.monotonicMs()
    const isReleased = pin.untilMs < Number.POSITIVE_INFINITY
    if (isReleased) pin.index = Math.max(pin.index, matchOf(follower) ?? 0)
    const behind = wanted - pin.index
    const isCatchingUp = behind < pin.behind
    if (!isReleased || isCatchingUp) pin.behind = behind
    if (isReleased && isCatchingUp) pin.untilMs = nowMs + pinMs
    return pin.untilMs > nowMs
  }
}

/**
 * Builds the base record for trimming the log at `index`, which must be one of its entries or its base.
 * @throws LogError
 */
export async function baseAt(log: GroupLog, index: LogIndex, inForce: DatedConfiguration): Promise<BaseRecord> {
  if (index === log.base.index) return log.base
  return {
    ...(await readPosition(log, index)),
    voidBelow: 0,
    configuration: encodeGroupConfiguration(inForce.configuration),
    configurationIndex: inForce.index,
  }
}
