/** `broker.idle()`: waits until a consumer group of a single node has nothing to do. For tests. */
import { checkNumber, checkOptions, ERRORS, MillraceError, validateGroupName } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import { type OpenWork, openWorks, type TopicInfo, type WorkSource } from '@millrace/topics'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { within } from '../base/support/timing.ts'
import { findTopic } from '../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../core/cluster/broker-context.ts'
import type { IdleOptions } from './idle-options.ts'

/**
 * Default stall timeout. Below the 5 s test timeout of Vitest and Jest, so that the test fails with a useful message.
 */
const STALLED_MS = 4_000
const POLL_MS = 5
/** Timeout of one check whether the consumer group is idle, independent of the overall deadline. */
const POLL_TIMEOUT_MS = 1_000
/** Maximum offsets listed per partition in the error message. */
const OFFSETS_SHOWN = 3

interface Poll {
  /** Descriptions of the outstanding work; empty if the consumer group is idle. */
  readonly open: readonly string[]
  /** Counter that grows as the consumer group finishes records. */
  readonly over: number
  /** Sum of the partitions' high watermarks. */
  readonly appended: number
}

/**
 * @throws MillraceError CANCELLED on timeout, listing the outstanding work; UNKNOWN_TOPIC, INVALID_NAME,
 * INVALID_ARGUMENT, SHUTTING_DOWN
 */
export async function untilIdle(
  context: BrokerContext,
  topic: string,
  group: string,
  options: IdleOptions = {},
): Promise<void> {
  checkOptions('idle()', options, ['timeoutMs'])
  if (typeof topic !== 'string' || typeof group !== 'string')
    throw new MillraceError(
      'INVALID_ARGUMENT',
      "idle() takes the names of a topic and of a group: idle('rows', 'import')",
    )
  validateGroupName(group)
  const { timeoutMs } = options
  const limitMs = timeoutMs === undefined ? STALLED_MS : checkNumber('timeoutMs', timeoutMs)
  let deadline = performance.now() + limitMs
  let over = 0
  for (;;) {
    const poll = await pollTwice(context, topic, group)
    if (poll.open.length === 0) return
    if (timeoutMs === undefined && poll.over > over) deadline = performance.now() + limitMs
    over = Math.max(over, poll.over)
    if (performance.now() >= deadline) {
      const when = timeoutMs === undefined ? `has done no record for ${limitMs} ms` : `is not idle after ${limitMs} ms`
      const message = `group ${group} of ${topic} ${when}: ${poll.open.join('; ')}. If it needs longer, raise timeoutMs`
      throw new MillraceError('CANCELLED', message)
    }
    await sleep(POLL_MS, context.stopping)
  }
}

/**
 * A consumer group is idle if it has no work both before and after all in-flight records arrive, and made no progress
 * in between.
 */
async function pollTwice(context: BrokerContext, topic: string, group: string): Promise<Poll> {
  const before = await pollOnce(context, topic, group)
  if (before.open.length > 0) return before
  if (context.topics.consumers.hasDueLetters) return { ...before, open: ['dead letters have not been sent'] }
  if (!(await haveArrived(context)))
    return { ...before, open: ['results or last records of flows have not reached their topics'] }
  const after = await pollOnce(context, topic, group)
  const hasChanged = after.over !== before.over || after.appended !== before.appended
  return after.open.length === 0 && hasChanged ? { ...after, open: ['records keep coming'] } : after
}

/**
 * Whether all due scheduled records, results and last records of flows, in any topic, arrive within the poll timeout.
 */
async function haveArrived({ topics }: BrokerContext): Promise<boolean> {
  const over = new AbortController()
  try {
    return await settlesInTime(Promise.all([topics.schedules.allReleased(), topics.results.allSettled(over.signal)]))
  } finally {
    over.abort()
  }
}

async function pollOnce(context: BrokerContext, topicName: string, groupName: string): Promise<Poll> {
  const stuck = (why: string): Poll => ({ open: [why], over: 0, appended: 0 })
  if (context.stopping.aborted)
    throw new MillraceError('SHUTTING_DOWN', `the broker was closed before group ${groupName} of ${topicName} was idle`)
  const topic = await findTopic(context, topicName)
  const group = context.topics.consumers.find(topic.id, groupName)
  // A missing consumer group is not an error: its first worker may be about to create it.
  if (group === undefined) return stuck('the group does not exist, since no worker has joined it')
  const counters = countersOf(context, topic, group)
  try {
    if (!(await settlesInTime(counters))) return stuck('the broker cannot commit what the group has done')
  } catch (error) {
    const mayPass = error instanceof MillraceError && (ERRORS[error.code].retryable || error.code === 'GROUP_DELETED')
    if (mayPass) return stuck(error.message)
    throw error
  }
  // Count the outstanding work of all partitions synchronously, or a handler could append to one that was already
  // counted.
  const works = openWorks((await counters).map(source => source()))
  return { open: openIn(works, group), over: sum(works, 'over'), appended: sum(works, 'highWatermark') }
}

function countersOf(
  { topics }: BrokerContext,
  { name, partitions }: TopicInfo,
  group: ConsumerGroupInfo,
): Promise<readonly (() => WorkSource)[]> {
  return Promise.all(
    partitions.map(async ({ partition: number }) => {
      const partition = topics.partition(name, number)
      if (partition === undefined) throw new MillraceError('NO_LEADER', `${name}/${number} has no leader yet`)
      return await partition.groups.host.workCounter(group)
    }),
  )
}

/** Whether the promise settles within the poll timeout. Rethrows a rejection within that time. */
async function settlesInTime(promise: Promise<unknown>): Promise<boolean> {
  const hasEnded = await within(POLL_TIMEOUT_MS, Promise.allSettled([promise]))
  if (hasEnded) await promise
  return hasEnded
}

function openIn(works: readonly OpenWork[], group: ConsumerGroupInfo): readonly string[] {
  const open = works.flatMap(({ handedOut }, partition) => {
    if (handedOut.length === 0) return []
    const more = handedOut.length > OFFSETS_SHOWN ? ` and ${handedOut.length - OFFSETS_SHOWN} more` : ''
    const offsets = `${handedOut.length === 1 ? 'offset' : 'offsets'} ${handedOut.slice(0, OFFSETS_SHOWN).join(', ')}`
    return [`workers have not settled ${offsets}${more} of partition ${partition}`]
  })
  const due = sum(works, 'due')
  if (due === 0) return open
  return [...open, `${due} ${due === 1 ? 'record is' : 'records are'} due${obstacle(works, group)}`]
}

function obstacle(
  works: readonly OpenWork[],
  { isPaused, ratePerSecond = 0, keyRatePerSecond = 0 }: ConsumerGroupInfo,
): string {
  if (isPaused) return ', and the group is paused'
  if (!works.some(({ hasMembers }) => hasMembers)) return ', and no worker is connected'
  if (keyRatePerSecond > 0) return `, at a rate of ${keyRatePerSecond} a second for each key`
  return ratePerSecond > 0 ? `, at a rate of ${ratePerSecond} a second` : ''
}

function sum(works: readonly OpenWork[], name: 'due' | 'over' | 'highWatermark'): number {
  return works.reduce((all, work) => all + work[name], 0)
}
