/** Checks a consumer group's topic for dead letters, and says why letters wait. */
import type { GroupSettings } from '@millrace/proto'
import { MillraceError, validateTopicName } from '@millrace/record'
import type { Partition, TopicInfo } from '@millrace/topics'
import { targetProblem } from '@millrace/topics/consumers'
import { catchUp } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

/** @throws MillraceError INVALID_NAME, INVALID_ARGUMENT */
export async function checkLetterTarget(
  context: BrokerContext,
  source: TopicInfo,
  settings: GroupSettings | undefined,
): Promise<void> {
  const name = settings?.deadLetters?.topic ?? ''
  if (name === '') return
  validateTopicName(name)
  await catchUp(context)
  const target = context.topics.list().find(topic => topic.name === name)
  const problem = targetProblem(source, name, target)
  if (problem !== undefined) throw new MillraceError('INVALID_ARGUMENT', `deadLetters.topic: ${problem}`)
}

/** Why dead letters of the group wait in a partition, before its outbox or in it. Empty if nothing hinders them. */
export function lettersReason({ groups: { letters }, results }: Partition, group: number): string {
  const topics = letters.targetsInTransit(group)
  const outbox = topics.length === 0 ? [] : results.describeOutbox()
  const failing = outbox.find(({ topic, error }) => error !== '' && topics.includes(topic))
  const inOutbox = failing && `${failing.topic}/${failing.partition} takes no records: ${failing.error}`
  return [letters.obstacleOf(group) ?? [], inOutbox ?? []].flat().join('; ')
}
