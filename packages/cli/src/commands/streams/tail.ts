/** `millrace streams tail`: the data of a stream on stdout. */
import { escapeLineSeparators, onOneLine, renderValue } from '@millrace/broker/text'
import type { StreamItem } from '@millrace/client'
import { Command } from 'commander'
import { addClusterOptions, type JsonFlags, jsonOption } from '../../options/common-options.ts'
import { CliError } from '../../terminal/cli-error.ts'
import { EXIT } from '../../terminal/exit-code.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { isJson, type StreamWork, withStream } from './with-stream.ts'

interface TailFlags extends JsonFlags {
  readonly from: string
  /** Whether to wait for new data. Defaults to true on a terminal. */
  readonly follow?: boolean
}

type Render = (item: StreamItem<Uint8Array>) => string | Uint8Array

export function tailCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('tail')
      .description('print a stream; on a terminal, follows until it is closed')
      .argument('<TOPIC>')
      .argument('<STREAM>')
      .option('--from <POSITION>', 'earliest, latest, or an offset that --json has printed', 'earliest')
      .option('-f, --follow', 'wait for more until the stream is closed')
      .option('--no-follow', 'stop at the current end of the stream')
      .addOption(jsonOption('one JSON object per line, with offset and time')),
  ).action((topic: string, name: string, flags: TailFlags) =>
    withStream(terminal, flags, topic, name, work => tail(terminal, work, flags)),
  )
}

async function tail(terminal: Terminal, { open, signal }: StreamWork, flags: TailFlags): Promise<void> {
  const { from, follow: live = terminal.interactive } = flags
  const stream = open()
  const { contentType, closed } = await stream.describe({ signal })
  const render = renderer(contentType, flags, terminal)
  if (terminal.interactive && live && !closed)
    terminal.note('millrace: the stream is open: following it until it is closed; Ctrl-C ends')
  let isInLine = false
  try {
    for await (const item of stream.read({ from, live, waitMs: 0, signal })) {
      const output = render(item)
      if (output.length > 0) isInLine = output.at(-1) !== '\n'
      await terminal.write(output)
    }
  } finally {
    // End the line before the shell prompt or an error is printed.
    if (terminal.interactive && isInLine) await terminal.write('\n')
  }
}

function renderer(contentType: string, { json }: TailFlags, { interactive }: Terminal): Render {
  if (json === true) {
    return ({ offset, timestamp, value }) =>
      `{"offset":${JSON.stringify(offset)},"timestamp":${timestamp},${renderValue({ value, contentType })}}\n`
  }
  if (isJson(contentType)) return ({ value }) => `${escapeLineSeparators(onOneLine(Buffer.from(value).toString()))}\n`
  if (!interactive) return ({ value }) => value
  // A UTF-8 character may span two items. Invalid bytes are replaced in text/* streams, and are an error in others.
  const decoder = new TextDecoder('utf-8', { fatal: !/^text\//i.test(contentType) })
  return ({ value }) => {
    try {
      return decoder.decode(value, { stream: true })
    } catch (cause) {
      const advice = 'send the output to a file or a pipe, or add --json'
      throw new CliError(`the stream has binary data (${contentType}): ${advice}`, EXIT.usage, { cause })
    }
  }
}
