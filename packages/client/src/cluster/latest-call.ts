/** Asks the cluster for the newest record of a key, until a node answers or the time is over. */
import type { LatestResponse } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { backoffMs } from '../base/backoff.ts'
import { cancelled, sleep, untilAborted } from '../base/cancellation.ts'
import { runningMs, within } from '../base/running-clock.ts'
import { isTransient, rpcError } from '../transport/rpc-error.ts'
import type { ClusterDirectory } from './cluster-directory.ts'
import type { LatestQuestion } from './latest-batches.ts'

export interface LatestLimit {
  /** What the caller knows the limit as. */
  readonly name: string
  readonly ms: number
  readonly signal?: AbortSignal | undefined
}

const BACKOFF = { backoffMinMs: 20, backoffMaxMs: 200 }

/**
 * @param startedAt when the limit began, by `runningMs`
 * @throws MillraceError UNSUPPORTED, UNKNOWN_TOPIC, CANCELLED, SHUTTING_DOWN; the last error when the time is over
 */
export async function askLatest(
  directory: ClusterDirectory,
  question: LatestQuestion,
  { name, ms, signal }: LatestLimit,
  startedAt: number = runningMs(),
): Promise<LatestResponse> {
  const until = startedAt + ms
  let error: MillraceError | undefined
  for (let failures = 1; ; failures++) {
    if (signal?.aborted) throw cancelled(signal)
    let isOver = false
    try {
      return await within(
        until - runningMs(),
        untilAborted(
          directory.lookUps.ask(question, () => isOver, signal),
          signal,
        ),
        () => error ?? directory.unanswered(name, ms),
      )
    } catch (reason) {
      isOver = true
      error = rpcError(reason, 'not-sent')
      // A node that knows the call names the topic that lacks an index, or the nodes to upgrade.
      const { code, details } = error
      if (code === 'UNSUPPORTED' && (details.topic ?? details.nodes) === undefined)
        throw noIndexError(question.topic, error)
      if (!isTransient(error) || directory.isClosed || runningMs() >= until) throw error
    }
    await sleep(backoffMs(failures, Math.random(), BACKOFF), signal)
  }
}

/** For a topic without `keys`, and for a node of an earlier version: from outside they look the same. */
export function noIndexError(topic: string, cause?: MillraceError): MillraceError {
  return new MillraceError(
    'UNSUPPORTED',
    `${topic} has no index by key: run \`millrace topics alter ${topic} --keys\`. During an upgrade all nodes have to be upgraded first`,
    { details: { topic }, ...(cause && { cause }) },
  )
}
