/** `millrace erase`: erases a key or a stream, or reports which replicas still have its bytes. */

import type { ErasureStatus } from '@millrace/client'
import { sleep } from '@millrace/record/real-timers'
import { Command, Option } from 'commander'
import { describeTopic } from '../cluster/topic-api.ts'
import { addClusterOptions, clusterOf, type JsonFlags, jsonOption } from '../options/common-options.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { withTopic } from './get.ts'

interface EraseFlags extends JsonFlags {
  readonly now?: boolean
  readonly status?: boolean
  readonly wait?: boolean
  readonly allowGaps?: boolean
}

const POLL_MS = 500

export function eraseCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('erase')
      .description('erase all records of a key or a stream, also from the files of the nodes')
      .argument('<TOPIC>')
      .argument('<KEY>')
      .option('--now', 'start purging the bytes immediately')
      .option('--wait', 'wait until all replicas have removed the bytes')
      .option('--allow-gaps', 'allow the first gaps in the offsets of the topic, which older SDKs cannot read')
      .addOption(
        new Option('--status', 'erase nothing, and show which replicas still have the bytes').conflicts([
          'now',
          'allowGaps',
        ]),
      )
      .addOption(jsonOption()),
  ).action(async (name: string, key: string, flags: EraseFlags) => {
    // An unset variable in a script must not look like a finished erasure.
    if (key === '') throw new CliError('KEY is empty', EXIT.usage)
    if (flags.status !== true && flags.allowGaps !== true) await refuseFirstGaps(name, flags)
    const status = await withTopic(terminal, name, flags, async (topic, signal) => {
      if (flags.status !== true) await topic.erase(key, { now: flags.now, signal })
      const ask = (): Promise<ErasureStatus> => topic.erasure(key, { signal })
      return await (flags.wait === true ? untilPurged(terminal, ask, signal) : ask())
    })
    if (flags.json === true) terminal.print(JSON.stringify({ topic: name, key, ...status }))
    else for (const line of statusLines(key, status)) terminal.print(line)
  })
}

async function refuseFirstGaps(name: string, flags: EraseFlags): Promise<void> {
  const { config, partitions } = await describeTopic(clusterOf(flags), name)
  // If the topic has no key index, let the node return its own error, which names the remedy.
  if (
    config?.keys !== true ||
    config.keep === 'latest' ||
    partitions.some(({ compaction }) => compaction !== undefined)
  )
    return
  const message = `erasing leaves gaps in the offsets of ${name}, at which SDKs from before compaction fail with UNSUPPORTED; upgrade its readers, then add --allow-gaps`
  throw new CliError(message, EXIT.usage)
}

async function untilPurged(
  terminal: Terminal,
  ask: () => Promise<ErasureStatus>,
  signal: AbortSignal,
): Promise<ErasureStatus> {
  for (let shown: readonly string[] = []; ; await sleep(POLL_MS, signal)) {
    const status = await ask()
    if (status.state !== 'pending') return status
    const lines = pendingLines(status)
    for (const line of lines) if (!shown.includes(line)) terminal.note(`waiting for ${line}`)
    shown = lines
  }
}

function statusLines(key: string, status: ErasureStatus): readonly string[] {
  const { state, erasedAt, copies } = status
  const erased =
    erasedAt === undefined ? 'has no erasure on record' : `was erased at ${new Date(erasedAt).toISOString()}`
  const bytes = {
    pending: '; these replicas may still have its bytes:',
    done: ', and no replica has its bytes',
    none: ': it was never erased, or its erasure is complete and its tombstone has expired',
  }
  return [
    `the key ${JSON.stringify(key)} ${erased}${bytes[state]}`,
    ...pendingLines(status).map(line => `  ${line}`),
    ...copies.map(
      topic =>
        `the log of ${topic || 'a hidden or unreachable topic'} may hold copies, until its retention or an erasure there removes them`,
    ),
  ]
}

function pendingLines({ pending }: ErasureStatus): readonly string[] {
  return Array.from(Map.groupBy(pending, ({ node, reason }) => `${node} ${reason}`).values(), replicas => {
    const { node, reason } = replicas[0]!
    return `node ${node}, partition ${replicas.map(({ partition }) => partition).join(', ')}: ${reason}`
  })
}
