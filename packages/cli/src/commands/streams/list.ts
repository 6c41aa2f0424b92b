/** `millrace streams list`: prints each page as it comes, since a topic may have millions of streams. */

import { escapeLineSeparators } from '@millrace/broker/text'
import { type StreamInfo, StreamService, streamDescription } from '@millrace/proto'
import { Command } from 'commander'
import { ask } from '../../cluster/node-api.ts'
import { addClusterOptions, clusterOf, type JsonFlags, jsonOption } from '../../options/common-options.ts'
import { stopSignal } from '../../process/stop-signal.ts'
import { parseUntil } from '../../records/start-position.ts'
import { Interrupted } from '../../terminal/cli-error.ts'
import { printable } from '../../terminal/printable.ts'
import { formatCount, formatCounted, parseCount } from '../../terminal/quantities.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { stateName } from './state-name.ts'

interface ListFlags extends JsonFlags {
  readonly prefix?: string
  readonly since?: Date
  readonly count?: number
}

const TERMINAL_COUNT = 50
const PAGE_MAX = 1_000

export function listCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('list')
      .description('list streams, the newest first')
      .argument('<TOPIC>')
      .option('--prefix <TEXT>', 'only names with this prefix')
      .option('--since <TIME>', 'only those created since a time (2026-11-21T08:00:00Z) or an age (90m)', text =>
        parseUntil(text, new Date(), '--since'),
      )
      .option('-n, --count <N>', `end after this many (default: ${TERMINAL_COUNT} on a terminal, else all)`, text =>
        parseCount(text, '--count', 1),
      )
      .addOption(jsonOption('one JSON object per line')),
  ).action((topic: string, flags: ListFlags) => list(terminal, topic, flags))
}

async function list(terminal: Terminal, topic: string, flags: ListFlags): Promise<void> {
  const { prefix = '', since, json, count = terminal.interactive ? TERMINAL_COUNT : Number.POSITIVE_INFINITY } = flags
  const cluster = clusterOf(flags)
  using stop = stopSignal()
  const filter = { topic, prefix, ...(since !== undefined && { since: BigInt(Math.floor(since.getTime())) }) }
  let cursor: Uint8Array = new Uint8Array()
  let listed = 0
  let isIncomplete = false
  for (;;) {
    const size = Math.min(PAGE_MAX, count - listed)
    const request = { ...filter, cursor, size }
    const page = await ask(cluster, StreamService.method.listStreams, request).finally(() => terminal.live(''))
    if (json !== true && listed === 0 && page.streams.length > 0)
      await terminal.write(rowOf('CREATED', 'UPDATED', 'STATE', 'NAME'))
    await terminal.write(page.streams.map(json === true ? jsonLine : tableLine).join(''))
    listed += page.streams.length
    isIncomplete ||= page.isIncomplete
    cursor = page.cursor
    if (cursor.length === 0 || listed >= count) break
    if (stop.signal.aborted) throw new Interrupted()
    terminal.live(`${formatCount(listed)} found; ${formatCounted(Number(page.left), 'older record')} to look through`)
  }
  if (cursor.length > 0) {
    if (flags.count === undefined)
      terminal.note(`these are the newest ${count}; --count, --prefix or a pipe shows others`)
    return
  }
  if (listed === 0) terminal.note(noneText(topic, flags))
  if (isIncomplete)
    terminal.note(
      `retention has removed the oldest records of ${topic}: streams that were created in them are not listed`,
    )
}

function noneText(topic: string, { prefix, since }: ListFlags): string {
  const named = prefix ? ` whose name begins with ${printable(prefix)}` : ''
  return `found no stream in ${topic}${named}${since === undefined ? '' : `, created since ${since.toISOString()}`}`
}

/** Formats a table row with fixed column widths, so that successive pages line up. */
function rowOf(created: string, updated: string, state: string, name: string): string {
  return `${created.padEnd(24)}  ${updated.padEnd(24)}  ${state.padEnd(9)}  ${name}\n`
}

function tableLine({ createTime, updateTime, isClosed, isAbandoned, name }: StreamInfo): string {
  const time = (ms: bigint): string => new Date(Number(ms)).toISOString()
  return rowOf(time(createTime), time(updateTime), stateName({ isClosed, isAbandoned }), printable(name))
}

/** Formats a stream in the same way as `streams describe --json`. */
function jsonLine(info: StreamInfo): string {
  return `${escapeLineSeparators(JSON.stringify(streamDescription(info)))}\n`
}
