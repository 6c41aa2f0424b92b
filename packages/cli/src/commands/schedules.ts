/** `millrace schedules`: lists and cancels a topic's scheduled records. */
import type { ScheduledRecord, TopicSchedules } from '@millrace/client'
import { Command, Option } from 'commander'
import { clusterCommand, clusterOf, type JsonFlags } from '../options/common-options.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { printable } from '../terminal/printable.ts'
import { formatCounted } from '../terminal/quantities.ts'
import { left, tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'

interface CancelFlags extends JsonFlags {
  readonly key?: string
  readonly prefix?: string
}

export function schedulesCommand(terminal: Terminal): Command {
  const schedules = new Command('schedules').description('list and cancel scheduled records')
  schedules.addCommand(
    clusterCommand('list', 'list scheduled records in order of due time')
      .argument('<TOPIC>')
      .action(async (topic: string, flags: JsonFlags) => {
        const found = await withSchedules(flags, topic, listAll)
        found.sort((a, b) => (a.due ?? 0) - (b.due ?? 0))
        if (flags.json === true) terminal.print(JSON.stringify(found))
        else if (found.length === 0) terminal.note(`${topic} has no scheduled records`)
        else for (const line of tableLines(left('due', 'id', 'key', 'repeats'), found.map(row))) terminal.print(line)
      }),
  )
  schedules.addCommand(
    clusterCommand('cancel', 'cancel one scheduled record, or all with an id prefix')
      .argument('<TOPIC>')
      .argument('[ID]')
      .option('--key <KEY>', 'key of the scheduled record')
      .addOption(new Option('--prefix <TEXT>', 'instead of ID: all records with this id prefix').conflicts('key'))
      .action(async (topic: string, id: string | undefined, flags: CancelFlags) => {
        const { prefix } = flags
        if (id !== undefined && prefix === undefined) await cancelOne(terminal, topic, id, flags)
        else if (id === undefined && prefix !== undefined) await cancelMany(terminal, topic, prefix, flags)
        else throw new CliError('give either an ID or --prefix', EXIT.usage)
      }),
  )
  return schedules
}

async function cancelOne(terminal: Terminal, topic: string, id: string, flags: CancelFlags): Promise<void> {
  const { key } = flags
  const cancelled = await withSchedules(flags, topic, all => all.cancel({ id, key }))
  if (flags.json === true) terminal.print(JSON.stringify({ id, cancelled }))
  else if (cancelled) terminal.note(`${id} is cancelled`)
  else terminal.note(`no record is scheduled as ${id}${key === undefined ? ' without a key' : ` with the key ${key}`}`)
}

async function cancelMany(terminal: Terminal, topic: string, prefix: string, flags: CancelFlags): Promise<void> {
  const cancelled = await withSchedules(flags, topic, all => all.cancelAll({ prefix }))
  if (flags.json === true) terminal.print(JSON.stringify({ cancelled }))
  else terminal.note(`cancelled ${formatCounted(cancelled, 'record')} of ${topic}`)
}

async function listAll(schedules: TopicSchedules): Promise<ScheduledRecord[]> {
  const found: ScheduledRecord[] = []
  for await (const record of schedules.list()) found.push(record)
  return found
}

async function withSchedules<T>(
  flags: JsonFlags,
  topic: string,
  run: (schedules: TopicSchedules) => Promise<T>,
): Promise<T> {
  const { bytes, connect } = await import('@millrace/client')
  const { urls, clientOptions } = clusterOf(flags)
  await using client = connect(urls, clientOptions)
  return await run(client.topic(topic, { value: bytes }).schedules)
}

function row(record: ScheduledRecord): readonly string[] {
  const { id, key, due, latestDue } = record
  const latest = latestDue === undefined ? '' : `, at the latest ${timeText(latestDue)}`
  return [
    due === undefined ? 'soon' : `${timeText(due)}${latest}`,
    printable(id),
    printable(key ?? ''),
    printable(repeatsText(record)),
  ]
}

function repeatsText({ cron, timeZone, everyMs, until, times, timesLeft, overlap, skipped }: ScheduledRecord): string {
  return [
    cron !== undefined && `${cron} ${timeZone}`,
    everyMs !== undefined && `every ${everyMs} ms`,
    until !== undefined && `until ${timeText(until)}`,
    times !== undefined && `${timesLeft} of ${times} times left`,
    overlap !== undefined && `waits for ${overlap.group}${skipped ? ` (${skipped} skipped)` : ''}`,
  ]
    .filter(Boolean)
    .join(', ')
}

function timeText(timeMs: number): string {
  return Number.isFinite(timeMs) ? new Date(timeMs).toISOString() : 'ended'
}
