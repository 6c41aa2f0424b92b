/** Joins the consumer groups of several topics for one worker. The topics share the worker's handler slots. */
import type { Membership } from '../member/group-member.ts'
import { HandlerSlots } from '../member/handler-slots.ts'
import { WeightedSlots } from '../member/weighted-slots.ts'
import type { Join } from './join-topic.ts'

/**
 * @param joins in priority order. A fatal error in one topic stops all, so that no topic is silently skipped
 * @param closeTimeoutMs how long the other members then wait for their settlements to be confirmed
 * @param weights one per entry of `joins`; replaces the priority order
 */
export function joinTopics<T, K>(
  joins: readonly Join<T, K>[],
  closeTimeoutMs: number,
  weights?: readonly number[],
): Join<T, K> {
  return ({ joined, failed, ...limits }) => {
    const slots =
      weights === undefined ? new HandlerSlots(limits.concurrency) : new WeightedSlots(limits.concurrency, weights)
    const missing = new Set(joins)
    let hasFailed = false
    const leave = async (limitMs: number): Promise<void> => {
      await Promise.all(members.map(member => member.leave(limitMs)))
    }
    const members: readonly Membership[] = joins.map(join =>
      join({
        ...limits,
        slots,
        joined: () => {
          if (missing.delete(join) && missing.size === 0) joined?.()
        },
        failed: error => {
          if (hasFailed) return
          hasFailed = true
          void leave(closeTimeoutMs)
          failed(error)
        },
      }),
    )
    return {
      leave,
      async stop(times) {
        const stopped = await Promise.allSettled(members.map(member => member.stop(times)))
        for (const result of stopped) if (result.status === 'rejected') throw result.reason
      },
    }
  }
}
