/** `millrace cluster`: defines `status`, and registers the other subcommands. */
import { Command, Option } from 'commander'
import { addClusterOptions, type ClusterFlags, clusterOf, jsonOption } from '../options/common-options.ts'
import { clusterStatus, isHealthy, printStatus, statusJson } from '../reports/cluster-status.ts'
import { settledStatus } from '../reports/settled-status.ts'
import { EXIT, type ExitCode } from '../terminal/exit-code.ts'
import { parseDuration } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { acceptCommand } from './cluster/accept.ts'
import { lostRangeCommand } from './cluster/lost-range.ts'
import { mayStopCommand } from './cluster/may-stop.ts'
import { memberCommands } from './cluster/members.ts'
import { placementCommands } from './cluster/placement.ts'
import { recoverCommand } from './cluster/recover.ts'
import { upgradeCommand } from './cluster/upgrade.ts'

interface StatusOptions extends ClusterFlags {
  readonly json?: boolean
  /** How long to wait for a healthy cluster, in milliseconds. */
  readonly wait?: number
}

/** @param setExitCode called with `failed` when the cluster is not healthy, so that scripts can tell */
export function clusterCommand(terminal: Terminal, setExitCode: (code: ExitCode) => void): Command {
  const cluster = new Command('cluster').description(
    'inspect the cluster, change its membership and placement, and recover from data loss',
  )
  for (const command of [...memberCommands(terminal), ...placementCommands(terminal)]) cluster.addCommand(command)
  cluster.addCommand(
    addClusterOptions(
      new Command('status')
        .description('show leaders, replica lag and problems; exit code 1 if the cluster is not healthy')
        .addOption(jsonOption())
        .addOption(
          new Option('--wait [TIME]', 'wait until every replica is in sync, for at most this time')
            .argParser(parseDuration)
            .preset('5m'),
        ),
    ).action(async ({ json = false, wait, ...flags }: StatusOptions) => {
      const cluster = clusterOf(flags)
      const status = await (wait === undefined ? clusterStatus(cluster) : settledStatus(cluster, terminal, wait))
      if (json) terminal.print(JSON.stringify(statusJson(status)))
      else printStatus(terminal, status)
      // With --wait, ignore warnings: they would abort a rolling-restart script.
      if (wait === undefined ? !isHealthy(status) : status.problems.length > 0) setExitCode(EXIT.failed)
    }),
  )
  return cluster
    .addCommand(mayStopCommand(terminal, setExitCode))
    .addCommand(upgradeCommand(terminal))
    .addCommand(acceptCommand(terminal))
    .addCommand(recoverCommand(terminal))
    .addCommand(lostRangeCommand(terminal))
}
