/** Describes the cluster and its nodes for `client.cluster()`. */
import type { ClusterDirectory } from './cluster-directory.ts'

/** A node of the cluster, with its addresses. */
export interface ClusterNode {
  /** The node's id, from 1 to 65,535. */
  readonly node: number
  /** Base URL of the node's client port. */
  readonly clientUrl: string
  /** The `host:port` at which the other nodes reach this node. */
  readonly peerAddress: string
  /** Whether the responding node can reach this node. */
  readonly reachable: boolean
}

/** The result of `client.cluster()`. */
export interface ClusterDescription {
  /** The cluster's id, which changes with a restore or recovery. */
  readonly clusterId: string
  /** Id of the responding node. */
  readonly node: number
  /** The cluster's nodes, as the responding node knows them. */
  readonly nodes: readonly ClusterNode[]
  /** The version of Millrace that the responding node runs. */
  readonly version: string
  /** The oldest version of the client protocol that the responding node supports. */
  readonly protocolMin: number
  /** The newest version of the client protocol that the responding node supports. */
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
