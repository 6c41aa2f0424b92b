/**
 * Binds the topic names in `partOf` to topics, on the leader of the jobs' partition. So the jobs of a deleted topic's flows never
 * count for a new topic with its name.
 */
import type { FlowTopic } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { wasDeleted } from './flow-home.ts'
import type { ResultsTerm } from './results-term.ts'

function deletedTopicsOf({ tables, options }: ResultsTerm): FlowTopic[] {
  const { state } = options.machine
  return [...tables.flowTopics.all.values()].filter(({ topic, topicId }) =>
    // Once the catalogue is current, an unknown topic id counts as deleted too: after a restore, a partition may refer
    // to a topic that the catalogue never had.
    options.catalogue.isKnown ? state.topic(topic)?.info.id !== Number(topicId) : wasDeleted(state, topicId),
  )
}

/**
 * Proposes to forget the flows of deleted topics. A failure is retried when a job is next appended, or at the periodic
 * report of job counts.
 */
export function forgetDeletedTopics(term: ResultsTerm): void {
  for (const value of deletedTopicsOf(term))
    term
      .propose({ case: 'forgetTopic', value })
      .catch((error: unknown) => term.warn('jobs of deleted flows cannot be forgotten', error))
}

/**
 * Refuses new jobs while the partition may still track flows of a deleted topic. Jobs for a new topic of the same name
 * would be forgotten together with those flows.
 */
export function staleTopicsRefusal(term: ResultsTerm): MillraceError | undefined {
  if (term.tables.flowTopics.all.size === 0) return undefined
  if (term.options.catalogue.isKnown && deletedTopicsOf(term).length === 0) return undefined
  forgetDeletedTopics(term)
  return term.catalogueRefusal
}

/** @throws MillraceError NO_LEADER unless the local catalogue has the topic, or a proposal error */
export async function bindTopic(term: ResultsTerm, topic: string, topicId: bigint): Promise<void> {
  const isBound = (): boolean => term.tables.flowTopics.get(topic)?.topicId === topicId
  if (isBound()) return
  if (term.options.catalogue.isKnown && term.options.machine.state.topic(topic)?.info.id === Number(topicId)) {
    forgetDeletedTopics(term)
    await term.propose({ case: 'bindTopic', value: { topic, topicId } })
  }
  term.assertCurrent()
  if (!isBound())
    throw new MillraceError('NO_LEADER', `the leader of ${term.name} does not know topic ${topic} with id ${topicId}`)
}
