/** Pauses and resumes one key of a consumer group. Producers may place keys themselves, so every partition stores the pause. */
import { GroupService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import {
  type ConsumerGroupInfo,
  DIGEST_BYTES,
  type KeyId,
  keyIdOf,
  orderRefusal,
  type PausedKey,
} from '@millrace/topics/consumers'
import { onPartitionLeaders } from '../../../core/calls/routing.ts'
import type { Row } from '../../../core/calls/row.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import type { PartitionMethod } from '../../../core/cluster/node-call.ts'
import { ensureGroup, findGroup } from '../group-admin.ts'
import { inOneOrAll } from '../group-moves.ts'
import { namesOf } from './open-keys.ts'
import { assertKeyCalls } from './record-keys.ts'

type Calls = typeof GroupService.method

const PAGE = { size: 1_000, timeoutMs: 5_000 }
/** A settlement over HTTP waits for the pause that it has caused. */
const SEND_TIMEOUT_MS = 2_000
const HASH_DIGITS = 8
const ID = new RegExp(`^[0-9a-f]{${HASH_DIGITS + 2 * DIGEST_BYTES}}$`)

/** The text by which callers name a paused key whose bytes are unknown. */
export function formatKeyId({ hash, digest }: KeyId): string {
  return `${hash.toString(16).padStart(HASH_DIGITS, '0')}${digest}`
}

/** @throws MillraceError UNKNOWN_TOPIC if the topic was deleted; NO_LEADER */
export async function askPausedKeys(
  context: BrokerContext,
  group: ConsumerGroupInfo,
  partition: number,
): Promise<readonly PausedKey[]> {
  const request = { ...namesOf(context, group), partition, onlyPaused: true, size: PAGE.size }
  const paused: PausedKey[] = []
  for (let after = '', more = true; more; ) {
    const deadline = performance.now() + PAGE.timeoutMs
    const page = await context.call(GroupService.method.listBlockedKeys, { ...request, after }, { deadline })
    for (const { id, pausedTime } of page.keys) paused.push({ ...parseKeyId(id), sinceMs: Number(pausedTime) })
    after = page.keys.at(-1)?.id ?? after
    more = page.more
  }
  return paused
}

/** @throws MillraceError UNKNOWN_TOPIC if the topic was deleted; NO_LEADER, THROTTLED */
export async function sendPause(
  context: BrokerContext,
  group: ConsumerGroupInfo,
  partition: number,
  key: PausedKey,
): Promise<void> {
  const request = { ...namesOf(context, group), partition, id: formatKeyId(key), pausedTime: BigInt(key.sinceMs) }
  await context.call(GroupService.method.pauseKey, request, { deadline: performance.now() + SEND_TIMEOUT_MS })
}

/**
 * Asks all partitions first, so that a refusal in one pauses the key in none.
 * @throws MillraceError INVALID_ARGUMENT, THROTTLED, UNSUPPORTED
 */
export function pauseKey(): Row<Calls['pauseKey']> {
  const row = onPartitionLeaders(GroupService.method.pauseKey, pauseInPartitions)
  const run: typeof row.run = async (context, request, call) => {
    const isFromNode = call.forwarded || call.access === undefined
    if (isFromNode || request.dryRun) return await row.run(context, request, call)
    await row.run(context, { ...request, dryRun: true }, call)
    // A group that only Kafka clients have used would otherwise expire with its pauses.
    await ensureGroup(context, (await findGroup(context, request)).topic, request.group, undefined)
    return await inAllPartitions(context, request, () => row.run(context, request, call))
  }
  return { ...row, run }
}

/** @throws MillraceError INVALID_ARGUMENT, UNSUPPORTED */
export function resumeKey(): Row<Calls['resumeKey']> {
  const row = onPartitionLeaders(GroupService.method.resumeKey, resumeInPartitions)
  const run: typeof row.run = (context, request, call) => {
    const resume = () => row.run(context, request, call)
    return call.forwarded ? resume() : inAllPartitions(context, request, resume)
  }
  return { ...row, run }
}

/**
 * Repeats a change if partitions were added during it. They may have copied the pauses of the others before it arrived
 * there.
 */
async function inAllPartitions(
  context: BrokerContext,
  request: { readonly topic: string; readonly group: string },
  change: () => ChangeAnswer | Promise<ChangeAnswer>,
): Promise<{ changed: boolean }> {
  const countPartitions = async (): Promise<number> =>
    (await findGroup(context, request, 'all')).topic.partitions.length
  let changed = false
  for (let before = 0, now = await countPartitions(); now > before; now = await countPartitions()) {
    before = now
    const answer = await change()
    changed ||= answer.changed === true
  }
  return { changed }
}

interface ChangeAnswer {
  readonly changed?: boolean | undefined
}

const pauseInPartitions: PartitionMethod<Calls['pauseKey']> = {
  split: async (context, request) => {
    await checkGroup(context, request)
    namedKey(request)
    return await inOneOrAll(context, request)
  },
  handle: async (context, { groups: { host } }, request) => {
    const { group } = await findGroup(context, request)
    const key = namedKey(request)
    const { dryRun, pausedTime } = request
    if (dryRun) {
      const refusal = host.pauseRefusal(group, key)
      if (refusal !== undefined) throw refusal
      return {}
    }
    if (pausedTime === undefined) return { changed: await host.setPaused(group, [key], true) }
    return { changed: await host.adoptPause(group, { ...key, sinceMs: Number(pausedTime) }) }
  },
  join: answers => ({ changed: answers.some(({ changed }) => changed) }),
}

const resumeInPartitions: PartitionMethod<Calls['resumeKey']> = {
  split: async (context, request) => {
    await checkGroup(context, request)
    namedKey(request)
    return await inOneOrAll(context, request)
  },
  handle: async (context, { groups: { host } }, request) => {
    const { group } = await findGroup(context, request)
    return { changed: await host.setPaused(group, [namedKey(request)], false) }
  },
  join: answers => ({ changed: answers.some(({ changed }) => changed) }),
}

async function checkGroup(context: BrokerContext, request: { topic: string; group: string }): Promise<void> {
  const refusal = orderRefusal((await findGroup(context, request)).group)
  if (refusal !== undefined) throw refusal
  assertKeyCalls(context)
}

function idOfKey(key: Uint8Array | undefined): KeyId {
  if (key === undefined) throw new MillraceError('INVALID_ARGUMENT', 'key: is missing')
  return keyIdOf(key)
}

function namedKey({ key, id }: { readonly key?: Uint8Array | undefined; readonly id: string }): KeyId {
  return key !== undefined || id === '' ? idOfKey(key) : parseKeyId(id)
}

/**
 * Undoes {@link formatKeyId}.
 * @throws MillraceError INVALID_ARGUMENT
 */
export function parseKeyId(id: string): KeyId {
  if (!ID.test(id)) throw new MillraceError('INVALID_ARGUMENT', 'id: is not from the list of paused keys')
  return { hash: Number.parseInt(id.slice(0, HASH_DIGITS), 16), digest: id.slice(HASH_DIGITS) }
}
