/** Takes part in the groups of several topics for one worker, whose handlers they share. */
import type { Membership } from '../member/group-member.ts'
import { HandlerPlaces } from '../member/handler-places.ts'
import { WeightedPlaces } from '../member/weighted-places.ts'
import type { Join } from './join-topic.ts'

/**
 * @param joins in order of preference. If one of them cannot go on, none does: its records would be missed.
 * @param closeTimeoutMs how long the others then wait for the answers to what they have settled
 * @param weights one for each of `joins`, instead of the order of preference
 */
export function joinTopics<T, K>(
  joins: readonly Join<T, K>[],
  closeTimeoutMs: number,
  weights?: readonly number[],
): Join<T, K> {
  return ({ joined, failed, ...limits }) => {
    const places =
      weights === undefined ? new HandlerPlaces(limits.concurrency) : new WeightedPlaces(limits.concurrency, weights)
    const missing = new Set(joins)
    let hasFailed = false
    const leave = async (limitMs: number): Promise<void> => {
      await Promise.all(members.map(member => member.leave(limitMs)))
    }
    const members: readonly Membership[] = joins.map(join =>
      join({
        ...limits,
        places,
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
      async close() {
        await Promise.all(members.map(member => member.close()))
      },
      async stop(times) {
        const stopped = await Promise.allSettled(members.map(member => member.stop(times)))
        for (const result of stopped) if (result.status === 'rejected') throw result.reason
      },
    }
  }
}
