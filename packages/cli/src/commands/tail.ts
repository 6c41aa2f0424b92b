/** `millrace tail`: the records of a topic on stdout. */
import type { ReadFrom, StreamRecords } from '@millrace/client'
import { Command, Option } from 'commander'
import { describeTopic } from '../cluster/topic-api.ts'
import { addClusterOptions, type ClusterFlags, clusterOf, jsonOption } from '../options/common-options.ts'
import { stopSignal } from '../process/stop-signal.ts'
import { lastOfKey } from '../records/last-of-key.ts'
import { jsonLine, plainLine, type ShownRecord } from '../records/record-text.ts'
import { type From, parseFrom, parseUntil } from '../records/start-position.ts'
import { CliError, Interrupted } from '../terminal/cli-error.ts'
import { noteConnectionProblems } from '../terminal/connection-notes.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { parseCount } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'

interface TailFlags extends ClusterFlags {
  readonly from?: From
  readonly until?: Date
  readonly last?: number
  readonly key?: string
  readonly partition?: number
  readonly count?: number
  /** Whether to wait for new data. Defaults to true on a terminal. */
  readonly follow?: boolean
  readonly json?: boolean
  readonly streams?: StreamRecords
}

export function tailCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('tail')
      .description('print records; follows on a terminal, and ends at the end of the log elsewhere')
      .argument('<TOPIC>')
      .option(
        '--from <POSITION>',
        'earliest, latest, an offset, a time (2026-11-21T08:00:00Z; 07:40 in UTC) or an age (90m) (default: latest when following, else earliest)',
        text => parseFrom(text),
      )
      .addOption(
        new Option('--until <TIME>', 'end before this time or age; does not follow')
          .argParser(text => parseUntil(text))
          .conflicts('last'),
      )
      .addOption(
        new Option('--last <N>', 'start with the newest N records across all partitions')
          .argParser(text => parseCount(text, '--last', 1))
          .conflicts('from'),
      )
      .option('--key <KEY>', 'only this key; the topic needs an index by key')
      .option('--partition <N>', 'only this partition', text => parseCount(text, '--partition', 0))
      .option('-n, --count <N>', 'end after this many records', text => parseCount(text, '--count', 1))
      .option('-f, --follow', 'wait for new records')
      .option('--no-follow', 'end at the end of the log')
      .addOption(
        new Option(
          '--streams <WHICH>',
          'all: also the control records of streams; needs --json (default: data)',
        ).choices(['data', 'all']),
      )
      .addOption(jsonOption('one JSON object per line, with position, key and headers')),
  ).action((topic: string, flags: TailFlags) => tail(terminal, topic, flags))
}

async function tail(terminal: Terminal, name: string, flags: TailFlags): Promise<void> {
  if (flags.streams === 'all' && flags.json !== true)
    throw new CliError('--streams all needs --json: control records have no value to print', EXIT.usage)
  const untilMs = flags.until?.getTime()
  const live = follows(flags, terminal)
  let from = readFrom(flags, live)
  const cluster = clusterOf(flags)
  using stop = stopSignal()
  // Fail fast if the cluster is down; the SDK would wait for it.
  const described = await describeTopic(cluster, name)
  // Imported lazily, so that other commands start without loading the SDK.
  const { bytes, connect } = await import('@millrace/client')
  await using client = connect(cluster.urls, cluster.clientOptions)
  using _notes = noteConnectionProblems(client.status$, line => terminal.note(line))
  const topic = client.topic(name, { value: bytes })
  if (terminal.interactive && from === 'latest')
    terminal.note(`millrace: waiting for new records of ${name}; --last 10 shows the newest, --from earliest all`)
  const partitions = flags.partition === undefined ? {} : { partitions: [flags.partition] }
  const options = { ...partitions, key: flags.key, streams: flags.streams, signal: stop.signal }
  const lineOf = (record: ShownRecord): Uint8Array => Buffer.from(linesOf([record], flags))
  let left = flags.count ?? Number.POSITIVE_INFINITY
  const unfinished = new Set(partitions.partitions ?? described.partitions.keys())
  try {
    if (flags.key !== undefined && flags.last !== undefined) {
      const last = await lastOfKey(topic.read({ ...options, from: 'earliest' }), flags.last, lineOf)
      await terminal.write(Buffer.concat(last.lines.slice(0, left)))
      left -= last.lines.length
      if (left <= 0 || !live) return
      from = last.from
    }
    for await (const batch of topic.read({ ...options, from, live })) {
      const all = [...batch.records]
      const inTime = untilMs === undefined ? all : all.filter(({ timestamp }) => timestamp < untilMs)
      if (inTime.length < all.length) unfinished.delete(batch.partition)
      const records = inTime.slice(0, left)
      left -= records.length
      await terminal.write(linesOf(records, flags))
      if (left <= 0 || unfinished.size === 0) return
    }
  } catch (error) {
    if (!stop.signal.aborted) throw error
  }
  if (stop.signal.aborted) throw new Interrupted()
}

function follows({ until, follow }: TailFlags, { interactive }: Terminal): boolean {
  if (until !== undefined && follow === true)
    throw new CliError('--until ends at the end of the log at the latest: leave out --follow', EXIT.usage)
  return follow ?? (interactive && until === undefined)
}

function linesOf(records: readonly ShownRecord[], { json }: TailFlags): string | Uint8Array {
  return json === true ? records.map(jsonLine).join('') : Buffer.concat(records.map(plainLine))
}

function readFrom({ from, last, partition }: TailFlags, live: boolean): ReadFrom {
  if (last !== undefined) return { last }
  if (from === undefined) return live ? 'latest' : 'earliest'
  if (typeof from === 'string' || 'time' in from) return from
  if (partition !== undefined) return { partition, offset: from.offset }
  throw new CliError('--from OFFSET needs --partition: offsets count within a partition', EXIT.usage)
}
