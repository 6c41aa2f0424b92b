/**
 * Reads one partition from its leader, on this or another node. When the leadership moves, the read continues on the
 * new leader at the next offset. The caller gets an error only if no leader could be read for `RETRY_LIMIT_MS`.
 */
import { ERRORS, MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { TopicInfo } from '@millrace/topics'
import { retry } from '../../base/support/retry.ts'
import { atLeader } from '../calls/leader-call.ts'
import { isSettledHere, localPartition } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { otherNodes } from '../cluster/other-nodes.ts'
import { openPartitionRead } from './partition-read.ts'
import { cutAt, endAfter, type OpenRead, type ReadEvent, type ReadOptions } from './read-event.ts'
import { BudgetExhaustedError } from './remote-budget.ts'
import { openRemoteRead, type RemoteReadOptions } from './remote-read.ts'
import type { StartPosition } from './start-position.ts'

const RETRY_LIMIT_MS = 15_000
const RETRY_MIN_MS = 20
const RETRY_MAX_MS = 500

/** Reads from the leader, or from the replica of this node if the request accepts any and that replica is current enough. */
export async function openRead(
  context: BrokerContext,
  topic: TopicInfo,
  partition: number,
  options: ReadOptions,
): Promise<OpenRead> {
  const local = options.anyReplica ? await localPartition(context, topic, partition) : undefined
  if (local !== undefined && isSettledHere(context, local)) {
    try {
      return await openPartitionRead(context, local, options)
    } catch (error) {
      // A node that cannot reach the leader fails immediately, so that the client tries another node.
      const reachesLeader = otherNodes(context).includes(local.core.leaderNode)
      if (!options.linearizable || !reachesLeader || !isTransient(error)) throw error
    }
  }
  return openLeaderRead(context, topic, partition, { ...options, anyReplica: false })
}

/**
 * Opens the read. Its position is valid when the promise resolves.
 *
 * @throws MillraceError OFFSET_OUT_OF_RANGE, PARTITION_HALTED; NO_LEADER and other transient errors after 15 s
 */
export async function openLeaderRead(
  context: BrokerContext,
  topic: TopicInfo,
  partition: number,
  options: ReadOptions,
): Promise<OpenRead> {
  const open = (from: StartPosition): Promise<OpenRead> =>
    openWithRetries(context, topic, partition, { ...options, from, isAwaited: true })
  const first = await openWithRetries(context, topic, partition, { ...options, isAwaited: false })
  return { ...first, events: follow(options, first, open) }
}

async function* follow(
  { live, signal }: ReadOptions,
  first: OpenRead,
  open: (from: StartPosition) => Promise<OpenRead>,
): AsyncGenerator<ReadEvent> {
  let offset = first.startOffset
  let current = first
  let end = first.highWatermark
  for (;;) {
    try {
      for await (const event of current.events) {
        offset = event.nextOffset ?? offset
        end = endAfter(event, end)
        // Stop a non-live read at the high watermark it started with, even if it was reopened and now sees a later one.
        if (live || event.type === 'idle' || offset <= end) yield event
        else {
          const last = cutAt(event, end)
          if (last.type === 'records' || last.frames.length > 0) yield last
          return
        }
      }
      return
    } catch (error) {
      if (error instanceof BudgetExhaustedError && signal.aborted) return
      if (!(error instanceof BudgetExhaustedError || isTransient(error)) || signal.aborted) throw error
    }
    if (!live && offset >= end) return
    current = await open({ type: 'offset', offset })
  }
}

/** Opens a read on the leader, retrying transient errors for up to 15 s. */
function openWithRetries(
  context: BrokerContext,
  topic: TopicInfo,
  partition: number,
  options: RemoteReadOptions,
): Promise<OpenRead> {
  const { signal } = options
  const attempt = (): Promise<OpenRead> =>
    atLeader(context, {
      topic,
      partition,
      forwarded: false,
      isRead: true,
      skipsLeavingReplica: true,
      here: local => openPartitionRead(context, local, options),
      there: async node => {
        const clients = context.directory.clients(node)
        context.counters.forwards++
        return openRemoteRead(clients, topic, partition, options)
      },
    })
  // The time counts from the first failure, because an attempt on a frozen leader takes all of it.
  let deadline: number | undefined
  const mayRetry = (error: unknown): boolean => {
    deadline ??= performance.now() + RETRY_LIMIT_MS
    return isTransient(error) && !signal.aborted && performance.now() <= deadline
  }
  return retry(attempt, { firstMs: RETRY_MIN_MS, maxMs: RETRY_MAX_MS, signal, mayRetry })
}

/** Whether another attempt may succeed, with a new leader or connection. */
function isTransient(error: unknown): boolean {
  return error instanceof MillraceError && ERRORS[error.code].otherNodeMayHelp
}
