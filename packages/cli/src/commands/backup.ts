/**
 * `millrace backup`: backs up a running cluster, verifies a backup, and restores it into a new cluster's data folders.
 */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { Command } from 'commander'
import { type CutFlags, cutOptions, topicOption } from '../options/archive-options.ts'
import { addClusterOptions, type ClusterFlags, clusterOf, jsonOption } from '../options/common-options.ts'
import { addSettingOptions, type SettingFlags } from '../options/node-settings.ts'
import { stopSignal } from '../process/stop-signal.ts'
import { copyingLine, extentOf, ProgressLine, printReport, shareOf } from '../reports/backup-report.ts'
import { expiryLines } from '../reports/restore-notes.ts'
import { mismatchLines } from '../reports/result-mismatches.ts'
import { CliError, Interrupted } from '../terminal/cli-error.ts'
import { EXIT, type ExitCode } from '../terminal/exit-code.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { archiveCommands, fetchInto } from './backup/archive.ts'
import { withExitCode } from './backup/errors.ts'
import { isCertifiedFor, newCertificates } from './certificate-files.ts'

interface CreateFlags extends ClusterFlags {
  readonly out: string
  readonly topic?: readonly string[]
  readonly json?: boolean
}

interface VerifyFlags extends CutFlags {
  readonly json?: boolean
}

interface RestoreFlags extends SettingFlags {
  readonly clusterId?: string
  readonly json?: boolean
}

export function backupCommand(terminal: Terminal, setExitCode: (code: ExitCode) => void): Command {
  const backup = new Command('backup').description('archive a cluster, and create, verify and restore backups')
  for (const command of archiveCommands(terminal, setExitCode)) backup.addCommand(command)
  backup.addCommand(
    addClusterOptions(
      new Command('create')
        .description('copy topics and records of a running cluster into a folder, while appends continue')
        .requiredOption('--out <DIR>', 'the folder to create; it must not exist')
        .addOption(topicOption('only this topic; repeatable (default: all)'))
        .addOption(jsonOption('print the manifest as JSON')),
    ).action((flags: CreateFlags) => withExitCode(create(terminal, flags))),
  )
  backup.addCommand(
    cutOptions()
      .reduce((command, option) => command.addOption(option.helpGroup('Archive:')), new Command('verify'))
      .description('check every byte of a backup; exit code 1 if anything is damaged')
      .argument('<DIR>', 'a backup, or an archive, of which one cut is fetched into a temporary folder')
      .addOption(jsonOption())
      .action(async (dir: string, { json = false, ...flags }: VerifyFlags) => {
        const work = /^[a-z\d]+:\/\//i.test(dir)
          ? verifyCut(terminal, dir, json, flags)
          : verifyFolder(terminal, dir, json, flags)
        if (!(await withExitCode(work))) setExitCode(EXIT.failed)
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
      onProgress: ({ warning = reported, ...copied }) => {
        if (warning !== reported) {
          progress.end()
          terminal.note(warning)
          reported = warning
        }
        progress.show(copyingLine(copied))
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

async function verifyCut(terminal: Terminal, address: string, json: boolean, flags: CutFlags): Promise<boolean> {
  const folder = await mkdtemp(join(tmpdir(), 'millrace-verify-'))
  try {
    const out = join(folder, 'backup')
    await fetchInto(terminal, address, out, flags)
    // A signal must not end the process before the folder is removed.
    using stop = stopSignal()
    return await verify(terminal, out, json, address, stop.signal)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

async function verifyFolder(terminal: Terminal, dir: string, json: boolean, flags: CutFlags): Promise<boolean> {
  if (Object.keys(flags).length > 0)
    throw new CliError(
      `--at, --cluster-id, --topic and --key-file need an archive, such as file://${resolve(dir)}`,
      EXIT.usage,
    )
  return await verify(terminal, dir, json, dir)
}

/** @returns whether the backup is intact */
async function verify(
  terminal: Terminal,
  dir: string,
  json: boolean,
  name: string,
  signal?: AbortSignal,
): Promise<boolean> {
  const { verifyBackup } = await import('@millrace/broker')
  const progress = new ProgressLine(terminal)
  try {
    const report = await verifyBackup(dir, { onProgress: percent(progress, `verifying ${name}`) })
    if (signal?.aborted) throw new Interrupted()
    progress.end()
    const whole = report.damage.length === 0
    if (json) terminal.print(JSON.stringify({ folder: name, whole, ...report }))
    else printReport(terminal, name, report)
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
    const restored = await restoreBackup(dir, config, {
      ...(asked === undefined ? {} : { clusterId: asked }),
      onProgress: percent(progress, `verifying ${dir}`),
    })
    progress.end()
    const { clusterId, manifest, groups, mismatches, lostForks } = restored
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
          topicsWithExpiredStreams: restored.topicsWithExpiredStreams,
        }),
      )
    else
      terminal.print(`${dataDir}: node ${node} of cluster ${clusterId}, ${groups.length} groups; ${extentOf(manifest)}`)
    for (const line of mismatchLines(mismatches, lostForks)) terminal.note(line)
    for (const line of expiryLines(restored)) terminal.note(line)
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
  return (read, total) => progress.show(`${what}: ${shareOf(read, total)}`)
}
