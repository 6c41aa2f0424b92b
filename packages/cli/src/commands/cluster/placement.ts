/**
 * `millrace cluster balance`, `drain-node`, `move-leader` and `update-node`: change replica placement, leadership and
 * node addresses.
 */
import { type BalanceClusterResponse, ClusterService } from '@millrace/proto'
import { NODE_FIELDS, NODE_MEANINGS } from '@millrace/record'
import { Command, Option } from 'commander'
import { holdUp } from '../../cluster/member-obstacles.ts'
import { ledBy, unsettledGroups } from '../../cluster/member-progress.ts'
import { change } from '../../cluster/node-api.ts'
import type { Commits } from '../../cluster/replica-faults.ts'
import { commitsOf, decideStop } from '../../cluster/stop-decision.ts'
import { watchCluster, withReason } from '../../cluster/watch-cluster.ts'
import { addClusterOptions, type ClusterFlags, clusterOf, jsonOption, parseNode } from '../../options/common-options.ts'
import { addFieldOptions, namedFields } from '../../options/field-options.ts'
import { parseCount } from '../../terminal/quantities.ts'
import { left, right, tableLines } from '../../terminal/table.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { pausingWarning } from './may-stop.ts'

interface BalanceOptions extends ClusterFlags {
  readonly json?: boolean
  readonly dryRun?: boolean
  readonly wait: boolean
}

interface DrainOptions extends ClusterFlags {
  readonly undo?: boolean
  readonly wait: boolean
}

export function placementCommands(terminal: Terminal): readonly Command[] {
  return [balanceCommand(terminal), drainCommand(terminal), moveLeaderCommand(terminal), updateCommand(terminal)]
}

function balanceCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('balance')
      .description('spread the partitions evenly over the nodes, as after a node was added')
      .option('--dry-run', 'only show what would move')
      .addOption(noWait())
      .addOption(jsonOption()),
  ).action((options: BalanceOptions) => balance(terminal, options))
}

async function balance(terminal: Terminal, { json, dryRun = false, wait, ...flags }: BalanceOptions): Promise<void> {
  const cluster = clusterOf(flags)
  const plan = await change(cluster, ClusterService.method.balanceCluster, { dryRun })
  if (json === true) terminal.print(JSON.stringify(plan.moves.map(jsonOf)))
  else if (plan.moves.length === 0)
    return terminal.note('the partitions are spread evenly already, as far as nodes run and have space')
  else if (dryRun) printMoves(terminal, plan)
  else terminal.note(`${plan.moves.length} replicas move`)
  if (dryRun || !wait) return
  await watchCluster(cluster, terminal, (members, statuses) => waitingFor(unsettledGroups(members, statuses)))
  terminal.note('the partitions are spread evenly, as far as nodes run and have space')
}

function jsonOf({ topic, partition, fromNode, toNode }: BalanceClusterResponse['moves'][number]): object {
  return { topic, partition, from: fromNode, to: toNode }
}

function printMoves(terminal: Terminal, { moves }: BalanceClusterResponse): void {
  const columns = [...left('partition'), ...right('from node', 'to node')]
  const rows = moves.map(({ topic, partition, fromNode, toNode }) => [
    `${topic}/${partition}`,
    String(fromNode),
    String(toNode),
  ])
  for (const line of tableLines(columns, rows)) terminal.print(line)
}

function drainCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('drain-node')
      .description('before maintenance, move all leadership off a node, and its replicas where possible')
      .argument('<NODE>', 'number of the node', parseNode)
      .option('--undo', 'end the drain; millrace cluster balance then moves partitions back')
      .addOption(noWait()),
  ).action((node: number, options: DrainOptions) => drain(terminal, node, options))
}

async function drain(terminal: Terminal, node: number, { undo = false, wait, ...flags }: DrainOptions): Promise<void> {
  const cluster = clusterOf(flags)
  await change(cluster, ClusterService.method.drainNode, { node, undo })
  if (undo) return terminal.note(`node ${node} takes part again; millrace cluster balance gives it partitions`)
  if (!wait) return terminal.note(`node ${node} is being drained; leave it running`)
  let earlier: Commits | undefined
  await watchCluster(cluster, terminal, (members, statuses, reports) => {
    const led = ledBy(statuses, node)
    if (led > 0) return withReason(`node ${node} still leads ${led} groups`, holdUp(node, members, reports))
    const { mayStop, reason, pausing } = decideStop(node, reports, { earlier })
    earlier = commitsOf(reports)
    if (!mayStop) return `node ${node} may not stop yet: ${reason}`
    const waiting = waitingFor(unsettledGroups(members, statuses))
    if (waiting === undefined && pausing.length > 0) terminal.note(pausingWarning(pausing))
    return waiting && withReason(waiting, holdUp(node, members, reports))
  })
  terminal.note(`node ${node} is drained and can be stopped; afterwards: millrace cluster drain-node ${node} --undo`)
}

function moveLeaderCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('move-leader')
      .description('let another replica lead a partition, until its next election')
      .argument('<TOPIC>')
      .argument('<PARTITION>', 'number of the partition', (text: string) => parseCount(text, 'PARTITION', 0))
      .argument('<NODE>', 'number of the new leader node', parseNode),
  ).action(async (topic: string, partition: number, toNode: number, flags: ClusterFlags) => {
    await change(clusterOf(flags), ClusterService.method.transferLeadership, { topic, partition, toNode })
    terminal.note(`node ${toNode} leads ${topic}/${partition}`)
  })
}

function updateCommand(terminal: Terminal): Command {
  const command = new Command('update-node')
    .description('set the rack of a node, or tell the running nodes its new address')
    .argument('<NODE>', 'number of the node', parseNode)
  addFieldOptions(command, NODE_FIELDS, NODE_MEANINGS, false)
  return addClusterOptions(command).action(async (node: number, flags: ClusterFlags) => {
    const request = { node, ...namedFields(NODE_FIELDS, flags) }
    await change(clusterOf(flags), ClusterService.method.updateNode, request)
    terminal.note(`node ${node} is changed`)
    if ('clientUrl' in request || 'peerAddress' in request)
      terminal.note('wherever cluster.nodes lists it, change it there too: that address applies after a restart')
  })
}

function noWait(): Option {
  return new Option('--no-wait', 'only start the change; the cluster continues in the background')
}

function waitingFor(groups: number): string | undefined {
  if (groups === 0) return undefined
  const what = groups === 1 ? '1 partition does' : `${groups} partitions do`
  return `${what} not have all replicas in place yet`
}
