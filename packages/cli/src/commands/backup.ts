/**
 * `millrace backup`: backs up a running cluster, verifies a backup, and restores it into a new cluster's data folders.
 */

import { Command } from 'commander'
import { addClusterOptions, type ClusterFlags, clusterOf, jsonOption } from '../options/common-options.ts'
import { addSettingOptions, type SettingFlags } from '../options/node-settings.ts'
import { stopSignal } from '../process/stop-signal.ts'
import { extentOf, ProgressLine, printReport } from '../reports/backup-report.ts'
import { mismatchLines } from '../reports/result-mismatches.ts'
import { CliError, Interrupted } from '../terminal/cli-error.ts'
import { EXIT, type ExitCode } from '../terminal/exit-code.ts'
import { formatBytes } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { isCertifiedFor, newCertificates } from './certificate-files.ts'

interface CreateFlags extends ClusterFlags {
  readonly out: string
  readonly topic?: readonly string[]
  readonly json?: boolean
}

interface RestoreFlags extends SettingFlags {
  readonly clusterId?: string
  readonly json?: boolean
}

export function backupCommand(terminal: Terminal, setExitCode: (code: ExitCode) => void): Command {
  const backup = new Command('backup').description('create, verify and restore backups')
  backup.addCommand(
    addClusterOptions(
      new Command('create')
        .description('copy topics and records of a running cluster into a folder, while appends continue')
        .requiredOption('--out <DIR>', 'the folder to create; it must not exist')
        .option('--topic <NAME>', 'only this topic; repeatable (default: all)', addName)
        .addOption(jsonOption('print the manifest as JSON')),
    ).action((flags: CreateFlags) => withExitCode(create(terminal, flags))),
  )
  backup.addCommand(
    new Command('verify')
      .description('check every byte of a backup; exit code 1 if anything is damaged')
      .argument('<DIR>', 'a backup; nothing in it is changed')
      .addOption(jsonOption())
      .action(async (dir: string, { json }: { readonly json?: boolean }) => {
        if (!(await withExitCode(verify(terminal, dir, json === true)))) setExitCode(EXIT.failed)
      }),
  )
  backup.addCommand(
    addSettingOptions(new Command('restore'))
      .description('restore a backup into the empty data folder of one node of a new cluster')
      .argument('<DIR>', 'a backup; it is verified first')
      .option(
        '--cluster-id <ID>',
        "a new id that all restored nodes share (default: a new one in the node's certificate, or else a generated one)",
      )
      .addOption(jsonOption())
      .action((dir: string, flags: RestoreFlags) => withExitCode(restore(terminal, dir, flags))),
  )
  return backup
}

function addName(name: string, before: readonly string[] = []): readonly string[] {
  return [...before, name]
}

async function create(terminal: Terminal, { out, topic, json, ...flags }: CreateFlags): Promise<void> {
  // Imported lazily, so that other commands start without loading the broker.
  const { createBackup } = await import('@millrace/broker')
  using stop = stopSignal()
  const { urls, clientOptions } = clusterOf(flags)
  let reported = ''
  const progress = new ProgressLine(terminal)
  try {
    const manifest = await createBackup({
      urls,
      ...clientOptions,
      out,
      ...(topic === undefined ? {} : { topics: topic }),
      onProgress: ({ groups, groupsTotal, bytes, warning = reported }) => {
        if (warning !== reported) {
          progress.end()
          terminal.note(warning)
          reported = warning
        }
        progress.show(`copying: ${groups} of ${groupsTotal} groups, ${formatBytes(bytes)}`)
      },
      signal: stop.signal,
    })
    progress.end()
    if (json === true) terminal.print(JSON.stringify({ folder: out, ...manifest }))
    else
      terminal.print(
        `${out}: ${extentOf(manifest)}; all that was acknowledged before ${manifest.cutAt ?? manifest.startedAt}`,
      )
    if (manifest.cutAt === undefined)
      terminal.note('the cluster is below feature level 21, so its partitions were copied at different moments')
    for (const name of topic ?? [])
      if (!manifest.groups.some(group => group.topic === name))
        terminal.note(`topic ${name} was deleted meanwhile, and is not in the backup`)
  } catch (error) {
    if (stop.signal.aborted) throw new Interrupted()
    throw error
  } finally {
    progress.end()
  }
}

/** @returns whether the backup is intact */
async function verify(terminal: Terminal, dir: string, json: boolean): Promise<boolean> {
  const { verifyBackup } = await import('@millrace/broker')
  const progress = new ProgressLine(terminal)
  try {
    const report = await verifyBackup(dir, { onProgress: percent(progress, `verifying ${dir}`) })
    progress.end()
    const whole = report.damage.length === 0
    if (json) terminal.print(JSON.stringify({ folder: dir, whole, ...report }))
    else printReport(terminal, dir, report)
    return whole
  } finally {
    progress.end()
  }
}

async function restore(terminal: Terminal, dir: string, flags: RestoreFlags): Promise<void> {
  const { config: file, set, clusterId: asked, json } = flags
  const { loadConfig, restoreBackup } = await import('@millrace/broker')
  const config = loadConfig({ ...(file === undefined ? {} : { file }), env: process.env, flags: set })
  const progress = new ProgressLine(terminal)
  try {
    const { clusterId, manifest, groups, mismatches, lostForks } = await restoreBackup(dir, config, {
      ...(asked === undefined ? {} : { clusterId: asked }),
      onProgress: percent(progress, `verifying ${dir}`),
    })
    progress.end()
    const { node, dataDir } = config
    if (json === true)
      terminal.print(
        JSON.stringify({
          node,
          dataDir,
          clusterId,
          groups: groups.length,
          ...timesOf(manifest),
          mismatches,
          lostForks,
        }),
      )
    else
      terminal.print(`${dataDir}: node ${node} of cluster ${clusterId}, ${groups.length} groups; ${extentOf(manifest)}`)
    for (const line of mismatchLines(mismatches, lostForks)) terminal.note(line)
    if (config.tls.cert !== '' && !isCertifiedFor(config.tls, clusterId))
      terminal.note(`before serve, ${newCertificates(clusterId)}`)
    if (asked === undefined && config.cluster.nodes.length > 1)
      terminal.note(
        `before you start the nodes, run on each of the other nodes: millrace backup restore ${dir}${file === undefined ? '' : ' --config FILE'} --cluster-id ${clusterId}`,
      )
  } finally {
    progress.end()
  }
}

function timesOf({ startedAt, finishedAt }: { readonly startedAt: string; readonly finishedAt: string }): object {
  return { startedAt, finishedAt }
}

function percent(progress: ProgressLine, what: string): (read: number, total: number) => void {
  return (read, total) => {
    const share = total === 0 ? 100 : Math.floor((100 * read) / total)
    progress.show(`${what}: ${share} %, ${formatBytes(read)} of ${formatBytes(total)}`)
  }
}

const EXIT_OF: Readonly<Record<string, ExitCode>> = {
  OUT_EXISTS: EXIT.usage,
  NOT_A_BACKUP: EXIT.usage,
  UNKNOWN_TOPIC: EXIT.usage,
}

/** Converts a BackupError into a CliError with the matching exit code. */
async function withExitCode<T>(work: Promise<T>): Promise<T> {
  try {
    return await work
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'BackupError' || !('code' in error)) throw error
    throw new CliError(error.message, EXIT_OF[String(error.code)] ?? EXIT.failed, { cause: error })
  }
}
