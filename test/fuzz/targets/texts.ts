/** Fuzz targets for texts that callers and operators supply. */
import { createWriteStream, mkdirSync, writeFileSync } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { MillraceError, withTimelines, withTopicId } from '@millrace/record'
import { parseReceipt } from '../../../packages/broker/src/features/groups/receipts.ts'
import { BackupError } from '../../../packages/broker/src/offline/backup/backup-error.ts'
import { scanGroup } from '../../../packages/broker/src/offline/backup/group-scan.ts'
import * as backup from '../../../packages/broker/src/offline/backup/manifest.ts'
import { verifyBackup } from '../../../packages/broker/src/offline/backup/verify-backup.ts'
import { readQuery, requestedTopic } from '../../../packages/broker/src/ports/http/read-request.ts'
import { parseFrom } from '../../../packages/cli/src/records/start-position.ts'
import { CliError } from '../../../packages/cli/src/terminal/cli-error.ts'
import { readStart } from '../../../packages/client/src/reader/read-position.ts'
import { encodeStateSnapshot } from '../../../packages/topics/src/checkpoints/state-snapshot.ts'
import { foreignCron } from '../../../packages/topics/src/features/schedules/leader/cron-dialects.ts'
import { checkCronLength } from '../../../packages/topics/src/features/schedules/leader/new-schedules.ts'
import { nextOccurrence } from '../../../packages/topics/src/features/schedules/leader/recurrence.ts'
import { parseStreamOffset, streamOffset } from '../../../packages/topics/src/features/streams/stream-offset.ts'
import type { TopicInfo } from '../../../packages/topics/src/index.ts'
import type { Target } from '../target.ts'

/** An hour before Europe's clocks go forward. */
const NOW = new Date('2026-03-29T00:00:00Z')

/** Verifies a backup of a catalogue and a partition, both without frames. */
export async function backupManifest(scratch: string): Promise<Target> {
  mkdirSync(`${scratch}/${backup.GROUPS_FOLDER}`, { recursive: true })
  const point = { index: 9, term: 1, chain: 0, timestamp: 1_000, nextOffset: 0 }
  const base = { ...point, configuration: '', configurationIndex: 1 }
  const groups: backup.BackupGroup[] = []
  for (const [group, topic] of ['', 'orders'].entries()) {
    // The catalogue needs its counters, whose key is C.
    const entries = group === 0 ? [{ key: Buffer.from('C'), value: Buffer.alloc(0) }] : []
    const files = backup.groupFiles(group)
    await pipeline(encodeStateSnapshot(point, entries), createWriteStream(`${scratch}/${files.state}`))
    writeFileSync(`${scratch}/${files.frames}`, '')
    const extent = { group, base: { ...base, configuration: new Uint8Array(0), voidBelow: 0 }, point, stateHash: 0 }
    const { frames, state, configuration } = await scanGroup(scratch, extent)
    groups.push({ group, topic, partition: 0, base, point, configuration, frames, state })
  }
  const times = { startedAt: NOW, finishedAt: NOW }
  const seed = JSON.stringify({ format: 1, version: '1', clusterId: 'a', ...times, leftOut: [], groups })
  const parse = async (input: Buffer): Promise<unknown> => {
    const sums = backup.sumsText(backup.readManifest(input), input)
    writeFileSync(`${scratch}/${backup.MANIFEST_FILE}`, input)
    writeFileSync(`${scratch}/${backup.SUMS_FILE}`, sums)
    return (await verifyBackup(scratch)).damage[0]?.what
  }
  return { seeds: [seed], parsers: [parse], refusals: [BackupError] }
}

/** An input is an expression, a semicolon and a time zone. */
export function cron(): Target {
  const parse = (input: Buffer): unknown => {
    const [cron = '', timeZone = ''] = String(input).split(';')
    checkCronLength({ cron, timeZone })
    // Stored schedules may have the forms that new ones must not have.
    const advice = foreignCron(cron)
    const nextMs = nextOccurrence({ cron, timeZone, everyMs: 0n }, 0, NOW.getTime())
    if (nextMs !== 0 && !(nextMs > NOW.getTime())) throw new Error(`the next occurrence is at ${nextMs}`)
    return `${nextMs === 0} ${advice === undefined}`
  }
  const seeds = ['30 2-14/12 * * MON-FRI;Europe/Berlin', '*/5 0,30 1 L FEB ?', '0 0 0 15W * 5#2 2028', '@daily']
  return { seeds, parsers: [parse], refusals: [MillraceError] }
}

/** @throws Error if `value` holds a number that is not a safe integer, and that an encoder would therefore refuse */
function checkIntegers(value: unknown): void {
  if (typeof value === 'number' && !Number.isSafeInteger(value)) throw new Error(`the parser has returned ${value}`)
  if (typeof value !== 'object' || value === null) return
  for (const item of value instanceof Map ? value.values() : Object.values(value)) checkIntegers(item)
}

export function positions(): Target {
  const topic = { id: 7, name: 'orders', partitions: [{ partition: 0 }, { partition: 1 }] } as unknown as TopicInfo
  const overHttp = (query: string, lastEventId?: string): unknown => [
    requestedTopic(query, lastEventId),
    readQuery(topic, query, lastEventId).from(0),
  ]
  const parsers: readonly ((text: string) => unknown)[] = [
    text => overHttp('', text),
    text => overHttp(`from=${text}`),
    text => readStart(text),
    parseStreamOffset,
    parseReceipt,
    text => Object.values(parseFrom(text, NOW)).map(value => (value instanceof Date ? value.getTime() : value)),
  ]
  const position = withTimelines(withTopicId('0:13,1:5', 7), [0, 99])
  const seeds = [position, `${position},left:3`, '0:t1000,1:earliest,topic:7', '12&partition=1&max=5&live', '1-2s-9x']
  seeds.push(streamOffset({ generation: 1, id: 5 }, 13, 99), '2026-01-31T12:00:00.5+02:00', '90m', '07:40')
  return {
    seeds,
    parsers: parsers.map(parse => input => checkIntegers(parse(String(input)))),
    refusals: [MillraceError, CliError],
  }
}
