/**
 * The order in which a backup copies topics. A topic precedes those that receive results of its jobs or whose flows
 * wait for them. Work done between two copies is then repeated after a restore, instead of being lost.
 */
import type { CatalogueContents } from '@millrace/topics/offline'

/** Maps a topic id to the ids of the topics known to depend on it. */
export type Receivers = ReadonlyMap<number, readonly number[]>

/**
 * Orders topics for a backup, each before the topics that receive its results or whose flows wait for its jobs. Where
 * that is unknown or cyclic, topics with consumer groups come first, since only they have jobs.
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
