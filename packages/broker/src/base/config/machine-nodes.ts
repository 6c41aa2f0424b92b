/** Derives the settings of several nodes on one machine from a single configuration. */
import { join } from 'node:path'
import { StartError } from '../support/start-error.ts'
import { formatAddress, parseAddress } from './address.ts'
import type { NodeConfig } from './node-config.ts'

/** The settings that differ between the nodes on one machine, keyed by setting name. */
export interface MachineNode {
  readonly node: number
  readonly settings: Readonly<Record<string, string>>
}

/**
 * Derives the settings of `count` nodes on one machine. Node ids and ports count up from the configured ones, and each
 * node gets a subfolder of `dataDir`. Without `cluster.nodes`, these nodes form the whole cluster.
 *
 * @throws StartError CONFIG_INVALID if the ports overlap, or if `tls.cert` is set for several nodes
 */
export function machineNodes(config: NodeConfig, count: number): readonly MachineNode[] {
  const { node: first, dataDir, listen, cluster, tls } = config
  if (tls.cert !== '' && count > 1) {
    const message = `tls.cert belongs to one node, and ${count} nodes were to run with this configuration: start each with its own`
    throw new StartError('CONFIG_INVALID', message)
  }
  const numbers = Array.from({ length: count }, (_, at) => first + at)
  const portsOf = (at: number) => ({
    client: shifted(listen.client, at),
    peer: shifted(listen.peer, at),
    admin: shifted(listen.admin, at),
    ...(listen.kafka !== '' && { kafka: shifted(listen.kafka, at) }),
  })
  const ports = numbers.flatMap((_, at) => Object.values(portsOf(at)))
  if (new Set(ports).size < ports.length) {
    const message = `${count} nodes need ${count} consecutive ports for each setting of listen, and these overlap`
    throw new StartError('CONFIG_INVALID', message)
  }
  const missing = numbers.find(node => cluster.nodes.length > 0 && !cluster.nodes.some(entry => entry.node === node))
  if (missing !== undefined) throw new StartError('CONFIG_INVALID', `cluster.nodes does not list node ${missing}`)
  const own = numbers.map((node, at) => {
    const { client, peer, kafka: kafkaAddress } = portsOf(at)
    return {
      node,
      clientUrl: `http://${client}`,
      peerAddress: peer,
      ...(kafkaAddress !== undefined && { kafkaAddress }),
    }
  })
  const nodes = JSON.stringify(cluster.nodes.length > 0 ? cluster.nodes : own)
  return numbers.map((node, at) => {
    const { client, peer, admin, kafka } = portsOf(at)
    const settings = {
      node: String(node),
      dataDir: join(dataDir, `node-${node}`),
      'listen.client': client,
      'listen.peer': peer,
      'listen.admin': admin,
      ...(kafka !== undefined && { 'listen.kafka': kafka }),
      'cluster.nodes': nodes,
    }
    return { node, settings }
  })
}

function shifted(address: string, by: number): string {
  const { host, port } = parseAddress(address)!
  return formatAddress({ host, port: port + by })
}
