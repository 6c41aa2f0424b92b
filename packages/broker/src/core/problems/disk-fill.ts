/** Announces a disk that topics fill, with the largest of them and the command that limits it. */
import { retentionLimits } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import type { TopicConfig } from '@millrace/topics'
import { formatSize } from '../../base/text/quantity.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { bytesOfLog } from './seen-replicas.ts'

type Context = Pick<BrokerContext, 'logStore' | 'settings' | 'topics'>

interface StoredTopic {
  readonly name: string
  readonly config: TopicConfig
  /** The size of its logs and kept files on this node. */
  readonly bytes: number
}

/**
 * A disk is announced when its topics without a limit can grow by less than this share. At a steady pace, that leaves a
 * quarter of the time that they took to get so large. A disk that other programs have filled is no reason by itself.
 */
const GROWTH_SHARE = 0.25
const NAMED_TOPICS_MAX = 3
const CHECK_INTERVAL_MS = 10_000
const REMINDER_INTERVAL_MS = 3_600_000
const MIB = 1_048_576

/** @returns undefined while the disk has enough space, or holds no topic */
export function diskFillText(context: Context): string | undefined {
  const { logStore, settings } = context
  if (logStore === undefined) return undefined
  const stored = storedTopics(context)
  if (stored.length === 0) return undefined
  if (!logStore.acceptsAppends) return `the disk needs space: ${remedyText(stored)}`
  const leftBytes = Math.max(0, logStore.stats().diskFreeBytes - settings.diskReserveBytes)
  const unlimitedBytes = stored.filter(isUnlimited).reduce((sum, { bytes }) => sum + bytes, 0)
  if (leftBytes >= unlimitedBytes * GROWTH_SHARE) return undefined
  return `the disk fills, and appends are refused after another ${sizeText(leftBytes)}: ${remedyText(stored)}`
}

/** Names the largest topics of this node, and what frees their space. */
export function diskRemedyText(context: Context): string {
  return remedyText(storedTopics(context))
}

/** Logs a disk that fills, and repeats that every hour. Resolves when the node stops. */
export async function logDiskFill(context: Context & Pick<BrokerContext, 'log' | 'stopping'>): Promise<void> {
  const { log, stopping } = context
  while (!stopping.aborted) {
    const text = diskFillText(context)
    if (text !== undefined) log.warn(text)
    await sleep(text === undefined ? CHECK_INTERVAL_MS : REMINDER_INTERVAL_MS, stopping)
  }
}

/** The topics that take space on this node, the largest first. */
function storedTopics({ topics }: Context): readonly StoredTopic[] {
  const sizes = new Map<string, number>()
  for (const { topic, handle } of topics.replicas()) {
    const bytes = bytesOfLog(handle) + (topics.compaction.status(handle.group)?.bytes ?? 0)
    sizes.set(topic, (sizes.get(topic) ?? 0) + bytes)
  }
  const all = topics.list().map(({ name, config }) => ({ name, config, bytes: sizes.get(name) ?? 0 }))
  return all.filter(({ bytes }) => bytes > 0).sort((a, b) => b.bytes - a.bytes)
}

function isUnlimited({ config }: StoredTopic): boolean {
  const { retentionMs, retentionBytes } = retentionLimits(config)
  return retentionMs === 0 && retentionBytes === 0
}

function remedyText(stored: readonly StoredTopic[]): string {
  const [largest] = stored
  if (largest === undefined) return 'add disk space'
  const names = stored.slice(0, NAMED_TOPICS_MAX).map(({ name, bytes }) => `${name} (${sizeText(bytes)})`)
  return `the largest topics are ${names.join(', ')}. Add disk space, or ${limitText(largest)}`
}

function limitText({ name, config }: StoredTopic): string {
  const alter = `millrace topics alter ${name}`
  if (config.untilConsumed === true) return `find the group that holds records back: millrace groups list ${name}`
  if (config.cleanupPolicy !== 'compact') return `remove old records, as with: ${alter} --retention 30d`
  if (config.keep === undefined) return `start compaction: ${alter} --keep latest`
  return `remove old keys, as with: ${alter} --cleanup-policy compact,delete --retention 30d`
}

/** Rounds down to whole MiB, unless that leaves nothing. */
function sizeText(bytes: number): string {
  return formatSize(Math.floor(bytes < MIB ? bytes : bytes - (bytes % MIB)))
}
