/** `millrace streams`: the streams of a topic. */

import { MillraceError } from '@millrace/record'
import { Command } from 'commander'
import { clusterCommand, type JsonFlags } from '../options/common-options.ts'
import { CliError, describeError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { printable } from '../terminal/printable.ts'
import { formatDuration } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { listCommand } from './streams/list.ts'
import { stateName } from './streams/state-name.ts'
import { tailCommand } from './streams/tail.ts'
import { isJson, type StreamWork, withStream } from './streams/with-stream.ts'

interface AppendFlags extends JsonFlags {
  readonly type?: string
}

export function streamsCommand(terminal: Terminal): Command {
  const ofStream = (name: string, description: string): Command =>
    clusterCommand(name, description).argument('<TOPIC>').argument('<STREAM>')
  /** @param work returns the fields that `--json` prints in addition to the stream's name */
  const change = (done: string, work: (stream: StreamWork) => Promise<object>) => {
    return async (topic: string, name: string, flags: JsonFlags): Promise<void> => {
      const result = await withStream(terminal, flags, topic, name, work)
      if (flags.json === true) terminal.print(JSON.stringify({ name, ...result }))
      else terminal.note(`${done} ${printable(name)}`)
    }
  }
  return new Command('streams')
    .description('list, follow and close the streams of a topic')
    .addCommand(listCommand(terminal))
    .addCommand(
      ofStream('describe', 'show the state of a stream').action((topic: string, name: string, flags: JsonFlags) =>
        describe(terminal, topic, name, flags),
      ),
    )
    .addCommand(tailCommand(terminal))
    .addCommand(
      ofStream('append', 'append one message or text; creates the stream if there is none')
        .argument('<VALUE>')
        .option('--type <TYPE>', 'content type, such as application/json (default: that of the stream, or text/plain)')
        .action((topic: string, name: string, value: string, flags: AppendFlags) =>
          change('appended to', stream => append(stream, value, flags.type))(topic, name, flags),
        ),
    )
    .addCommand(
      ofStream('close', 'close a stream: its readers end, and it accepts no more data').action(
        change('closed', async ({ open, signal }) => {
          const stream = open()
          // Check that the stream exists: closing a mistyped name would create it.
          await stream.describe({ signal })
          return await stream.close(undefined, { signal })
        }),
      ),
    )
    .addCommand(
      ofStream('delete', 'delete a stream; its records stay in the topic').action(
        change('deleted', async ({ open, signal }) => {
          await open().delete({ signal })
          return {}
        }),
      ),
    )
}

async function describe(terminal: Terminal, topic: string, name: string, flags: JsonFlags): Promise<void> {
  const found = await withStream(terminal, flags, topic, name, ({ open, signal }) => open().describe({ signal }))
  if (flags.json === true) return terminal.print(JSON.stringify(found))
  const { ttlMs, expireTime } = found
  const time = (ms: number): string => new Date(ms).toISOString()
  const fixedEnd = expireTime === undefined ? "with the topic's retention" : time(expireTime)
  const rows = {
    state: stateName({ isClosed: found.closed, isAbandoned: found.abandoned }),
    type: printable(found.contentType),
    created: time(found.createTime),
    updated: time(found.updateTime),
    expires: ttlMs === undefined ? fixedEnd : `${formatDuration(ttlMs)} after its last use`,
    partition: found.partition,
    end: found.offset,
  }
  for (const [title, text] of Object.entries(rows)) terminal.print(`${title.padEnd(11)}${text}`)
}

async function append({ open, signal }: StreamWork, value: string, type: string | undefined): Promise<object> {
  const orNew = (error: unknown): { readonly contentType: string } => {
    if (error instanceof MillraceError && error.code === 'UNKNOWN_STREAM') return { contentType: 'text/plain' }
    throw error
  }
  const contentType = type ?? (await open().describe({ signal }).catch(orNew)).contentType
  try {
    if (isJson(contentType)) JSON.parse(value)
  } catch (cause) {
    throw new CliError(`the stream takes JSON, and the value is not valid JSON: ${describeError(cause)}`, EXIT.usage, {
      cause,
    })
  }
  return await open(contentType).append(Buffer.from(value), { signal })
}
