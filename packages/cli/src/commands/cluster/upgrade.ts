/** `millrace cluster upgrade`: shows each node's supported feature level, and raises the cluster's level. */
import { ClusterService, type UpgradeClusterResponse } from '@millrace/proto'
import { Command, Option } from 'commander'
import type { ClusterTarget } from '../../cluster/cluster-target.ts'
import { change } from '../../cluster/node-api.ts'
import { addClusterOptions, type ClusterFlags, clusterOf, jsonOption } from '../../options/common-options.ts'
import { CliError } from '../../terminal/cli-error.ts'
import { left, right, tableLines } from '../../terminal/table.ts'
import type { Terminal } from '../../terminal/terminal.ts'

interface UpgradeOptions extends ClusterFlags {
  readonly json?: boolean
  readonly dryRun?: boolean
}

export function upgradeCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('upgrade')
      .description('raise the feature level after all nodes run a new version')
      .addOption(new Option('--dry-run', 'only show the feature level that each node supports'))
      .addOption(jsonOption()),
  ).action(async ({ json = false, dryRun = false, ...flags }: UpgradeOptions) => {
    const cluster = clusterOf(flags)
    const before = await upgrade(cluster, true)
    if (!json) printLevels(terminal, before)
    const after = dryRun || before.featureLevel >= before.target ? before : await upgrade(cluster, false)
    if (json) terminal.print(JSON.stringify(levelsJson(after)))
    else terminal.print(summaryOf(after))
  })
}

async function upgrade(cluster: ClusterTarget, dryRun: boolean): Promise<UpgradeClusterResponse> {
  const answer = await change(cluster, ClusterService.method.upgradeCluster, { dryRun })
  // Target the highest feature level that any node supports. A leader on older software reports only the highest that
  // it supports itself.
  const levels = { ...answer, target: Math.max(answer.target, ...answer.nodes.map(({ known }) => known)) }
  if (!dryRun && levels.featureLevel < levels.target) throw new CliError(summaryOf(levels))
  return levels
}

function printLevels(terminal: Terminal, { nodes }: UpgradeClusterResponse): void {
  const rows = nodes.map(({ node, known, holds }) => [
    String(node),
    known === 0 ? terminal.paint('red', 'not heard yet: start it') : String(known),
    holds ? 'holdFeatureLevel' : '',
  ])
  const columns = [...right('node'), ...left('knows level', 'configured')]
  for (const line of tableLines(columns, rows)) terminal.print(line)
}

function summaryOf({ featureLevel, target, nodes }: UpgradeClusterResponse): string {
  if (featureLevel >= target) return `The cluster is at feature level ${featureLevel}, the highest of this version.`
  const missing = nodes.filter(({ known }) => known < target).map(({ node }) => node)
  const next =
    missing.length === 0
      ? 'every node knows it: run this without --dry-run'
      : `install the new version on node ${missing.join(', ')} and start it`
  return `The cluster is at feature level ${featureLevel}. For level ${target}: ${next}.`
}

function levelsJson({ featureLevel, target, nodes }: UpgradeClusterResponse): object {
  return { featureLevel, target, nodes: nodes.map(({ node, known, holds }) => ({ node, known, holds })) }
}
