/**
 * Lists the keys of a consumer group whose records cannot be handed out. The counts are those of the leaders' queues, which
 * have only the records that a leader has scanned for its members.
 */
import { create } from '@bufbuild/protobuf'
import {
  BLOCK_REASONS,
  type BlockedKey,
  BlockedKeySchema,
  type BlockReasonName,
  type GroupService,
} from '@millrace/proto'
import { checkNumber } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import type { PartitionMethod } from '../../../core/cluster/node-call.ts'
import { findGroup } from '../group-admin.ts'
import { inOneOrAll } from '../group-moves.ts'
import { timestampOf } from '../record-timestamp.ts'
import { formatKeyId } from './key-pauses.ts'
import { assertKeyCalls, listedKeys } from './record-keys.ts'

type Method = typeof GroupService.method.listBlockedKeys

/** There may be a hundred thousand of these, so only those of a page become messages. */
interface WaitingKey {
  readonly reason: BlockReasonName
  readonly id: string
  readonly count: number
  readonly offset: number | undefined
  /** Compaction keeps the last record of a key. */
  readonly last: number | undefined
  readonly pausedMs?: number
}

const SIZE_DEFAULT = 20

/** @throws MillraceError INVALID_ARGUMENT, UNSUPPORTED */
export const listBlockedKeys: PartitionMethod<Method> = {
  split: (context, request) => {
    assertKeyCalls(context)
    return inOneOrAll(context, { ...request, size: checkNumber('pageMax', request.size || SIZE_DEFAULT, 'max') })
  },
  handle: async (context, partition, request) => {
    const { group } = await findGroup(context, request)
    const { size, onlyPaused, after } = request
    // A deposed leader would list keys that were resumed.
    await partition.core.readBarrier()
    const keys = waitingKeys(partition, group, onlyPaused).filter(({ id }) => !onlyPaused || id > after)
    const page = lowest(keys, size, onlyPaused ? byId : byOffset)
    return { keys: await described(partition, page), more: keys.length > size, size, isById: onlyPaused }
  },
  join: answers => {
    const [{ size = 0, isById = false } = {}] = answers
    const all = answers.flatMap(({ keys = [] }) => keys.map(key => create(BlockedKeySchema, key)))
    const paused = Map.groupBy(all.filter(isPaused), ({ id }) => id)
    const keys = [...Array.from(paused.values(), merged), ...all.filter(key => !isPaused(key))]
    const more = keys.length > size || answers.some(answer => answer.more)
    return { keys: keys.sort(isById ? byId : byAge).slice(0, size), more, size, isById }
  },
}

/** The key with the most blocked records in the partition. */
export async function largestBlockedKey(
  partition: Partition,
  group: ConsumerGroupInfo,
): Promise<BlockedKey | undefined> {
  const keys = waitingKeys(partition, group, false).filter(({ count }) => count > 0)
  const [largest] = await described(
    partition,
    lowest(keys, 1, (a, b) => b.count - a.count),
  )
  return largest
}

function waitingKeys({ groups: { host } }: Partition, { id }: ConsumerGroupInfo, onlyPaused: boolean): WaitingKey[] {
  const queues = host.queues(id)
  const paused = Array.from(host.state(id)?.paused.all() ?? [], (key): WaitingKey => {
    const { count = 0, first, last } = queues?.pauses.recordsOf(key) ?? {}
    return { reason: 'paused', id: formatKeyId(key), count, offset: first, last, pausedMs: key.sinceMs }
  })
  const others = (onlyPaused ? undefined : queues?.reports.blockedKeys()) ?? []
  return paused.concat(
    others.map(({ obstacle, count, first, last }) => ({ reason: obstacle, id: '', count, offset: first, last })),
  )
}

/** The first items in this order. Most of the others are compared only once. */
function lowest<T>(items: readonly T[], count: number, compare: (a: T, b: T) => number): readonly T[] {
  let found: T[] = []
  let limit: T | undefined
  for (const item of items) {
    if ((limit !== undefined && compare(item, limit) >= 0) || found.push(item) < 2 * count) continue
    found = found.sort(compare).slice(0, count)
    limit = found.at(-1)
  }
  return found.sort(compare).slice(0, count)
}

/** Adds the key and the timestamp of each item's first record. */
async function described(partition: Partition, items: readonly WaitingKey[]): Promise<BlockedKey[]> {
  const firstKeys = await listedKeys(
    partition,
    items.flatMap(({ offset }) => offset ?? []),
  )
  const unnamed = items.filter(({ offset }) => !firstKeys.has(offset!))
  const lastKeys = await listedKeys(
    partition,
    unnamed.flatMap(({ last }) => last ?? []),
  )
  const messages: BlockedKey[] = []
  for (const { reason, id, count, offset, last, pausedMs } of items) {
    const key = firstKeys.get(offset!) ?? lastKeys.get(last!)
    const timeMs = offset === undefined ? undefined : await timestampOf(partition, offset)
    messages.push(
      create(BlockedKeySchema, {
        reason: BLOCK_REASONS[reason],
        id,
        records: BigInt(count),
        ...(pausedMs !== undefined && { pausedTime: BigInt(pausedMs) }),
        ...(offset !== undefined && { partition: partition.partition, offset: BigInt(offset) }),
        ...(key !== undefined && { key }),
        ...(timeMs !== undefined && { oldestTime: BigInt(timeMs) }),
      }),
    )
  }
  return messages
}

/** Joins what several partitions know of one paused key. */
function merged(parts: readonly BlockedKey[]): BlockedKey {
  const [oldest] = parts.toSorted(byAge)
  const records = parts.reduce((sum, part) => sum + part.records, 0n)
  return { ...oldest!, records, pausedTime: BigInt(Math.min(...parts.map(({ pausedTime }) => Number(pausedTime)))) }
}

function isPaused({ reason }: BlockedKey): boolean {
  return reason === BLOCK_REASONS.paused
}

function byId<T extends BlockedKey | WaitingKey>(a: T, b: T): number {
  return Number(a.id > b.id) - Number(a.id < b.id)
}

/** Paused keys without records come last, in the same order in all partitions. */
function byOffset<T extends BlockedKey | WaitingKey>(a: T, b: T): number {
  return Number(a.offset ?? Number.MAX_SAFE_INTEGER) - Number(b.offset ?? Number.MAX_SAFE_INTEGER) || byId(a, b)
}

function byAge(a: BlockedKey, b: BlockedKey): number {
  return (
    Number(a.oldestTime ?? Number.MAX_SAFE_INTEGER) - Number(b.oldestTime ?? Number.MAX_SAFE_INTEGER) || byOffset(a, b)
  )
}
