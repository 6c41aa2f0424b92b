/**
 * Binds the topic names in `partOf` to topics, on the leader of the jobs' partition. So the jobs of a deleted topic's flows never
 * count for a new topic with its name.
 */
import { MillraceError } from '@millrace/record'
import { wasDeleted } from './flow-home.ts'
import type { ResultsTerm } from './results-term.ts'

/**
 * Proposes the entries before its first wait, so they precede the jobs that are appended afterwards.
 *
 * @throws MillraceError as a proposal does
 */
export async function forgetDeletedTopics(term: ResultsTerm): Promise<void> {
  const { state } = term.options.machine
  const stale = [...term.tables.flowTopics.all.values()].filter(({ topic, topicId }) =>
    // After a restore, a partition may know a topic that the catalogue has never had.
    term.replica.knowsCatalogue ? state.topic(topic)?.info.id !== Number(topicId) : wasDeleted(state, topicId),
  )
  await Promise.all(stale.map(value => term.propose({ case: 'forgetTopic', value })))
}

/** @throws MillraceError NO_LEADER unless this node's catalogue has the topic; and as a proposal does */
export async function bindTopic(term: ResultsTerm, topic: string, topicId: bigint): Promise<void> {
  const isBound = (): boolean => term.tables.flowTopics.get(topic)?.topicId === topicId
  if (isBound()) return
  if (term.replica.knowsCatalogue && term.options.machine.state.topic(topic)?.info.id === Number(topicId))
    await Promise.all([forgetDeletedTopics(term), term.propose({ case: 'bindTopic', value: { topic, topicId } })])
  term.assertCurrent()
  if (!isBound())
    throw new MillraceError('NO_LEADER', `the leader of ${term.name} does not know topic ${topic} with id ${topicId}`)
}
