/** Ports, folders and config files of a local cluster's nodes. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterAccess } from '../cluster/cluster-target.ts'

export interface NodePorts {
  readonly client: number
  readonly peer: number
  readonly admin: number
  /** The node's Kafka port. If absent, it has no Kafka listener. */
  readonly kafka?: number
}

/** TLS and authentication for the nodes of a cluster on this machine. All certificates are PEM text. */
export interface LocalSecurity {
  /** Certificate of the CA that signs node and client certificates. */
  readonly ca: string
  /** Certificates and keys of nodes 1, 2, …, valid for 127.0.0.1. */
  readonly nodes: readonly { readonly cert: string; readonly key: string }[]
  /** Credentials for calling the nodes. Defaults to the first node's certificate, which has all permissions. */
  readonly access?: ClusterAccess
}

/** Paths of a node's TLS files. */
export interface NodeTlsFiles {
  readonly ca: string
  readonly cert: string
  readonly key: string
}

export interface NodeLayout {
  readonly node: number
  readonly ports: NodePorts
  readonly folder: string
  readonly dataDir: string
  readonly configFile: string
  readonly logFile: string
  readonly clientUrl: string
  readonly adminUrl: string
  /** These TLS files exist only if the cluster has {@link LocalSecurity}. */
  readonly tls: NodeTlsFiles
}

/** Maximum number of nodes for `millrace dev`, whose port ranges are ten apart. */
export const NODES_MAX = 9

/** The first Kafka port is `base` + 30, or `base` - 10 if the ports would exceed 65,535. */
function kafkaPort(base: number): number {
  return base + 30 + NODES_MAX <= 65_535 ? base + 30 : base - 10
}

/** Assigns consecutive client ports from `base`, peer ports from `base` + 10, and admin ports from `base` + 20. */
export function portsFrom(base: number, nodes: number, kafka: number = kafkaPort(base)): NodePorts[] {
  return Array.from({ length: nodes }, (_, at) => {
    return { client: base + at, peer: base + 10 + at, admin: base + 20 + at, kafka: kafka + at }
  })
}

/** Computes the paths and URLs of nodes 1, 2, … below `folder`, without I/O. */
export function layOutNodes(
  folder: string,
  ports: readonly NodePorts[],
  scheme: 'http' | 'https' = 'http',
): NodeLayout[] {
  return ports.map((nodePorts, at) => {
    const own = join(folder, `node-${at + 1}`)
    return {
      node: at + 1,
      ports: nodePorts,
      folder: own,
      dataDir: join(own, 'data'),
      configFile: join(own, 'millrace.json'),
      logFile: join(own, 'node.log'),
      clientUrl: `${scheme}://127.0.0.1:${nodePorts.client}`,
      adminUrl: `${scheme}://127.0.0.1:${nodePorts.admin}`,
      tls: { ca: join(own, 'ca.crt'), cert: join(own, 'node.crt'), key: join(own, 'node.key') },
    }
  })
}

/** Additional settings for all nodes, keyed by dotted name. */
export type ExtraSettings = Readonly<Record<string, unknown>>

/** Creates the nodes' folders, and writes their config and certificate files. */
export function writeNodeConfigs(
  nodes: readonly NodeLayout[],
  settings: ExtraSettings = {},
  security?: LocalSecurity,
): void {
  const list = nodes.map(({ node, clientUrl, ports: { peer, kafka } }) => {
    const kafkaAddress = kafka === undefined ? {} : { kafkaAddress: `localhost:${kafka}` }
    return { node, clientUrl, peerAddress: `127.0.0.1:${peer}`, ...kafkaAddress }
  })
  for (const layout of nodes) {
    const { node, folder, dataDir, ports, configFile, tls } = layout
    mkdirSync(folder, { recursive: true })
    const config: Record<string, unknown> = {
      node,
      dataDir,
      listen: {
        client: `127.0.0.1:${ports.client}`,
        peer: `127.0.0.1:${ports.peer}`,
        admin: `127.0.0.1:${ports.admin}`,
        ...(ports.kafka !== undefined && { kafka: `127.0.0.1:${ports.kafka}` }),
      },
      cluster: { nodes: list },
    }
    if (security !== undefined) {
      writeTlsFiles(layout, security)
      Object.assign(config, { tls, auth: { enabled: true } })
    }
    for (const [name, value] of Object.entries(settings)) setByName(config, name, value)
    const text = `${JSON.stringify(config, undefined, 2)}\n`
    // Skip an unchanged config file, so that the cluster can start on a full disk.
    if (!existsSync(configFile) || readFileSync(configFile, 'utf8') !== text) writeFileSync(configFile, text)
  }
}

/** Writes a node's TLS files, replacing existing ones. */
export function writeTlsFiles({ node, tls }: NodeLayout, security: LocalSecurity): void {
  const own = security.nodes[node - 1]
  if (own === undefined) throw new Error(`there is no certificate for ${tls.cert}`)
  writeFileSync(tls.ca, security.ca)
  writeFileSync(tls.cert, own.cert)
  writeFileSync(tls.key, own.key, { mode: 0o600 })
}

function setByName(tree: Record<string, unknown>, name: string, value: unknown): void {
  const [section = '', leaf] = name.split('.')
  if (leaf === undefined) tree[section] = value
  else tree[section] = { ...(tree[section] as object | undefined), [leaf]: value }
}
