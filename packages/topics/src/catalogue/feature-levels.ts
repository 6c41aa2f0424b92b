/**
 * The feature level of the cluster, which determines what its logs, states and snapshots may contain. The catalogue's
 * leader raises it when every node of the cluster, even one that is down now, has reported that its software supports
 * the next level.
 *
 * Must never raise the level above what an unheard node may support: that node could no longer read its own log.
 */

import type { Clock, KnownLevel, NodeEvent } from '@millrace/raft-node'
import { FEATURE_LEVEL, MillraceError } from '@millrace/record'
import type { NodeLevel } from '../base/cluster-level.ts'
import { InvariantError } from '../base/invariant-error.ts'

export interface FeatureLevelsOptions {
  readonly clock: Pick<Clock, 'setTimer'>
  /** The feature level that another node supports; undefined until this node has heard from it. */
  readonly levelOf: (node: number) => KnownLevel | undefined
  /** Nodes of the cluster according to the catalogue. */
  readonly nodes: () => readonly number[]
  readonly currentLevel: () => number
  /** Whether the cluster never had a topic, so that there is no data to keep readable for a downgrade. */
  readonly isEmpty: () => boolean
  /** Whether this node leads the catalogue. */
  readonly leads: () => boolean
  readonly propose: (level: number) => Promise<unknown>
  readonly log: (event: NodeEvent) => void
}

/** Software below this level does not know the commands that change topics and move replicas. */
export const CHANGE_LEVEL = 3
/**
 * This feature level adds further consumer group settings, permissions per consumer group, identity expiry and the
 * tracking of identity use.
 */
export const JOBS_LEVEL = 5
/** From this feature level on, a partition can look up record ids in another partition for deduplication. */
export const MOVED_IDS_LEVEL = 8
/** From this feature level on, peers witness a data folder, and unfit replicas are rebuilt. */
export const RECOVERY_LEVEL = 21
/** From this feature level on, a backup is one moment, and its time is recorded. */
export const CUT_LEVEL = 21

const CHECK_INTERVAL_MS = 1_000

export class FeatureLevels {
  readonly #options: FeatureLevelsOptions
  #timer: { cancel(): void } | undefined
  #stopped = false

  constructor(options: FeatureLevelsOptions) {
    this.#options = options
  }

  /**
   * Raises the level if possible, and tries again until the highest is reached. Must be called when this node starts to
   * lead the catalogue.
   */
  watch(): void {
    this.#timer?.cancel()
    const { clock, currentLevel, leads, log } = this.#options
    if (this.#stopped || !leads() || currentLevel() >= FEATURE_LEVEL) return
    const nodes = this.nodes()
    if (!this.#isHeld(nodes)) {
      this.#raise(nodes).catch((error: unknown) => {
        log({ level: 'warn', group: 0, message: `the feature level could not be raised: ${String(error)}` })
      })
    }
    this.#timer = clock.setTimer(CHECK_INTERVAL_MS, () => this.watch())
  }

  /** Whether the feature level is about to rise, as in a new cluster. Requests that need it should then wait. */
  get isRising(): boolean {
    if (this.#stopped || this.#options.currentLevel() >= FEATURE_LEVEL) return false
    const nodes = this.nodes()
    const isKnown = (node: NodeLevel): boolean => node.known >= FEATURE_LEVEL
    return !this.#isHeld(nodes) && nodes.every(node => isKnown(node) || (this.#isNew && node.known === 0))
  }

  /**
   * Whether the cluster is still at feature level 1 and never had a topic. It then has no data to keep readable for a
   * downgrade, and ignores settings that pin the level.
   */
  get #isNew(): boolean {
    return this.#options.currentLevel() === 1 && this.#options.isEmpty()
  }

  #isHeld(nodes: readonly NodeLevel[]): boolean {
    return !this.#isNew && nodes.some(({ holds }) => holds)
  }

  nodes(): readonly NodeLevel[] {
    const { nodes, levelOf } = this.#options
    return nodes().map(node => ({ node, ...(levelOf(node) ?? { known: 0, holds: false }) }))
  }

  /**
   * Raises the level to the highest that all nodes support, even if their configurations pin it.
   *
   * @throws MillraceError CHANGE_IN_PROGRESS naming the nodes that do not support the highest level
   */
  async raise(): Promise<void> {
    const nodes = this.nodes()
    await this.#raise(nodes)
    const missing = nodes.filter(({ known }) => known < FEATURE_LEVEL)
    if (missing.length === 0) return
    const text = missing.map(
      ({ node, known }) => `node ${node} ${known === 0 ? 'has not connected yet' : `knows ${known}`}`,
    )
    throw new MillraceError(
      'CHANGE_IN_PROGRESS',
      `the cluster stays at feature level ${this.#options.currentLevel()} until every node knows ${FEATURE_LEVEL}: ${text.join(', ')}`,
    )
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  async #raise(nodes: readonly NodeLevel[]): Promise<void> {
    const { currentLevel, propose, log } = this.#options
    if (nodes.length === 0) return
    const level = Math.min(FEATURE_LEVEL, ...nodes.map(({ known }) => known))
    if (level <= currentLevel()) return
    await propose(level)
    log({ level: 'info', group: 0, message: `the cluster is now at feature level ${level}` })
  }
}

/** @throws InvariantError when this software does not support the level */
export function checkFeatureLevel(level: number): number {
  if (level <= FEATURE_LEVEL) return level
  throw new InvariantError(
    `the cluster is at feature level ${level}, and this software knows ${FEATURE_LEVEL}: install the version of the other nodes`,
  )
}
