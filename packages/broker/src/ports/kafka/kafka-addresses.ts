/**
 * The advertised Kafka addresses of all nodes. Every node needs them, since Metadata directs clients to the leaders.
 */
import { performance } from '@millrace/record/real-timers'
import { type Address, formatAddress, parseAddress } from '../../base/config/address.ts'
import type { ClusterNodeConfig, NodeConfig } from '../../base/config/node-config.ts'
import { StartError } from '../../base/support/start-error.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

/** Wildcard bind addresses, which clients cannot connect to. */
const ANY_HOST: ReadonlySet<string> = new Set(['0.0.0.0', '::', '[::]'])

/** How long the fetched Kafka address of a node outside this node's configuration is cached. */
const KNOWN_MS = 5_000
const ANSWER_MS = 1_000

type Context = Pick<BrokerContext, 'nodeId' | 'directory' | 'isConnected' | 'log'>

export class KafkaAddresses {
  readonly #context: Context
  readonly #configured: ReadonlySet<number>
  /** Known Kafka addresses by node: configured, or fetched from nodes that the configuration does not list. */
  readonly #named: Map<number, Address>
  readonly #lookups = new Map<number, { readonly untilMs: number; readonly answered: Promise<void> }>()
  readonly #port: number

  /** @param port this node's Kafka port, also assumed for other nodes without a `kafkaAddress` */
  constructor(context: Context, { cluster }: Pick<NodeConfig, 'cluster'>, port: number) {
    this.#context = context
    this.#configured = new Set([context.nodeId, ...cluster.nodes.map(({ node }) => node)])
    this.#named = new Map(
      cluster.nodes.flatMap(({ node, kafkaAddress }): [number, Address][] =>
        kafkaAddress === undefined ? [] : [[node, parseAddress(kafkaAddress)!]],
      ),
    )
    this.#port = port
  }

  /**
   * @returns undefined for a newly added node until it has reported its address, since a guess might reach the wrong
   * node
   */
  async of(node: number): Promise<Address | undefined> {
    if (this.#configured.has(node)) return this.#named.get(node) ?? this.#byOwnPort(node)
    const answered = this.#ask(node)
    if (!this.#named.has(node)) await answered
    return this.#named.get(node)
  }

  #byOwnPort(node: number): Address | undefined {
    const url = this.#context.directory.clientUrl(node)
    return url === undefined ? undefined : { host: hostOf(url), port: this.#port }
  }

  /** Refreshes a node's Kafka address unless it was fetched recently. Never rejects. */
  #ask(node: number): Promise<void> | undefined {
    const last = this.#lookups.get(node)
    if (last !== undefined && performance.now() < last.untilMs) return last.answered
    if (!this.#context.isConnected(node)) return undefined
    const answered = this.#learn(node).catch((error: unknown) => {
      this.#lookups.delete(node)
      this.#context.log.debug({ node, reason: String(error) }, 'a node did not tell its address for Kafka clients')
    })
    this.#lookups.set(node, { untilMs: performance.now() + KNOWN_MS, answered })
    return answered
  }

  async #learn(node: number): Promise<void> {
    const { cluster } = this.#context.directory.clients(node)
    const { kafkaAddress } = await cluster.describeCluster({}, { timeoutMs: ANSWER_MS })
    const address = parseAddress(kafkaAddress) ?? this.#byOwnPort(node)
    if (address !== undefined) this.#named.set(node, address)
  }
}

function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '')
}

/**
 * This node's advertised Kafka address.
 *
 * @param clientUrl this node's advertised client URL
 * @throws StartError CONFIG_INVALID if the address is a wildcard or is shared with another node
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
  // Reject duplicate addresses: clients would confuse the two nodes, and some would lose records.
  const same = cluster.nodes.find(other => other.node !== node && told(other) === address)
  if (same !== undefined)
    throw wrong(`Kafka clients would be told to find node ${same.node} at ${address}, too: name both in cluster.nodes`)
  return address
}
