/** The keys of a consumer group's records, for lists and filters. The group's state has only hashes, so they are read from the log. */
import { ConsumerGroupChangeSchema, type OpenRecord as OpenRecordMessage } from '@millrace/proto'
import { performance } from '@millrace/record/real-timers'
import type { Partition } from '@millrace/topics'
import { type ConsumerGroupInfo, keyIdOf } from '@millrace/topics/consumers'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import type { HandledCall } from '../../../core/cluster/node-call.ts'
import type { OpenRecord } from '../open-records.ts'

const KEYS = ConsumerGroupChangeSchema.field.pauses

/** Longer keys are left out of lists, which would otherwise have no bound in bytes. */
export const LISTED_KEY_BYTES_MAX = 1_024
/** On a busy node, each read waits for several turns of the event loop. */
const CONCURRENT_READS = 4
/** Another node waits one second for its part of a list, and the SDK three seconds for the whole. */
const READING_MS = { forwarded: 500, own: 1_000 }

/** When a node stops reading keys for its part of a list. If that part came late, its records would be missing too. */
export function keysDeadline({ forwarded }: Pick<HandledCall, 'forwarded'>): number {
  return performance.now() + (forwarded ? READING_MS.forwarded : READING_MS.own)
}

/** @throws MillraceError UNSUPPORTED or CHANGE_IN_PROGRESS unless all nodes know calls by key */
export function assertKeyCalls({ topics }: BrokerContext): void {
  topics.level.assert(KEYS)
}

/** The fields of a record that lists show. */
export interface ListedKey {
  readonly key: Uint8Array | undefined
  readonly timeMs: number | undefined
}

/**
 * The keys and timestamps to list, by offset. There are none while an earlier node might pass them on to any caller.
 * @param deadline no read begins after this time
 */
export async function listedKeys(
  { groups }: Partition,
  offsets: readonly number[],
  deadline: number = Number.POSITIVE_INFINITY,
): Promise<ReadonlyMap<number, ListedKey>> {
  const keys = new Map<number, ListedKey>()
  if (!groups.hasKeyCalls || performance.now() >= deadline) return keys
  await readInParts(offsets, async part => {
    for await (const [offset, key, timeMs] of groups.readKeys(part, true)) {
      const isListed = key != null && key.length <= LISTED_KEY_BYTES_MAX
      if (key !== undefined) keys.set(offset, { key: isListed ? key : undefined, timeMs })
      if (performance.now() >= deadline) return
    }
  })
  return keys
}

/** Sorts the offsets, and reads consecutive parts of them concurrently. */
async function readInParts(
  offsets: readonly number[],
  read: (part: readonly number[]) => Promise<void>,
): Promise<void> {
  const ascending = offsets.toSorted((a, b) => a - b)
  const length = Math.ceil(ascending.length / CONCURRENT_READS)
  await Promise.all(
    Array.from({ length: CONCURRENT_READS }, (_, i) => read(ascending.slice(i * length, (i + 1) * length))),
  )
}

export async function addKeys(
  partition: Partition,
  records: readonly OpenRecordMessage[],
  deadline?: number,
): Promise<void> {
  const offsetOf = ({ record }: OpenRecordMessage): number => Number(record!.offset)
  const keys = await listedKeys(partition, records.map(offsetOf), deadline)
  for (const record of records) {
    const key = keys.get(offsetOf(record))?.key
    if (key !== undefined) record.key = key
  }
}

/**
 * The records that have exactly this key, in any order. A stored hash only saves reads.
 *
 * @throws MillraceError if the log cannot be read
 */
export async function withKey(
  { groups }: Partition,
  { order }: ConsumerGroupInfo,
  records: readonly OpenRecord[],
  key: Uint8Array,
): Promise<readonly OpenRecord[]> {
  const { hash } = keyIdOf(key)
  const candidates = new Map(records.flatMap(one => (order !== 'key' || one.lock === hash ? [[one.offset, one]] : [])))
  const found: OpenRecord[] = []
  await readInParts([...candidates.keys()], async part => {
    for await (const [offset, stored] of groups.readKeys(part))
      if (stored != null && Buffer.compare(stored, key) === 0) found.push(candidates.get(offset)!)
  })
  return found
}
