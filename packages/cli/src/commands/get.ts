/** `millrace get`: the newest record of a key on stdout. */
import type { Client, Topic } from '@millrace/client'
import { Command, Option } from 'commander'
import { describeTopic } from '../cluster/topic-api.ts'
import { addClusterOptions, clusterOf, type JsonFlags, jsonOption } from '../options/common-options.ts'
import { stopSignal } from '../process/stop-signal.ts'
import { positionText } from '../records/key-condition.ts'
import { jsonLine, plainLine } from '../records/record-text.ts'
import { CliError, Interrupted } from '../terminal/cli-error.ts'
import { noteConnectionProblems } from '../terminal/connection-notes.ts'
import { EXIT } from '../terminal/exit-code.ts'
import type { Terminal } from '../terminal/terminal.ts'

interface GetFlags extends JsonFlags {
  readonly position?: boolean
}

export function getCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('get')
      .description('print the newest value of a key; the topic needs an index by key')
      .argument('<TOPIC>')
      .argument('<KEY>')
      .addOption(
        new Option('--position', 'first print the position for append --expect: PARTITION:OFFSET, or none').conflicts(
          'json',
        ),
      )
      .addOption(jsonOption('one JSON object, with position, key and headers'))
      .addHelpText(
        'after',
        `\nThe exit code is ${EXIT.unknownKey} if the key has no record, and ${EXIT.tombstone} if its newest one is a tombstone.`,
      ),
  ).action(async (topic: string, key: string, flags: GetFlags) => {
    const record = await withTopic(terminal, topic, flags, (handle, signal) => handle.latest(key, { signal }))
    if (flags.position === true) await terminal.write(`${positionText(record)}\n`)
    const named = `the key ${JSON.stringify(key)}`
    if (record === undefined) throw new CliError(`${topic} has no record with ${named}`, EXIT.unknownKey)
    if (flags.json === true) await terminal.write(jsonLine(record))
    if (record.valueBytes === null)
      throw new CliError(
        `${named} is deleted: its newest record (${positionText(record)}) is a tombstone`,
        EXIT.tombstone,
      )
    if (flags.json !== true) await terminal.write(plainLine(record))
  })
}

/** Connects, runs `work` on the topic, and disconnects. Ctrl-C aborts the signal. */
export async function withTopic<T>(
  terminal: Terminal,
  name: string,
  flags: JsonFlags,
  work: (topic: Topic<Uint8Array | null>, signal: AbortSignal, client: Client) => Promise<T>,
): Promise<T> {
  const cluster = clusterOf(flags)
  using stop = stopSignal()
  // Fail fast if the cluster is down; the SDK would wait for it.
  await describeTopic(cluster, name)
  const { bytes, connect, nullable } = await import('@millrace/client')
  await using client = connect(cluster.urls, cluster.clientOptions)
  using _notes = noteConnectionProblems(client.status$, line => terminal.note(line))
  try {
    return await work(client.topic(name, { value: nullable(bytes) }), stop.signal, client)
  } catch (error) {
    throw stop.signal.aborted ? new Interrupted() : error
  }
}
