/** Finds the pause or the parked record for which an unsettled record waits, in any partition of its key. */
import { GroupService, type OpenKeysResponse } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { Partition } from '@millrace/topics'
import { type ConsumerGroupInfo, keyIdOf, PARTITION_LOCK } from '@millrace/topics/consumers'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'

/** A caller waits for the state of its record meanwhile. */
const ANSWER_TIMEOUT_MS = 500

export interface Stops {
  readonly isPaused: boolean
  readonly parked: { readonly partition: number; readonly offset: number } | undefined
}

const NO_STOPS: Stops = { isPaused: false, parked: undefined }

/**
 * A parked record of the record's own partition takes precedence. A record that cannot be read has no key.
 * @param isAhead whether the group has yet to hand the record out. Only then can it wait for other records
 */
export async function stopsOf(
  context: BrokerContext,
  local: Partition,
  group: ConsumerGroupInfo,
  { offset, isAhead }: { readonly offset: number; readonly isAhead: boolean },
): Promise<Stops> {
  const { groups, topic, partition } = local
  const paused = groups.host.state(group.id)?.paused
  const places = isAhead && group.order === 'key' ? context.topics.consumers.placesOf(topic) : undefined
  const mayBeBlocked = isAhead && groups.blocking(group) !== undefined
  if (!mayBeBlocked && places === undefined && (paused?.size ?? 0) === 0) return NO_STOPS
  const key = await keyAt(local, offset)
  const id = key && keyIdOf(key)
  const own = mayBeBlocked ? await parkedBefore(local, group, offset, key) : undefined
  const stops: Stops[] = [
    {
      isPaused: id !== undefined && paused?.has(id) === true,
      parked: own === undefined ? undefined : { partition, offset: own },
    },
  ]
  if (id !== undefined && places !== undefined) {
    const question = { topic, group: group.name, keys: [id.hash] }
    const others = places.others(id.hash, partition)
    stops.push(...(await Promise.all(others.map(partition => askStops(context, { ...question, partition })))))
  }
  return { isPaused: stops.some(({ isPaused }) => isPaused), parked: stops.find(({ parked }) => parked)?.parked }
}

async function keyAt({ groups }: Partition, offset: number): Promise<Uint8Array | undefined> {
  for await (const [, key] of groups.readKeys([offset], true)) return key ?? undefined
  return undefined
}

async function parkedBefore(
  { groups }: Partition,
  group: ConsumerGroupInfo,
  offset: number,
  key: Uint8Array | undefined,
): Promise<number | undefined> {
  const blocking = groups.blocking(group)
  const earlierOf = (lock: number): readonly number[] => blocking?.of(lock)?.filter(parked => parked < offset) ?? []
  if (group.order === 'partition') return earlierOf(PARTITION_LOCK)[0]
  if (key === undefined) return undefined
  for await (const [parked, other] of groups.readKeys(earlierOf(keyIdOf(key).hash), true))
    if (other == null || Buffer.compare(other, key) === 0) return parked
  return undefined
}

/**
 * Asks another partition of a moved key. The group waits there by the key's hash, so the question has only that. A
 * partition that fails to answer reports no stop, since the state of the record itself is still known.
 */
async function askStops(
  context: BrokerContext,
  question: { readonly topic: string; readonly group: string; readonly partition: number; readonly keys: number[] },
): Promise<Stops> {
  const deadline = performance.now() + ANSWER_TIMEOUT_MS
  try {
    const request = { ...question, onlyStopped: true }
    const { paused, parked } = await context.call(GroupService.method.openKeys, request, { deadline })
    const { partition } = question
    return { isPaused: paused, parked: parked === undefined ? undefined : { partition, offset: Number(parked) } }
  } catch (error) {
    if (error instanceof MillraceError) return NO_STOPS
    throw error
  }
}

/** Answers {@link askStops}. */
export function stopsHere(
  { groups }: Partition,
  group: ConsumerGroupInfo,
  hashes: readonly number[],
): Pick<OpenKeysResponse, 'paused' | 'parked'> {
  const paused = hashes.some(hash => groups.host.state(group.id)?.paused.hasHash(hash))
  const [parked] = hashes.flatMap(hash => groups.blocking(group)?.of(hash) ?? [])
  return parked === undefined ? { paused } : { paused, parked: BigInt(parked) }
}
