/** Implements `millrace groups retry` and `drop`. With `--reason`, they first show which parked records match. */
import type { Client, OpenRecord } from '@millrace/client'
import { GroupService, groupChangeWarnings } from '@millrace/proto'
import { reasonMatcher, reasonOf } from '@millrace/record'
import type { ClusterTarget } from '../cluster/cluster-target.ts'
import { change } from '../cluster/node-api.ts'
import { CliError } from '../terminal/cli-error.ts'
import { printable } from '../terminal/printable.ts'
import { formatCount } from '../terminal/quantities.ts'
import { left, right, tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'

export interface ParkedRelease {
  readonly topic: string
  readonly group: string
  readonly drop: boolean
  readonly dryRun: boolean
  readonly chosen: {
    readonly partition?: number
    readonly offsets?: readonly number[]
    readonly key?: Uint8Array
    readonly reason?: string
    readonly max?: number
  }
}

/** Maximum records per list or release request. */
const PAGE_SIZE = 1_000

/**
 * Retries or drops parked records.
 * @returns how many were affected, or would be in a dry run
 */
export async function releaseParked(
  { groups }: Client,
  cluster: ClusterTarget,
  terminal: Terminal,
  release: ParkedRelease,
): Promise<number> {
  const { topic, group, drop, dryRun, chosen } = release
  if (chosen.reason === undefined && !dryRun)
    return drop ? groups.drop(topic, group, chosen) : groups.retry(topic, group, chosen)
  const records = await findParked(groups, terminal, release)
  noteReasons(terminal, records)
  return dryRun ? records.length : releaseListed(cluster, terminal, release, records)
}

/**
 * Selects by offset, so that exactly the listed records are released. Selecting by failure reason could match more:
 * older nodes treat reasons that differ only in numbers as equal.
 *
 * Calls the nodes without the SDK, which would warn once for each request.
 */
async function releaseListed(
  cluster: ClusterTarget,
  terminal: Terminal,
  { topic, group, drop }: ParkedRelease,
  records: readonly OpenRecord[],
): Promise<number> {
  let released = 0
  let unreadTombstones = 0
  let overtaken = 0
  try {
    for (const [partition, ofPartition] of Map.groupBy(records, record => record.partition)) {
      for (let at = 0; at < ofPartition.length; at += PAGE_SIZE) {
        const offsets = ofPartition.slice(at, at + PAGE_SIZE).map(({ offset }) => BigInt(offset))
        const answer = await change(cluster, GroupService.method.releaseParked, {
          topic,
          group,
          drop,
          partition,
          offsets,
        })
        released += answer.released
        unreadTombstones += answer.unreadTombstones
        overtaken += answer.overtaken
      }
    }
  } finally {
    for (const warning of groupChangeWarnings({ topic, group }, { unreadTombstones, overtaken }))
      terminal.note(`warning: ${warning}`)
  }
  return released
}

/** @throws CliError if a chosen partition does not respond */
async function findParked(
  groups: Client['groups'],
  terminal: Terminal,
  { topic, group, drop, chosen }: ParkedRelease,
): Promise<readonly OpenRecord[]> {
  const { partition, offsets, key, reason = '', max = Number.POSITIVE_INFINITY } = chosen
  const hasReason = reasonMatcher(reason, drop ? 'numbers' : 'codes')
  const listed: OpenRecord[] = []
  let after: Pick<OpenRecord, 'partition' | 'offset'> | undefined
  do {
    const wanted = { state: 'parked', reason, max: PAGE_SIZE, ...(key && { key }), ...(after && { after }) } as const
    const { records, partitions, nodesMissing, next } = await groups.openRecords(topic, group, {
      ...wanted,
      partial: true,
    })
    if (nodesMissing.length > 0 && (partition === undefined || !partitions.includes(partition))) {
      const missing = `a partition on node ${nodesMissing.join(', ')} does not answer`
      throw new CliError(`parked records of group ${group}: ${missing}; try again`)
    }
    const inPartition = records.filter(record => partition === undefined || record.partition === partition)
    listed.push(...inPartition.filter(({ offset }) => offsets?.includes(offset) ?? true))
    after = next
  } while (after !== undefined)
  const found = listed.filter(({ error }) => hasReason(error))
  const others = listed.length - found.length
  if (others > 0)
    terminal.note(`left out, since their reason has other numbers: ${formatCount(others)}; # stands for any number`)
  return found.slice(0, max)
}

function noteReasons(terminal: Terminal, records: readonly OpenRecord[]): void {
  if (records.length === 0) return
  const rows = Array.from(Map.groupBy(records, ({ error }) => reasonOf(error)).values(), same => {
    const { error } = same[0]!
    return [formatCount(same.length), printable(same.every(other => other.error === error) ? error : reasonOf(error))]
  })
  for (const line of tableLines([...right('records'), ...left('reason')], rows)) terminal.note(line)
}
