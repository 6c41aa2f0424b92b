/** Where Kafka clients find the nodes. The protocol sends them from node to node, so every node knows all addresses. */

import { type Address, formatAddress, parseAddress } from '../../base/config/address.ts'
import type { ClusterNodeConfig, NodeConfig } from '../../base/config/node-config.ts'
import { StartError } from '../../base/support/start-error.ts'
import type { NodeDirectory } from '../../core/cluster/node-directory.ts'

/** Every interface of a machine: a client cannot connect to it. */
const ANY_HOST: ReadonlySet<string> = new Set(['0.0.0.0', '::', '[::]'])

export class KafkaAddresses {
  readonly #directory: NodeDirectory
  readonly #named: ReadonlyMap<number, Address>
  readonly #port: number

  /** @param port on which this node listens. The others do so as well, if their `kafkaAddress` does not say otherwise */
  constructor(directory: NodeDirectory, { cluster }: Pick<NodeConfig, 'cluster'>, port: number) {
    this.#directory = directory
    this.#named = new Map(
      cluster.nodes.flatMap(({ node, kafkaAddress }): [number, Address][] =>
        kafkaAddress === undefined ? [] : [[node, parseAddress(kafkaAddress)!]],
      ),
    )
    this.#port = port
  }

  of(node: number): Address | undefined {
    const named = this.#named.get(node)
    if (named !== undefined) return named
    const url = this.#directory.clientUrl(node)
    return url === undefined ? undefined : { host: hostOf(url), port: this.#port }
  }
}

function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '')
}

/**
 * The address under which clients find this node.
 *
 * @param clientUrl of this node, as others know it
 * @throws StartError CONFIG_INVALID where they could not connect to it
 */
export function advertisedAddress(
  { cluster, node }: Pick<NodeConfig, 'cluster' | 'node'>,
  clientUrl: string,
  port: number,
): string {
  const told = (entry: Pick<ClusterNodeConfig, 'clientUrl' | 'kafkaAddress'>): string =>
    entry.kafkaAddress ?? formatAddress({ host: hostOf(entry.clientUrl), port })
  const kafkaAddress = cluster.nodes.find(entry => entry.node === node)?.kafkaAddress
  const host = hostOf(clientUrl)
  const address = told({ clientUrl, kafkaAddress })
  const wrong = (problem: string): StartError => {
    const entry = `{ node: ${node}, clientUrl, peerAddress, kafkaAddress: HOST:${port} }`
    return new StartError('CONFIG_INVALID', `listen.kafka: ${problem}, as ${entry}`)
  }
  if (kafkaAddress === undefined && ANY_HOST.has(host))
    throw wrong(`Kafka clients would be told to connect to ${host}, which is no address: name it in cluster.nodes`)
  // Clients would take one for the other, and some of them lose what they send.
  const same = cluster.nodes.find(other => other.node !== node && told(other) === address)
  if (same !== undefined)
    throw wrong(`Kafka clients would be told to find node ${same.node} at ${address}, too: name both in cluster.nodes`)
  return address
}
