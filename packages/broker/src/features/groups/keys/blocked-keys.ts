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
import type { ConsumerGroupInfo, KeyId, PausedKey, ReadKey } from '@millrace/topics/consumers'
import type { PartitionMethod } from '../../../core/cluster/node-call.ts'
import { findGroup } from '../group-admin.ts'
import { inOneOrAll } from '../group-moves.ts'
import { formatKeyId, parseKeyId } from './key-pauses.ts'
import { assertKeyCalls, keysDeadline, type ListedKey, listedKeys } from './record-keys.ts'

type Method = typeof GroupService.method.listBlockedKeys

/** There may be a hundred thousand of these, so only those of a page become messages. */
interface WaitingKey {
  readonly reason: BlockReasonName
  readonly count: number
  /** The first waiting record, or the parked one. */
  readonly offset: number | undefined
  /** Compaction keeps the last record of a key. */
  readonly last: number | undefined
  readonly paused?: PausedKey
  /** A record of the key that the leader has read. */
  readonly sample?: ReadKey | undefined
}

const SIZE_DEFAULT = 20

/** @throws MillraceError INVALID_ARGUMENT, UNSUPPORTED */
export const listBlockedKeys: PartitionMethod<Method> = {
  split: (context, request) => {
    assertKeyCalls(context)
    return inOneOrAll(context, { ...request, size: checkNumber('pageMax', request.size || SIZE_DEFAULT, 'max') })
  },
  handle: async (context, partition, request, call) => {
    const { group } = await findGroup(context, request)
    const { size, onlyPaused } = request
    // A deposed leader would list keys that were resumed.
    await partition.core.readBarrier()
    const { page, more } = onlyPaused ? pausedPage(partition, group, request) : oldestPage(partition, group, size)
    return { keys: await described(partition, page, keysDeadline(call)), more, size, isById: onlyPaused }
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
  const keys = waitingKeys(partition, group).filter(({ count }) => count > 0)
  const [largest] = await described(
    partition,
    lowest(keys, 1, (a, b) => b.count - a.count),
  )
  return largest
}

interface Page {
  readonly page: readonly WaitingKey[]
  readonly more: boolean
}

function oldestPage(partition: Partition, group: ConsumerGroupInfo, size: number): Page {
  const keys = waitingKeys(partition, group)
  const compare = (a: WaitingKey, b: WaitingKey): number =>
    byOffset(a, b) || (a.paused && b.paused ? byKeyId(a.paused, b.paused) : 0)
  return { page: lowest(keys, size, compare), more: keys.length > size }
}

function pausedPage(
  partition: Partition,
  group: ConsumerGroupInfo,
  { after, size }: { readonly after: string; readonly size: number },
): Page {
  const last = after === '' ? undefined : parseKeyId(after)
  const all = [...(partition.groups.host.state(group.id)?.paused.all() ?? [])]
  const later = last === undefined ? all : all.filter(key => byKeyId(key, last) > 0)
  const page = lowest(later, size, byKeyId).map(key => pausedKey(partition, group, key))
  return { page, more: later.length > size }
}

function waitingKeys(partition: Partition, group: ConsumerGroupInfo): readonly WaitingKey[] {
  const { host } = partition.groups
  const reports = host.queues(group.id)?.reports
  const paused = Array.from(host.state(group.id)?.paused.all() ?? [], key => pausedKey(partition, group, key))
  const parked = Array.from(partition.groups.blocking(group)?.all() ?? [], ([lock, [offset]]): WaitingKey => {
    const { count = 0, last } = reports?.behindParked(lock) ?? {}
    return { reason: 'parked', count, offset, last }
  })
  const others = (reports?.blockedKeys() ?? []).map(({ obstacle, count, first, last }): WaitingKey => {
    return { reason: obstacle, count, offset: first, last }
  })
  return paused.concat(parked, others)
}

function pausedKey({ groups }: Partition, { id }: ConsumerGroupInfo, paused: PausedKey): WaitingKey {
  const { count = 0, first, last, sample } = groups.host.queues(id)?.stopped.recordsOfPaused(paused) ?? {}
  return { reason: 'paused', count, offset: first, last, paused, sample }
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

/**
 * Adds the key and the timestamp of each item's first record.
 * @param deadline no read begins after this time
 */
async function described(partition: Partition, items: readonly WaitingKey[], deadline?: number): Promise<BlockedKey[]> {
  const known = new Map(items.map(item => [item, sampled(partition, item)]))
  for (const end of ['offset', 'last'] as const) {
    const unknown = items.filter(item => known.get(item) === undefined && item[end] !== undefined)
    const offsets = unknown.map(item => item[end]!)
    const read = await listedKeys(partition, offsets, deadline)
    for (const item of unknown) known.set(item, read.get(item[end]!))
  }
  return items.map(item => {
    const { reason, count, offset, paused } = item
    const { key, timeMs } = known.get(item) ?? {}
    return create(BlockedKeySchema, {
      reason: BLOCK_REASONS[reason],
      records: BigInt(count),
      ...(paused !== undefined && { id: formatKeyId(paused), pausedTime: BigInt(paused.sinceMs) }),
      ...(offset !== undefined && { partition: partition.partition, offset: BigInt(offset) }),
      ...(key !== undefined && { key }),
      ...(timeMs !== undefined && { oldestTime: BigInt(timeMs) }),
    })
  })
}

/** The item's first record, if the leader remembers it and it is not erased. */
function sampled({ erasures }: Partition, { offset, sample }: WaitingKey): ListedKey | undefined {
  if (sample?.text === undefined || sample.offset !== offset) return undefined
  const key = Buffer.from(sample.text, 'latin1')
  return offset < erasures.state.erasedBelow(key) ? undefined : { key, timeMs: sample.timeMs }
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

function byId(a: BlockedKey, b: BlockedKey): number {
  return compareTexts(a.id, b.id)
}

/** The order of {@link byId}, for ids that are not formatted. */
function byKeyId(a: KeyId, b: KeyId): number {
  return a.hash - b.hash || compareTexts(a.digest, b.digest)
}

function compareTexts(a: string, b: string): number {
  return Number(a > b) - Number(a < b)
}

/** Paused keys without records come last. */
function byOffset<T extends BlockedKey | WaitingKey>(a: T, b: T): number {
  return Number(a.offset ?? Number.MAX_SAFE_INTEGER) - Number(b.offset ?? Number.MAX_SAFE_INTEGER)
}

function byAge(a: BlockedKey, b: BlockedKey): number {
  const [aMs, bMs] = [a.oldestTime ?? Number.MAX_SAFE_INTEGER, b.oldestTime ?? Number.MAX_SAFE_INTEGER]
  return Number(aMs) - Number(bMs) || byOffset(a, b) || byId(a, b)
}
