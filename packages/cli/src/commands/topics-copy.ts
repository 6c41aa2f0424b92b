/** `millrace topics copy`: copies a topic into a new topic of the same or another cluster. */
import { type Command, Option } from 'commander'
import type { ClusterTarget } from '../cluster/cluster-target.ts'
import { withTargetFlags } from '../copy/copy-end.ts'
import { type CopiedTopic, copyTopic } from '../copy/copy-topic.ts'
import { clusterCommand, clusterOf, type JsonFlags } from '../options/common-options.ts'
import { stopSignal } from '../process/stop-signal.ts'
import { ProgressLine } from '../reports/backup-report.ts'
import { CliError, Interrupted } from '../terminal/cli-error.ts'
import { noteConnectionProblems } from '../terminal/connection-notes.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { formatCount, formatCounted } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'

interface CopyFlags extends JsonFlags {
  readonly toTopic?: string
  readonly toUrl?: string
  readonly toCa?: string
  readonly toCert?: string
  readonly toCertKey?: string
  readonly toToken?: string
  readonly allowMovedKeys?: boolean
}

const TARGET_OPTIONS: readonly (readonly [flags: string, meaning: string])[] = [
  ['--to-topic <NAME>', "name of the copy (default: the source's)"],
  ['--to-url <URLS>', "client addresses of the target's cluster (default: the source's cluster and credentials)"],
  ['--to-ca <FILE>', 'as --ca, for --to-url'],
  ['--to-cert <FILE>', 'as --cert, for --to-url'],
  ['--to-cert-key <FILE>', 'as --cert-key, for --to-url'],
  ['--to-token <TOKEN>', 'as --token, for --to-url (default: your login there)'],
]

export function copyCommand(terminal: Terminal): Command {
  const command = clusterCommand('copy', 'copy the records of a topic into a new topic; repeat it to resume')
    .argument('<TOPIC>')
    .option('--allow-moved-keys', "copy even if added partitions have moved keys; such a key's order is lost")
  for (const [flags, meaning] of TARGET_OPTIONS) command.addOption(new Option(flags, meaning).helpGroup('Target:'))
  return command.action((name: string, flags: CopyFlags) => copy(terminal, name, flags))
}

async function copy(terminal: Terminal, name: string, flags: CopyFlags): Promise<void> {
  const { toTopic = name, allowMovedKeys = false } = flags
  if (flags.toUrl === undefined && toTopic === name)
    throw new CliError('name another cluster with --to-url, or another topic with --to-topic', EXIT.usage)
  const from = clusterOf(flags)
  const to = targetClusterOf(flags) ?? from
  using stop = stopSignal()
  // Imported lazily, so that other commands start without loading the SDK.
  const { bytes, connect, nullable } = await import('@millrace/client')
  await using reader = connect(from.urls, from.clientOptions)
  await using writer = connect(to.urls, to.clientOptions)
  using _sourceNotes = noteConnectionProblems(reader.status$, line => terminal.note(line))
  using _targetNotes = noteConnectionProblems(writer.status$, line => terminal.note(line))
  const codecs = { key: bytes, value: nullable(bytes) }
  const progress = new ProgressLine(terminal)
  try {
    const copied = await copyTopic(
      { role: 'source', cluster: from, client: reader, topic: reader.topic(name, codecs) },
      { role: 'target', cluster: to, client: writer, topic: writer.topic(toTopic, codecs) },
      {
        allowsMovedKeys: allowMovedKeys,
        signal: stop.signal,
        onProgress: line => progress.show(line),
        onNote: line => terminal.note(line),
      },
    )
    progress.end()
    if (flags.json === true) terminal.print(JSON.stringify({ source: name, target: toTopic, ...copied }))
    else terminal.print(summaryOf(toTopic, copied))
    for (const line of omissionLines(copied)) terminal.note(line)
  } catch (error) {
    progress.end()
    if (!stop.signal.aborted) throw error
    terminal.note('the copy is incomplete; run the same command again to continue')
    throw new Interrupted()
  }
}

/**
 * The source's credentials are never sent to another cluster.
 * @returns undefined if the target is in the source's cluster
 */
function targetClusterOf({ toUrl, toCa, toCert, toCertKey, toToken }: CopyFlags): ClusterTarget | undefined {
  const access = {
    ...(toCa && { ca: toCa }),
    ...(toCert && { cert: toCert }),
    ...(toCertKey && { certKey: toCertKey }),
    ...(toToken && { token: toToken }),
  }
  if (toUrl === undefined) {
    if (Object.keys(access).length === 0) return undefined
    throw new CliError('--to-ca, --to-cert, --to-cert-key and --to-token need --to-url', EXIT.usage)
  }
  try {
    return clusterOf({ url: toUrl, ...access })
  } catch (error) {
    if (!(error instanceof CliError)) throw error
    throw new CliError(withTargetFlags(error.message), error.exitCode, { cause: error })
  }
}

function summaryOf(target: string, { created, partitions }: CopiedTopic): string {
  const records = partitions.reduce((sum, each) => sum + each.records, 0)
  const before = partitions.reduce((sum, each) => sum + each.recordsBefore, 0)
  const earlier = before === 0 ? '' : `, after ${formatCount(before)} of earlier runs`
  return `${formatCounted(records, 'record')} copied to ${created ? 'the new ' : ''}topic ${target}${earlier}`
}

function omissionLines({ partitions, scheduled }: CopiedTopic): string[] {
  const lines = [
    'not copied: append times (retention starts again), record ids, consumer groups, scheduled records, flows, undelivered results, replication and permissions',
  ]
  const shifted = partitions.filter(({ offsetsDiffer }) => offsetsDiffer).length
  const trimmed = partitions.filter(({ sourceStart }) => sourceStart > 0).length
  const flowJobs = partitions.reduce((sum, each) => sum + each.flowJobs, 0)
  if (partitions.some(({ recordsBefore }) => recordsBefore > 0))
    lines.push('keys that were erased in the source since an earlier run must be erased in the copy too')
  if (trimmed > 0) lines.push(`the source had removed the oldest records of ${formatCounted(trimmed, 'partition')}`)
  if (shifted > 0) lines.push(`offsets differ from the source's in ${formatCounted(shifted, 'partition')}`)
  if (scheduled > 0) lines.push(`${formatCounted(scheduled, 'scheduled record')} stayed in the source`)
  if (flowJobs > 0) lines.push(`${formatCounted(flowJobs, 'record')} lost the membership in a flow`)
  return lines
}
