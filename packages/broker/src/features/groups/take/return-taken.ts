/**
 * Returns leased records that never reached their caller. They become available immediately, and this counts neither as
 * an attempt nor as a lost member.
 */
import { GroupService, SettledAs, type TakenRecord } from '@millrace/proto'
import type { ErrorCode } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import { retry } from '../../../base/support/retry.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'

interface GroupNames {
  readonly topic: string
  readonly group: string
}

const AGAIN_MS = 100
/** How long to retry returning records. Shorter than most leases, whose expiry frees the records anyway. */
const TRY_MS = 30_000

/** Returns records to their consumer group as unstarted. Never rejects. */
export async function returnRecords(
  context: BrokerContext,
  { topic, group }: GroupNames,
  records: readonly Pick<TakenRecord, 'receipt'>[],
): Promise<void> {
  if (records.length === 0) return
  const settlements = records.map(({ receipt }) => ({ receipt, outcome: SettledAs.RETURNED, unstarted: true }))
  await untilDone(context, () =>
    context.call(GroupService.method.settleRecords, { topic, group, settlements }, { signal: NEVER }),
  )
}

/**
 * Takes back all records leased to a member, when a lost TakeRecords response leaves it unknown which ones it got.
 * Never rejects.
 */
export async function returnAllOf(context: BrokerContext, { topic, group }: GroupNames, member: number): Promise<void> {
  await untilDone(context, () =>
    context.call(GroupService.method.takeBack, { topic, group, member: BigInt(member) }, { signal: NEVER }),
  )
}

const GONE: ReadonlySet<ErrorCode> = new Set(['UNKNOWN_TOPIC', 'TOPIC_REPLACED', 'UNKNOWN_GROUP', 'GROUP_DELETED'])

/**
 * An abort signal that never fires: undelivered records must be returned to their consumer group even during shutdown.
 */
const NEVER = new AbortController().signal

async function untilDone(context: BrokerContext, attempt: () => Promise<unknown>): Promise<void> {
  const deadline = performance.now() + TRY_MS
  const mayRetry = (reason: unknown): boolean => {
    const { retryable, outcome } = toMillraceError(reason)
    return (retryable || outcome === 'unknown') && !context.stopping.aborted && performance.now() < deadline
  }
  try {
    await retry(attempt, { firstMs: AGAIN_MS, maxMs: AGAIN_MS, signal: context.stopping, mayRetry })
  } catch (reason) {
    const { code, message } = toMillraceError(reason)
    // The topic or consumer group was deleted, so there is nothing to return.
    if (GONE.has(code)) return
    context.log.warn(
      { code, reason: message },
      'a take has ended without an answer: any records that it got are free only after their lease',
    )
  }
}
