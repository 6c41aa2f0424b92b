/** `millrace unset`: deletes a key by appending a tombstone. */
import type { Topic } from '@millrace/client'
import { type ErrorCode, MillraceError } from '@millrace/record'
import { Command } from 'commander'
import { addClusterOptions, type JsonFlags, jsonOption } from '../options/common-options.ts'
import { positionText } from '../records/key-condition.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { withTopic } from './get.ts'

export function unsetCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('unset')
      .description('delete a key by appending a tombstone; its older records stay in the topic')
      .argument('<TOPIC>')
      .argument('<KEY>')
      .addOption(jsonOption()),
  ).action(async (name: string, key: string, flags: JsonFlags) => {
    const named = `the key ${JSON.stringify(key)}`
    const { partition, offset } = await withTopic(terminal, name, flags, async (topic, signal) => {
      if (await isStream(topic, key, signal))
        throw new CliError(`${named} is the name of a stream: use millrace streams delete`, EXIT.usage)
      const last = await topic.latest(key, { signal })
      if (last === undefined) throw new CliError(`${name} has no record with ${named}`, EXIT.unknownKey)
      return last.isTombstone ? last : await topic.append({ key, value: null, partition: last.partition, signal })
    })
    if (flags.json === true) terminal.print(JSON.stringify({ topic: name, key, partition, offset }))
    else terminal.print(`${named} is deleted by the tombstone at ${positionText({ partition, offset })}`)
  })
}

const NO_STREAM: readonly ErrorCode[] = ['INVALID_NAME', 'UNKNOWN_STREAM', 'STREAM_GONE', 'UNSUPPORTED']

/** Whether the key names a stream, which a tombstone would leave readable. */
async function isStream<T>(topic: Topic<T>, key: string, signal: AbortSignal): Promise<boolean> {
  try {
    await topic.stream(key).describe({ signal })
    return true
  } catch (error) {
    if (error instanceof MillraceError && NO_STREAM.includes(error.code)) return false
    throw error
  }
}
