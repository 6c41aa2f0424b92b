/** `millrace init`: prepares the empty data folder of one node of a new cluster. */
import type { NodeConfig } from '@millrace/broker'
import { Command, Option } from 'commander'
import { jsonOption, urlsFrom } from '../options/common-options.ts'
import { addSettingOptions, nodesOption, type SettingFlags } from '../options/node-settings.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { printToken } from './tokens.ts'

interface InitFlags extends SettingFlags {
  readonly clusterId?: string
  readonly join?: string
  readonly orJoin?: boolean
  readonly nodes?: number
  readonly json?: boolean
}

/**
 * The error for a custom cluster id with only one node listed, which usually means that `cluster.nodes` was forgotten.
 * A generated id contains a checksum of the node list that catches this; a custom id does not.
 */
function namedAlone(clusterId: string): CliError {
  const several =
    'for one of several, list all of them in cluster.nodes; for one of a cluster that exists, use init --join'
  return new CliError(
    `--cluster-id ${clusterId}: cluster.nodes lists this node only, and a cluster of one node needs no id; ${several}`,
    EXIT.usage,
  )
}

export function initCommand(terminal: Terminal): Command {
  return addSettingOptions(new Command('init'))
    .description(
      'prepare the empty data folder of a node: for a new cluster, founded when all nodes first serve, or with --join for a running one',
    )
    .option('--cluster-id <ID>', 'the id that all nodes share; the first init generates and prints one')
    .addOption(
      new Option(
        '--join <URLS>',
        'client addresses of the cluster to join; add-node or replace-node admits this node',
      ).conflicts('clusterId'),
    )
    .addOption(
      new Option(
        '--or-join',
        'if the cluster of cluster.nodes exists, wait to be admitted instead; for containers with an empty volume',
      ).conflicts(['join', 'nodes']),
    )
    .addOption(nodesOption('prepare').conflicts('join'))
    .addOption(jsonOption())
    .action((flags: InitFlags) => {
      if (flags.nodes !== undefined) return initSeveral(terminal, flags, flags.nodes)
      return flags.join === undefined ? initOne(terminal, flags) : initJoining(terminal, flags, flags.join)
    })
}

/** The result of initialising a node's data folder. */
interface Prepared {
  readonly clusterId: string
  /** The first administrator's token, if authentication is on. */
  readonly adminToken?: string
  readonly joins?: keyof typeof JOINS
}

/** Reasons why `--or-join` prepared the node to join a cluster instead of founding one. */
const JOINS = {
  clusterRuns: 'the cluster runs',
  otherFounders: 'its id was made for other founding nodes than those of cluster.nodes',
} as const

const ADMIN_TOKEN = 'the token of the first administrator'

type Load = (settings?: Readonly<Record<string, string>>) => NodeConfig

/** Imports the broker lazily, so that other commands start without loading it. */
async function brokerFor({
  config: file,
  set,
}: InitFlags): Promise<typeof import('@millrace/broker') & { load: Load }> {
  const broker = await import('@millrace/broker')
  const source = file === undefined ? {} : { file }
  return {
    ...broker,
    load: (settings = {}) => broker.loadConfig({ ...source, env: process.env, flags: { ...set, ...settings } }),
  }
}

async function initJoining(terminal: Terminal, flags: InitFlags, join: string): Promise<void> {
  const { initJoiningNode, load } = await brokerFor(flags)
  const config = load()
  const { clusterId } = await initJoiningNode(config, { urls: urlsFrom(join, '--join') })
  if (flags.json === true) return printNode(terminal, config, { clusterId })
  const ready = `${config.dataDir} is ready to join; millrace serve runs it`
  terminal.note(`node ${config.node} of cluster ${clusterId}: ${ready}`)
}

async function initOne(terminal: Terminal, flags: InitFlags): Promise<void> {
  const { initNode, initOrJoin, load } = await brokerFor(flags)
  const { clusterId: asked, json, orJoin } = flags
  const config = load()
  const nodes = config.cluster.nodes.length
  if (asked !== undefined && nodes <= 1 && !asked.includes('~')) throw namedAlone(asked)
  const init = orJoin === true ? initOrJoin : initNode
  const prepared: Prepared = await init(config, asked === undefined ? {} : { clusterId: asked })
  if (json === true) return printNode(terminal, config, prepared)
  const { clusterId, adminToken, joins } = prepared
  if (joins !== undefined) {
    terminal.note(`node ${config.node} of cluster ${clusterId}: ${JOINS[joins]}, so ${config.dataDir} is ready to join`)
    const admit = `millrace cluster replace-node ${config.node} (or add-node, if the node is new)`
    return terminal.note(`millrace serve waits until it is let in: ${admit}`)
  }
  terminal.note(`node ${config.node} of cluster ${clusterId}: ${config.dataDir} is ready; millrace serve runs it`)
  if (nodes > 1) {
    // With TLS, the other nodes read the cluster id from their certificates.
    if (asked === undefined && config.tls.cert === '')
      terminal.note(`on each of the other nodes: millrace init --cluster-id ${clusterId}`)
    terminal.note(`the cluster is founded when all ${nodes} nodes serve for the first time`)
  }
  if (adminToken !== undefined) printToken(terminal, ADMIN_TOKEN, adminToken)
}

async function initSeveral(terminal: Terminal, flags: InitFlags, nodes: number): Promise<void> {
  const { initNode, machineNodes, load } = await brokerFor(flags)
  const config = load()
  const { dataDir } = config
  let { clusterId } = flags
  let adminToken: string | undefined
  for (const { settings } of machineNodes(config, nodes)) {
    const prepared: Prepared = await initNode(load(settings), clusterId === undefined ? {} : { clusterId })
    clusterId = prepared.clusterId
    adminToken ??= prepared.adminToken
  }
  if (flags.json === true) return terminal.print(JSON.stringify({ nodes, dataDir, clusterId, adminToken }))
  terminal.note(
    `cluster ${clusterId}: ${dataDir} is ready for ${nodes} nodes; millrace serve --nodes ${nodes} runs them`,
  )
  if (adminToken !== undefined) printToken(terminal, ADMIN_TOKEN, adminToken)
}

function printNode(terminal: Terminal, { node, dataDir }: NodeConfig, { clusterId, adminToken }: Prepared): void {
  terminal.print(JSON.stringify({ node, dataDir, clusterId, adminToken }))
}
