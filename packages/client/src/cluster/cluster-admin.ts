/** Describes the cluster and its nodes for `client.cluster()`. */
import type { ClusterDirectory } from './cluster-directory.ts'

/** A node of the cluster, with its addresses. */
export interface ClusterNode {
  readonly node: number
  /** Base URL of the node's client port. */
  readonly clientUrl: string
  readonly peerAddress: string
  /** Whether the responding node can reach this node. */
  readonly reachable: boolean
}

/** The result of `client.cluster()`. */
export interface ClusterDescription {
  readonly clusterId: string
  /** Id of the responding node. */
  readonly node: number
  readonly nodes: readonly ClusterNode[]
  readonly version: string
  readonly protocolMin: number
  readonly protocolMax: number
}

export class ClusterAdmin {
  readonly #directory: ClusterDirectory

  constructor(directory: ClusterDirectory) {
    this.#directory = directory
  }

  async describe(signal?: AbortSignal): Promise<ClusterDescription> {
    const { clusterId, node, nodes, version, protocolMin, protocolMax } = await this.#directory.call(
      ({ cluster }, options) => cluster.describeCluster({}, options),
      signal,
    )
    return {
      clusterId,
      node,
      nodes: nodes.map(({ node: id, clientUrl, peerAddress, reachable }) => ({
        node: id,
        clientUrl,
        peerAddress,
        reachable,
      })),
      version,
      protocolMin,
      protocolMax,
    }
  }
}
