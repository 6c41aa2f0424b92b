/**
 * The order in which a backup copies topics. A topic comes before those that get results of its jobs, or whose flows wait for
 * them. What happens between two copies is then repeated after a restore, and not lost.
 */
import type { CatalogueContents } from '@millrace/topics/offline'

/** For the id of a topic: the ids of those that are known to depend on it. */
export type Receivers = ReadonlyMap<number, readonly number[]>

/**
 * Where nothing is known, and in circles, topics with consumer groups come first, since only they have jobs.
 *
 * @returns the ids of all topics
 */
export function copyOrder(
  { topics, consumerGroups }: Pick<CatalogueContents, 'topics' | 'consumerGroups'>,
  receivers: Receivers,
): readonly number[] {
  const consumed = new Set(consumerGroups.map(({ topicId }) => topicId))
  const ids = topics.map(({ info }) => info.id).sort((a, b) => Number(consumed.has(b)) - Number(consumed.has(a)))
  const senders = Map.groupBy(
    ids.flatMap(from => (receivers.get(from) ?? []).map(to => ({ from, to }))),
    ({ to }) => to,
  )
  const seen = new Set<number>()
  const order: number[] = []
  const place = (id: number): void => {
    if (seen.has(id)) return
    seen.add(id)
    for (const { from } of senders.get(id) ?? []) place(from)
    order.push(id)
  }
  for (const id of ids) place(id)
  return order
}
