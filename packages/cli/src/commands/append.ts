/** `millrace append`: records from a file or stdin, one per line, into a topic. */
import type { AfterCondition } from '@millrace/broker/text'
import type { FlowName, OnParked } from '@millrace/client'
import { RECURRING_NEEDS_ID } from '@millrace/record'
import { Command, Option } from 'commander'
import { describeTopic } from '../cluster/topic-api.ts'
import { addClusterOptions, type ClusterFlags, clusterOf, encodingOption } from '../options/common-options.ts'
import { afterOption, onParkedOption, partOfOption } from '../options/flow-options.ts'
import { addScheduleOptions, type ScheduleFlags, whenOf } from '../options/schedule-options.ts'
import { stopSignal } from '../process/stop-signal.ts'
import { appendStream } from '../records/append-stream.ts'
import { type AppendSummary, failureText, summaryJson, summaryText } from '../records/append-summary.ts'
import { appendBatch, type BatchResult } from '../records/batch-result.ts'
import { appendUnderCondition } from '../records/conditional-append.ts'
import { type Expected, parseExpected } from '../records/key-condition.ts'
import { openInput } from '../records/open-input.ts'
import { noteOtherEncoding } from '../records/other-text.ts'
import { type InputRecord, jsonRecord, type ParseRecord, plainRecord, withKey } from '../records/record-input.ts'
import { readRecords } from '../records/record-stream.ts'
import { scheduleBatch } from '../records/schedule-batch.ts'
import { appendAtomically, scheduleLastRecord } from '../records/whole-input.ts'
import { CliError, describeError, exitCodeOf, Interrupted } from '../terminal/cli-error.ts'
import { noteConnectionProblems } from '../terminal/connection-notes.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { formatBytes, formatCount } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'

interface AppendFlags extends ClusterFlags, ScheduleFlags {
  readonly json?: boolean
  readonly key?: string
  readonly literalKey?: boolean
  readonly expect?: Expected
  readonly id?: string
  readonly array?: boolean
  readonly null?: boolean
  readonly encoding?: string
  readonly atomic?: boolean
  readonly partOf?: FlowName
  readonly after?: readonly AfterCondition[]
  readonly onParked?: OnParked
}

const PROGRESS_MS = 250
const LATER = ['delay', 'at', 'cron', 'every']

export function appendCommand(terminal: Terminal): Command {
  return addClusterOptions(
    addScheduleOptions(new Command('append'))
      .description('append records from a file or stdin, one per line; a summary goes to stderr')
      .argument('<TOPIC>')
      .argument('[FILE]', 'default: stdin')
      .option('--json', 'records are JSON; the summary is JSON too')
      .option(
        '--key <KEY>',
        'the key of all records, or the path of the JSON field that holds each key, such as .user.id (implies --json)',
      )
      .option('--literal-key', 'use --key literally, even if it begins with a dot or names a field')
      .addOption(
        new Option(
          '--expect <POSITION>',
          `store all records or none, and only if their key has no record after this position: 41, 2:41 (from get --position), or none; otherwise the exit code is ${EXIT.conditionFailed}`,
        )
          .argParser(parseExpected)
          .conflicts(LATER),
      )
      .option(
        '--id <ID>',
        'deduplicate the record by this id for 5 minutes; when scheduling, replace the scheduled record with this id',
      )
      .option('--array', 'the input is one JSON array, whose items are the records (implies --json)')
      .addOption(new Option('-0, --null', 'records end with a NUL byte instead of a line end').conflicts('array'))
      .addOption(encodingOption('the text'))
      .addOption(
        new Option('--atomic', 'store all records or none, even across partitions; at most 2MiB').conflicts([
          ...LATER,
          'id',
        ]),
      )
      .addOption(partOfOption('records').conflicts(LATER).helpGroup('Flows:'))
      .addOption(
        afterOption()
          .conflicts([...LATER, 'expect', 'atomic'])
          .helpGroup('Flows:'),
      )
      .addOption(onParkedOption().helpGroup('Flows:')),
  ).action(async (topic: string, file: string | undefined, flags: AppendFlags) => {
    const started = performance.now()
    const { interrupted, ...result } = await append(terminal, topic, file, flags)
    const summary = { ...result, topic, seconds: (performance.now() - started) / 1000 }
    terminal.note(flags.json === true ? summaryJson(summary) : summaryText(summary))
    const { error, failed } = result.counts
    if (error !== undefined)
      throw new CliError(`${failureText(failed)}${describeError(error)}`, exitCodeOf(error), { cause: error })
    if (interrupted) throw new Interrupted()
  })
}

interface AppendResult extends Omit<AppendSummary, 'topic' | 'seconds'> {
  readonly interrupted: boolean
}

async function append(
  terminal: Terminal,
  name: string,
  file: string | undefined,
  flags: AppendFlags,
): Promise<AppendResult> {
  const when = whenOf(flags)
  const { id, expect: expected, partOf, after, onParked } = flags
  if (id === undefined && (flags.cron ?? flags.every) !== undefined)
    throw new CliError(`--id: ${RECURRING_NEEDS_ID}, such as --id daily-report`, EXIT.usage)
  if (onParked !== undefined && after === undefined) throw new CliError('--on-parked needs --after', EXIT.usage)
  if (after !== undefined && id === undefined)
    throw new CliError('--after needs --id, by which the jobs name their flow', EXIT.usage)
  const { path, key } = keyOf(flags)
  const isJson = flags.json === true || path !== undefined || flags.array === true
  const parseValue = isJson ? jsonRecord(path) : plainRecord
  const parseKeyed = key === undefined ? parseValue : withKey(parseValue, key, flags.literalKey === true)
  const cluster = clusterOf(flags)
  const input = await openInput(terminal, file)
  using stop = stopSignal()
  stop.signal.addEventListener('abort', () => input.destroy())
  // Fail fast if the cluster is down; the SDK would wait for it.
  const described = await describeTopic(cluster, name)
  if (partOf !== undefined) await describeTopic(cluster, partOf.topic)
  const { bytes, connect } = await import('@millrace/client')
  await using client = connect(cluster.urls, cluster.clientOptions)
  using _notes = noteConnectionProblems(client.status$, line => terminal.note(line))
  const topic = client.topic(name, { value: bytes })
  const form = { json: isJson, nul: flags.null === true, items: flags.array === true, encoding: flags.encoding }
  const records = readRecords(input, form)
  const contentType = isJson ? 'application/json' : ''
  const first = { timeMs: Number.POSITIVE_INFINITY }
  const store = (batch: readonly InputRecord[]): Promise<BatchResult> => {
    if (when === undefined) return appendBatch(batch, () => topic.appendMany(batch))
    return scheduleBatch(batch, record => topic.schedule({ ...record, ...when }), first)
  }
  let last: InputRecord | undefined
  const parse: ParseRecord = (value, number) => {
    const record = parseKeyed(value, number)
    if (record === undefined) return undefined
    if (id !== undefined && last !== undefined)
      throw new CliError(`record ${number}: --id names a single record, and the input has more`, EXIT.usage)
    last = record
    return { ...record, contentType, ...(id !== undefined && { id }), ...(partOf !== undefined && { partOf }) }
  }
  const lines = isJson || form.nul ? records : noteOtherEncoding(records, line => terminal.note(line))
  const { signal } = stop
  const storeAll = async (): Promise<Pick<AppendSummary, 'counts' | 'place' | 'flow'>> => {
    if (expected !== undefined)
      return appendUnderCondition(lines, { topic, partitions: described.partitions.length, expected, parse, signal })
    if (after !== undefined) return scheduleLastRecord(lines, { topic, id: id!, after, onParked, parse, signal })
    if (flags.atomic === true) return { counts: await appendAtomically(lines, { client, topic, parse, signal }) }
    return { counts: await appendStream(lines, { parse, append: store, signal, onProgress: progressLine(terminal) }) }
  }
  const result = await storeAll()
  terminal.live('')
  input.destroy()
  const isOneArray = isJson && !form.items && result.counts.appended === 1 && isFilledArray(last?.value)
  const hint = isOneArray ? 'the whole input is one record, an array: --array appends each of its items' : undefined
  const due = when === undefined ? undefined : first.timeMs
  return { ...result, hint, due, key, interrupted: signal.aborted }
}

/** Interprets `--key` as either the path of a JSON field or a literal key. */
function keyOf({ key, literalKey, expect }: AppendFlags): { readonly path?: string; readonly key?: string } {
  if (key === undefined) {
    if (expect !== undefined) throw new CliError('--expect is a condition on a key: add --key', EXIT.usage)
    if (literalKey === true) throw new CliError('--literal-key needs --key', EXIT.usage)
    return {}
  }
  if (literalKey === true) return { key }
  // An empty key usually comes from an unset shell variable.
  if (key === '') throw new CliError('--key is empty: add --literal-key if that is the key', EXIT.usage)
  return key.startsWith('.') ? { path: key } : { key }
}

/** Whether a JSON value is an array with items. */
function isFilledArray(json: Uint8Array | undefined): boolean {
  return json !== undefined && /^\s*\[\s*[^\s\]]/.test(Buffer.from(json.subarray(0, 1000)).toString('latin1'))
}

/** Returns a callback that updates the terminal's progress line a few times a second. */
function progressLine(terminal: Terminal): (appended: number, bytes: number) => void {
  const started = performance.now()
  let shownAt = started
  return (appended, size) => {
    const now = performance.now()
    if (now - shownAt < PROGRESS_MS) return
    shownAt = now
    const rate = Math.round((appended * 1000) / (now - started))
    terminal.live(`${formatCount(appended)} records · ${formatBytes(size)} · ${formatCount(rate)}/s`)
  }
}
