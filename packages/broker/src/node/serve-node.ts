/**
 * `millrace serve`: runs a durable node. If necessary, it first bootstraps the cluster with all other nodes (after
 * `init`) or joins an existing one (after `init --join`). A folder not prepared by `init` is refused, so a node with a
 * replaced disk can neither bootstrap a second cluster with the same id nor return as if it had its data. After `init
 * --or-join`, a node that finds its cluster during bootstrap joins it instead of exiting.
 */
import { randomBytes } from 'node:crypto'
import { createServer } from 'node:net'
import { inspectDataFolder, LogError } from '@millrace/log-store'
import { createGrpcTransport, type GrpcTransport } from '@millrace/raft-node'
import { checkOptions, FEATURE_LEVEL, invariants } from '@millrace/record'
import type { Logger } from 'pino'
import { type Address, formatAddress } from '../base/config/address.ts'
import type { ClusterNodeConfig, NodeConfig } from '../base/config/node-config.ts'
import { NodeTls } from '../base/config/node-tls.ts'
import { checkPlaintext } from '../base/config/plaintext.ts'
import { BrokerCounters } from '../base/support/counters.ts'
import { StartError } from '../base/support/start-error.ts'
import { checkIntent, foundingOf, mayJoin } from '../core/storage/founding.ts'
import { hostWarnings, inspectHost } from '../core/storage/host-warnings.ts'
import { lockStorage } from '../core/storage/node-storage.ts'
import { bind } from '../ports/server/http-listener.ts'
import { joinInstead } from './init-node.ts'
import { droppedLogLines, nodeLog, raftLog } from './node-log.ts'
import { addressOf, type NodePorts, openPorts } from './ports.ts'
import { restartingNode } from './restarting-node.ts'
import { type RunningNode, runNode } from './running-node.ts'

/** How `serveNode` works with the process that runs it. */
export interface ServeHooks {
  /**
   * The disk failed, and the node cannot acknowledge anything. Print the message and exit with a code other than 0; do
   * not call `close`.
   */
  readonly onFatal: (error: LogError) => void
  /**
   * Called if the node finds that it was removed from its cluster. The callback should print the error and exit. By
   * default the error is only logged.
   */
  readonly onRemoved?: ((error: StartError) => void) | undefined
  /** Ends the wait for other nodes while the cluster is founded or joined. Has no effect once the node serves. */
  readonly signal?: AbortSignal | undefined
  /** The node's logger. Default: pino on stdout at `log.level`. */
  readonly log?: Logger | undefined
  /**
   * The module that compaction's worker thread runs, supplied by the CLI. Default: compaction runs on the node's own
   * thread.
   */
  readonly foldThread?: URL | undefined
}

/**
 * Resolves when the node serves. If the cluster must be founded first, that is when all founding nodes run.
 *
 * @throws StartError with a message of one line; nothing is open or changed then. The reason of `hooks.signal`
 */
export async function serveNode(config: NodeConfig, hooks: ServeHooks): Promise<RunningNode> {
  checkOptions('serveNode()', hooks, ['onFatal', 'onRemoved', 'signal', 'log', 'foldThread'])
  const log = hooks.log ?? nodeLog(config.log.level, config.node)
  for (const warning of checkPlaintext(config)) log.warn(warning)
  for (const warning of hostWarnings(inspectHost(config.dataDir))) log.warn(warning)
  checkListed(config)
  const failed = (error: unknown): void => {
    const message = `the node could not start again to rebuild its replicas: ${String(error)}`
    log.fatal(message)
    hooks.onFatal(new LogError('IO', message, error))
  }
  return await restartingNode(
    (signal, onUnfit) => serveOrJoin(config, { ...hooks, signal, onUnfit }, log),
    hooks.signal,
    failed,
  )
}

type StartHooks = ServeHooks & { readonly onUnfit: () => void }

async function serveOrJoin(config: NodeConfig, hooks: StartHooks, log: Logger): Promise<RunningNode> {
  try {
    return await serveFolder(config, hooks, log)
  } catch (error) {
    const exists = error instanceof StartError && error.code === 'CLUSTER_EXISTS'
    if (!exists || !(await mayJoin(config.dataDir))) throw error
  }
  log.warn('the cluster exists, and this data folder is new: the node joins it')
  await joinInstead(config)
  return serveFolder(config, hooks, log)
}

async function serveFolder(config: NodeConfig, hooks: StartHooks, log: Logger): Promise<RunningNode> {
  await checkPrepared(config)
  const folder = await lockStorage({
    dataDir: config.dataDir,
    storage: config.storage,
    snapshotsRetained: config.snapshots.retained,
    expected: { nodeId: config.node },
    onFatal: error => {
      log.fatal({ code: error.code, reason: error.message }, 'the disk failed: nothing is acknowledged any more')
      hooks.onFatal(error)
    },
    log,
  })
  const counters = new BrokerCounters(droppedLogLines)
  let ports: NodePorts | undefined
  try {
    await checkFree('peer', addressOf('peer', config.listen.peer), log)
    ports = await openPorts({ config, tls: NodeTls.open(config, folder.identity, log), admin: true, counters, log })
  } catch (error) {
    await folder.release()
    throw error
  }
  const bound = ports
  const storage = await folder.open().catch(async (error: unknown) => {
    await bound.close(0)
    throw error
  })
  const nodes = clusterNodes(config, ports.client)
  const transport = peerTransport(config, storage.identity.clusterId, nodes, ports.tls, log)
  const timing = {
    heartbeatMs: config.raft.heartbeatMs,
    electionTimeoutMinMs: config.raft.electionTimeoutMinMs,
    ...(invariants?.sometimes('checkpoints follow each other closely') && { checkpointIntervalMs: 300 }),
  }
  const { signal, onRemoved } = hooks
  const node = await runNode({
    config,
    storage,
    ports,
    transport,
    nodes,
    counters,
    timing,
    durable: true,
    foldThread: hooks.foldThread,
    onUnfit: hooks.onUnfit,
    log,
    ...(signal && { signal }),
    ...(onRemoved && { onRemoved }),
  })
  node.context.features.console.watch()
  return node
}

/** @throws StartError CONFIG_INVALID where cluster.nodes does not list this node */
function checkListed({ node, cluster }: NodeConfig): void {
  if (cluster.nodes.length === 0 || cluster.nodes.some(entry => entry.node === node)) return
  const listed = cluster.nodes.map(entry => entry.node).join(', ')
  throw new StartError('CONFIG_INVALID', `cluster.nodes lists ${listed}, but not this node, ${node}`)
}

async function checkPrepared(config: NodeConfig): Promise<void> {
  const { dataDir } = config
  const state = await inspectDataFolder(dataDir).catch((error: unknown) => {
    throw StartError.from(error, `data folder ${dataDir}`)
  })
  if (state.kind === 'existing') return checkIntent(await foundingOf(dataDir), config)
  throw new StartError(
    'FOLDER_EMPTY',
    `data folder ${dataDir} is ${state.kind}: serve never founds a cluster; use init for a new one, or init --join for a node of one that runs`,
  )
}

/** Checks that the port is free. The transport opens it later, after the log is recovered. */
async function checkFree(name: string, address: Address, log: Logger): Promise<void> {
  const server = createServer()
  await bind(server, name, address, log)
  await new Promise<void>(resolve => server.close(() => resolve()))
}

/** The configured nodes, or this node alone with its actual addresses. */
function clusterNodes({ cluster, node, listen }: NodeConfig, client: Address): readonly ClusterNodeConfig[] {
  if (cluster.nodes.length > 0) return cluster.nodes
  return [{ node, clientUrl: `http://${formatAddress(client)}`, peerAddress: listen.peer }]
}

function peerTransport(
  config: NodeConfig,
  clusterId: string,
  nodes: readonly ClusterNodeConfig[],
  security: NodeTls | undefined,
  log: Logger,
): GrpcTransport {
  const others = nodes.filter(entry => entry.node !== config.node)
  return createGrpcTransport({
    nodeId: config.node,
    clusterId,
    incarnation: randomBytes(6).readUIntBE(0, 6) || 1,
    listen: addressOf('peer', config.listen.peer),
    clientUrl: nodes.find(entry => entry.node === config.node)?.clientUrl,
    peers: new Map(others.map(entry => [entry.node, entry.peerAddress])),
    level: { known: FEATURE_LEVEL, holds: config.holdFeatureLevel },
    ...(security && { security }),
    log: raftLog(log),
  })
}
