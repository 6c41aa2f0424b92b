/** Passes the committed changes of the catalogue on to the replicas, the features and the rest of the node. */
import { queueMicrotask } from '@millrace/record/real-timers'
import type { CatalogueMachine } from '../catalogue/catalogue-machine.ts'
import type { NodeAddresses } from '../catalogue/node-addresses.ts'
import { isFolderOf } from '../catalogue/wanted-replicas.ts'
import type { NodeFeatures } from '../features/node-features.ts'
import type { CataloguePosition } from './catalogue-position.ts'
import type { ReplicaUpkeep } from './replica-upkeep.ts'
import type { TopicsOptions } from './topics-options.ts'

type Options = Pick<TopicsOptions, 'nodeId' | 'folder' | 'onNodes' | 'onIdentities' | 'onFeatureLevel' | 'log'>

interface FollowerParts {
  readonly machine: CatalogueMachine
  readonly position: Pick<CataloguePosition, 'hasReplayed' | 'hasCaughtUp'>
  readonly addresses: Pick<NodeAddresses, 'follow'>
  readonly upkeep: Pick<ReplicaUpkeep, 'catalogueChanged'>
  readonly features: Pick<NodeFeatures, 'catalogueChanged'>
}

export class CatalogueFollower {
  readonly #options: Options
  readonly #parts: FollowerParts
  /** The catalogue's count of identity changes at the last `onIdentities` call. */
  #reportedIdentities: number | undefined
  #reportedLevel = 0
  #isForeign = false
  #isDue = false
  #isStopped = false

  constructor(options: Options, parts: FollowerParts) {
    this.#options = options
    this.#parts = parts
  }

  /** Must be called when the catalogue has changed. The change is processed after the node's turn. */
  changed(): void {
    if (this.#isDue || this.#isStopped) return
    this.#isDue = true
    queueMicrotask(() => {
      this.#isDue = false
      if (!this.#isStopped && this.#parts.position.hasReplayed) this.#follow()
    })
  }

  stop(): void {
    this.#isStopped = true
  }

  #follow(): void {
    const { onNodes, onIdentities, onFeatureLevel } = this.#options
    const { machine, position, addresses, upkeep, features } = this.#parts
    const { state } = machine
    upkeep.catalogueChanged()
    features.catalogueChanged()
    const moved = addresses.follow(state.nodes(), position.hasCaughtUp)
    if (moved.length > 0) onNodes(moved)
    const { changes } = state.identities
    if (changes !== this.#reportedIdentities) onIdentities()
    this.#reportedIdentities = changes
    const { featureLevel } = state.counters
    if (featureLevel > this.#reportedLevel) {
      this.#reportedLevel = featureLevel
      onFeatureLevel(featureLevel)
    }
    this.#reportIfReplaced()
  }

  /** Reports that another data folder has replaced this one. Then this node has no replicas any more. */
  #reportIfReplaced(): void {
    const { nodeId, folder, log } = this.#options
    const { machine } = this.#parts
    const isForeign = machine.applied.index > 0 && !isFolderOf(machine.state, nodeId, folder)
    if (isForeign && !this.#isForeign && folder === '') {
      const message = `another data folder has taken the place of node ${nodeId}: no replica of this one is opened. Stop this node`
      log({ level: 'error', message })
    }
    this.#isForeign = isForeign
  }
}
