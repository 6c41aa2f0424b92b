/** `millrace backup follow`, `list`, `fetch` and `prune`: the commands for a continuous archive. */
import type { BackupManifest } from '@millrace/broker'
import { withoutTokens } from '@millrace/credentials/secret-text'
import { Argument, Command, Option } from 'commander'
import { type CutFlags, cutOptions, keyFileOption, topicOption } from '../../options/archive-options.ts'
import { addClusterOptions, clusterOf, type JsonFlags, jsonOption } from '../../options/common-options.ts'
import { stopSignal } from '../../process/stop-signal.ts'
import { archiveLines } from '../../reports/archive-report.ts'
import { copyingLine, extentOf, ProgressLine, shareOf } from '../../reports/backup-report.ts'
import { CliError, Interrupted } from '../../terminal/cli-error.ts'
import { EXIT, type ExitCode } from '../../terminal/exit-code.ts'
import { checkUnit, formatAge, formatCount, formatCounted, parseQuantity } from '../../terminal/quantities.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { withExitCode } from './errors.ts'

interface FollowFlags extends JsonFlags, Pick<CutFlags, 'topic' | 'keyFile'> {
  readonly every: number
  readonly fullEvery: number
  readonly keep: number
  readonly once?: boolean
}

interface FetchFlags extends CutFlags {
  readonly out: string
  readonly json?: boolean
}

interface PruneFlags {
  readonly keep?: number
  readonly clusterId?: string
  readonly json?: boolean
}

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000

export function archiveCommands(terminal: Terminal, setExitCode: (code: ExitCode) => void): readonly Command[] {
  const command = (name: string, description: string, options: readonly Option[]): Command =>
    options.reduce(
      (made, option) => made.addOption(option),
      new Command(name)
        .description(description)
        .addArgument(new Argument('<ARCHIVE>', 's3://BUCKET/PREFIX or file:///DIR')),
    )
  const keep = (): Option =>
    new Option('--keep <DURATION>', 'how long a series stays after its last cut, at least 1d').argParser(parseKeep)
  return [
    addClusterOptions(
      command('follow', 'archive a running cluster continuously, until it is stopped', [
        keep().default(7 * DAY_MS, '7d'),
        keyFileOption(),
        durationOption('--every', 'the time between two cuts', 2_000, MINUTE_MS).default(10_000, '10s'),
        durationOption('--full-every', 'the time between two full copies', 10 * MINUTE_MS).default(DAY_MS, '1d'),
        topicOption('only this topic; repeatable (default: all)'),
        new Option('--once', 'end after one full copy'),
        jsonOption('log JSON lines'),
      ]),
    ).action((address: string, flags: FollowFlags) => withExitCode(follow(terminal, address, flags))),
    command('list', 'show which moments of an archive can be restored; exit code 1 if objects are missing', [
      jsonOption(),
    ]).action(async (address: string, { json }: JsonFlags) => {
      if (!(await withExitCode(list(terminal, address, json === true)))) setExitCode(EXIT.failed)
    }),
    command('fetch', 'turn one moment of an archive into a backup folder', [
      new Option('--out <DIR>', 'the folder to create; it must not exist').makeOptionMandatory(),
      ...cutOptions(),
      jsonOption('print the manifest as JSON'),
    ]).action((address: string, flags: FetchFlags) => withExitCode(fetch(terminal, address, flags))),
    command('prune', 'delete old series of an archive; the newest cut always remains', [
      keep(),
      new Option('--cluster-id <ID>', 'only series of this cluster; without --keep, all of them'),
      jsonOption(),
    ]).action((address: string, flags: PruneFlags) => withExitCode(prune(terminal, address, flags))),
  ]
}

function parseKeep(text: string): number {
  checkUnit(text, '--keep')
  return parseQuantity(text, { kind: 'duration', min: DAY_MS }, '--keep')
}

function durationOption(flag: string, description: string, min: number, max?: number): Option {
  return new Option(`${flag} <DURATION>`, description).argParser(text =>
    parseQuantity(text, { kind: 'duration', min, max }, flag),
  )
}

async function follow(terminal: Terminal, address: string, flags: FollowFlags): Promise<void> {
  const { every, fullEvery, keep, once, topic, keyFile, json } = flags
  // Imported lazily, so that other commands start without loading the broker.
  const { followCluster, openArchive } = await import('@millrace/broker/archive')
  using stop = stopSignal()
  const { urls, clientOptions } = clusterOf(flags)
  const archive = await openArchive(address, keyFile)
  if (!once) terminal.ignoreWriteErrors?.()
  const log = (level: 'info' | 'warn', text: string): void => {
    const [time, msg] = [new Date().toISOString(), withoutTokens(text)]
    terminal.live('')
    terminal.note(json ? JSON.stringify({ level: level === 'info' ? 30 : 40, time, msg }) : `${time} ${level} ${msg}`)
  }
  const progress = new ProgressLine({ ...terminal, note: line => log('info', line) })
  if (keyFile === undefined) log('warn', 'the archive is not encrypted; see --key-file')
  await followCluster({
    urls,
    ...clientOptions,
    archive,
    topics: topic,
    everyMs: every,
    fullEveryMs: fullEvery,
    keepMs: keep,
    once,
    log,
    onProgress: copied => progress.show(copyingLine(copied)),
    signal: stop.signal,
  }).finally(() => progress.end())
  if (once && stop.signal.aborted) throw new Interrupted()
  if (!once) log('info', 'stopped')
}

/** @returns whether no object is missing */
async function list(terminal: Terminal, address: string, json: boolean): Promise<boolean> {
  const { listArchive, openArchive } = await import('@millrace/broker/archive')
  const { store } = await openArchive(address)
  const report = await interruptible(signal => listArchive(store, signal))
  if (report.series.length === 0 && !json)
    throw new CliError(
      `${store.address} has no archive; check the address, which ends before the cluster id`,
      EXIT.usage,
    )
  for (const line of json ? [JSON.stringify(report)] : archiveLines(report, Date.now())) terminal.print(line)
  return report.series.every(({ damage }) => damage === undefined)
}

async function fetch(terminal: Terminal, address: string, flags: FetchFlags): Promise<void> {
  const { out, json } = flags
  const manifest = await fetchInto(terminal, address, out, flags)
  const { cutAt, clusterId } = manifest
  if (json) terminal.print(JSON.stringify({ folder: out, ...manifest }))
  else terminal.print(`${out}: ${extentOf(manifest)}; all that cluster ${clusterId} acknowledged before ${cutAt}`)
  terminal.note('after a restore, repeat the erasures and the revocations of tokens that came later')
}

/** Fetches a cut with progress, and warns if it is much older than the time that was asked for. */
export async function fetchInto(
  terminal: Terminal,
  address: string,
  out: string,
  { at, clusterId, topic, keyFile }: CutFlags,
): Promise<BackupManifest> {
  const { fetchBackup, IDLE_MS_MAX, openArchive } = await import('@millrace/broker/archive')
  const archive = await openArchive(address, keyFile)
  const progress = new ProgressLine(terminal)
  const onProgress = (step: string, done: number, total: number): void =>
    progress.show(`${step}: ${step === 'fetching' ? shareOf(done, total) : `${done} of ${total} groups`}`)
  const manifest = await interruptible(signal =>
    fetchBackup(archive, { out, atMs: at?.getTime(), clusterId, topics: topic, onProgress, signal }),
  ).finally(() => progress.end())
  const earlierMs = (at?.getTime() ?? Date.now()) - Date.parse(manifest.cutAt!)
  if (earlierMs > IDLE_MS_MAX)
    terminal.note(`the archive has no cut in the ${formatAge(earlierMs)} before ${at?.toISOString() ?? 'now'}`)
  return manifest
}

async function prune(terminal: Terminal, address: string, { keep, clusterId, json }: PruneFlags): Promise<void> {
  if (keep === undefined && clusterId === undefined)
    throw new CliError('give --keep for old series, or --cluster-id for all series of a former cluster', EXIT.usage)
  const { openArchive, pruneArchive } = await import('@millrace/broker/archive')
  const { store } = await openArchive(address)
  const progress = new ProgressLine(terminal)
  const deleted = await interruptible(signal =>
    pruneArchive(store, {
      keepMs: keep,
      clusterId,
      onProgress: ({ name, objects }, done) =>
        progress.show(`deleting ${name}: ${formatCount(done)} of ${formatCounted(objects.length, 'object')}`),
      signal,
    }),
  ).finally(() => progress.end())
  const names = deleted.map(({ name }) => name)
  if (json) terminal.print(JSON.stringify({ deleted: names }))
  else terminal.print(names.map(name => `deleted ${name}`).join('\n') || 'no series has expired')
}

async function interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  using stop = stopSignal()
  try {
    return await work(stop.signal)
  } catch (error) {
    throw stop.signal.aborted ? new Interrupted() : error
  }
}
