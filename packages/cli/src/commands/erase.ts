/** `millrace erase`: erases a key, a stream or all with a prefix, or reports which replicas still have a key's bytes. */

import { isUtf8 } from 'node:buffer'
import { createInterface } from 'node:readline'
import type { ErasureStatus, Topic } from '@millrace/client'
import { ERASE_LIMIT_MS, erasableBatches, erasureStatus, GroupService, LogService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { Command, Option } from 'commander'
import { ask, change } from '../cluster/node-api.ts'
import { describeTopic } from '../cluster/topic-api.ts'
import { addClusterOptions, clusterOf, type JsonFlags, jsonOption } from '../options/common-options.ts'
import { keyBytes } from '../options/key-options.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { formatCounted } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { withTopic } from './get.ts'

interface EraseFlags extends JsonFlags {
  readonly prefix?: string
  readonly keyEncoding?: 'base64'
  readonly yes?: boolean
  readonly now?: boolean
  readonly status?: boolean
  readonly wait?: boolean
  readonly allowGaps?: boolean
}

/** The keys with a prefix, before they are erased. */
interface Preview {
  readonly count: number
  readonly shown: readonly string[]
  /** The key that is erased last. With nodes before 0.7.0, `--wait` follows its purge. */
  readonly last: Uint8Array | undefined
}

const POLL_MS = 500
/** The command shows this many of the lowest keys, and as many of the highest, where a prefix that is too short shows. */
const SHOWN_KEYS = 5

export function eraseCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('erase')
      .description('erase all records of a key or a stream, also from the files of the nodes')
      .argument('<TOPIC>')
      .argument('[KEY]')
      .option('--prefix <TEXT>', 'instead of KEY: erase all keys and streams that begin with this, after a question')
      .option('--yes', 'with --prefix: do not ask')
      .addOption(new Option('--key-encoding <NAME>', 'the key or prefix is binary, and encoded').choices(['base64']))
      .option('--now', 'start purging the bytes immediately')
      .option('--wait', 'wait until all replicas have removed the bytes')
      .option('--allow-gaps', 'allow the first gaps in the offsets of the topic, which older SDKs cannot read')
      .addOption(
        new Option('--status', 'erase nothing, and show which replicas still have the bytes').conflicts([
          'now',
          'allowGaps',
          'prefix',
        ]),
      )
      .addOption(jsonOption()),
  ).action(async (name: string, key: string | undefined, flags: EraseFlags) => {
    const { prefix } = flags
    if (key !== undefined && prefix === undefined) await eraseKey(terminal, name, key, flags)
    else if (key === undefined && prefix !== undefined) await erasePrefix(terminal, name, prefix, flags)
    else throw new CliError('give either KEY or --prefix', EXIT.usage)
  })
}

async function eraseKey(terminal: Terminal, name: string, key: string, flags: EraseFlags): Promise<void> {
  const { keyEncoding, now } = flags
  if (flags.yes === true) throw new CliError('--yes needs --prefix', EXIT.usage)
  const bytes = keyBytes('KEY', key, flags)
  if (flags.status !== true) await refuseFirstGaps(name, flags)
  const result = await withBinaryKeys(terminal, name, flags, async (topic, signal) => {
    const { found } = flags.status === true ? { found: undefined } : await topic.erase(bytes, { now, signal })
    const status = (): Promise<ErasureStatus> => topic.erasure(bytes, { signal })
    return { found, ...(await (flags.wait === true ? untilPurged(terminal, status, signal) : status())) }
  })
  if (flags.json === true) terminal.print(JSON.stringify({ topic: name, key, keyEncoding, ...result }))
  else for (const line of statusLines(key, result, result.found)) terminal.print(line)
}

async function erasePrefix(terminal: Terminal, name: string, prefix: string, flags: EraseFlags): Promise<void> {
  const { keyEncoding, now } = flags
  const bytes = keyBytes('--prefix', prefix, flags)
  if (bytes.length === 0) throw new CliError('--prefix must not be empty, since that would erase every key', EXIT.usage)
  await refuseFirstGaps(name, flags)
  const { count, shown, last } = await preview(name, bytes, flags)
  terminal.note(`${name} has ${formatCounted(count, 'key')} with the prefix ${JSON.stringify(prefix)}`)
  for (const line of shown) terminal.note(`  ${line}`)
  const { groups } = await ask(clusterOf(flags), GroupService.method.listGroups, { topic: name })
  const deadLetters = [...new Set(groups.flatMap(({ settings }) => settings?.deadLetters?.topic || []))]
  const isWanted = flags.yes === true || (count > 0 && (await isConfirmed(terminal, count)))
  if (!isWanted && count > 0) throw new CliError('nothing is erased: answer yes, or add --yes', EXIT.usage)
  const erased = await withBinaryKeys(terminal, name, flags, async (topic, signal) => {
    // Without consent, a key that was appended since the preview must stay.
    const all = isWanted ? await topic.eraseAll({ prefix: bytes, signal }) : 0
    // A batch without keys finishes interrupted erasures, and requests a purge that covers all earlier ones.
    const request = { topic: name, now: now === true }
    const { time } = await change(clusterOf(flags), LogService.method.eraseKeys, request, ERASE_LIMIT_MS)
    if (flags.wait !== true) return all
    const describe = async (): Promise<ErasureStatus> => {
      const status = time === undefined ? undefined : await purgeAt(name, time, flags)
      if (status !== undefined) return status
      if (last !== undefined) return await topic.erasure(last, { signal })
      throw new CliError('the purge is requested, but nodes before 0.7.0 cannot report its end without a key')
    }
    await untilPurged(terminal, describe, signal)
    return all
  })
  for (const line of letterLines({ state: flags.wait === true ? 'done' : 'pending', deadLetters })) terminal.note(line)
  if (flags.json === true) terminal.print(JSON.stringify({ topic: name, prefix, keyEncoding, erased }))
  else terminal.print(`erased ${formatCounted(erased, 'key')}`)
}

/** @returns undefined if the node that answers is older than 0.7.0, and so refuses `time` */
async function purgeAt(topic: string, time: bigint, flags: EraseFlags): Promise<ErasureStatus | undefined> {
  try {
    return erasureStatus(await ask(clusterOf(flags), LogService.method.describeErasure, { topic, time }))
  } catch (error) {
    if (error instanceof MillraceError && error.code === 'UNSUPPORTED') return undefined
    throw error
  }
}

async function preview(topic: string, prefix: Uint8Array, flags: EraseFlags): Promise<Preview> {
  const cluster = clusterOf(flags)
  const found = new Set<string>()
  const batches = erasableBatches(cursor => ask(cluster, LogService.method.listErasable, { topic, prefix, cursor }))
  for await (const { keys } of batches) for (const key of keys) found.add(Buffer.from(key).toString('base64'))
  const all = Array.from(found, key => Buffer.from(key, 'base64'))
  const textOf = (key: Buffer): string =>
    isUtf8(key) ? JSON.stringify(`${key}`) : `${key.toString('base64')} (base64)`
  const sorted = all.toSorted(Buffer.compare)
  const shown =
    all.length <= 2 * SHOWN_KEYS
      ? sorted.map(textOf)
      : [...sorted.slice(0, SHOWN_KEYS).map(textOf), '…', ...sorted.slice(-SHOWN_KEYS).map(textOf)]
  return { count: all.length, shown, last: all.at(-1) }
}

/** Reads the answer from stdin. The end of the input counts as no. */
async function isConfirmed(terminal: Terminal, count: number): Promise<boolean> {
  terminal.note(`Erase ${formatCounted(count, 'key')}? This cannot be undone. [y/N]`)
  const lines = createInterface({ input: process.stdin })
  try {
    const { value = '' } = await lines[Symbol.asyncIterator]().next()
    return /^y(es)?$/i.test(value.trim())
  } finally {
    lines.close()
  }
}

function withBinaryKeys<T>(
  terminal: Terminal,
  name: string,
  flags: EraseFlags,
  work: (topic: Topic<Uint8Array, Uint8Array>, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return withTopic(terminal, name, flags, async (_, signal, client) => {
    const { bytes } = await import('@millrace/client')
    return await work(client.topic(name, { key: bytes, value: bytes }), signal)
  })
}

async function refuseFirstGaps(name: string, flags: EraseFlags): Promise<void> {
  if (flags.allowGaps === true) return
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
  describe: () => Promise<ErasureStatus>,
  signal: AbortSignal,
): Promise<ErasureStatus> {
  for (let shown: readonly string[] = []; ; await sleep(POLL_MS, signal)) {
    const status = await describe()
    if (status.state !== 'pending') return status
    const lines = pendingLines(status)
    for (const line of lines) if (!shown.includes(line)) terminal.note(`waiting for ${line}`)
    shown = lines
  }
}

/** @param found undefined if nothing was erased now, or the nodes did not say */
function statusLines(key: string, status: ErasureStatus, found: boolean | undefined): readonly string[] {
  const { state, erasedAt, copies, groupsBehind } = status
  const erased =
    erasedAt === undefined ? 'has no erasure on record' : `was erased at ${new Date(erasedAt).toISOString()}`
  const bytes = {
    pending: '; these replicas may still have its bytes:',
    done: ', and no replica has its bytes',
    none: ': it was never erased, or its erasure is complete and its tombstone has expired',
  }
  const missing =
    'was not found: it is misspelled, or its records were erased or removed earlier. A tombstone is stored'
  const purging = state === 'pending' ? ', and these replicas have yet to purge:' : ''
  return [
    `the key ${JSON.stringify(key)} ${found === false ? missing + purging : erased + bytes[state]}`,
    ...pendingLines(status).map(line => `  ${line}`),
    ...groupsBehind.map(group => `the group ${group} has not handled the tombstone yet`),
    ...copies.map(topic =>
      topic === ''
        ? 'the log of a hidden or unreachable topic may hold copies'
        : `the log of ${topic} may hold copies; this removes them, and keeps its own records: millrace erase ${topic} AN-UNUSED-KEY`,
    ),
    ...letterLines(status),
  ]
}

function letterLines({ state, deadLetters = [] }: Pick<ErasureStatus, 'state' | 'deadLetters'>): readonly string[] {
  const when = state === 'pending' ? ', once this erasure is no longer pending' : ''
  return deadLetters.map(topic => `${topic || 'a hidden topic'} may hold dead letters: erase the same there${when}`)
}

function pendingLines({ pending }: ErasureStatus): readonly string[] {
  return Array.from(Map.groupBy(pending, ({ node, reason }) => `${node} ${reason}`).values(), replicas => {
    const { node, reason } = replicas[0]!
    return `node ${node}, partition ${replicas.map(({ partition }) => partition).join(', ')}: ${reason}`
  })
}
