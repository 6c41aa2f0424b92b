/** `topic.consume()`, and `client.consume()` for several topics. Browsers have no workers, and leave this out. */
import { MillraceError } from '@millrace/record'
import { Consumption } from './consumer/consumption.ts'
import { type ConsumedTopic, type ConsumeOptions, type ConsumerScope, joinTopic } from './consumer/join-topic.ts'
import { joinTopics } from './consumer/join-topics.ts'
import { Topic } from './topic.ts'

/** @throws INVALID_NAME, INVALID_ARGUMENT naming the option */
export function consumeTopic<T, K>(
  scope: ConsumerScope,
  topic: ConsumedTopic<T, K>,
  options: ConsumeOptions<T, K>,
): Consumption<T, K> {
  return new Consumption(scope, joinTopic(scope, topic, options), options)
}

/** @throws INVALID_NAME, INVALID_ARGUMENT naming what is wrong in the list, or the option */
export function consumeTopics(
  scope: ConsumerScope,
  topics: readonly Topic<unknown, unknown>[],
  options: ConsumeOptions,
): Consumption<unknown, unknown> {
  if (!Array.isArray(topics) || topics.length === 0) {
    const example = "client.consume([urgent, normal], { group: 'mail' })"
    throw new MillraceError('INVALID_ARGUMENT', `topics: must be a list of topics, the preferred one first: ${example}`)
  }
  const names = new Set<string>()
  const joins = topics.map((topic: unknown, at) => {
    const consumed = Topic.consumed(topic)
    if (consumed === undefined)
      throw new MillraceError('INVALID_ARGUMENT', `topics[${at}]: is no topic; client.topic(name, options) makes one`)
    const { name } = consumed.topic
    if (consumed.scope.reader !== scope.reader)
      throw new MillraceError('INVALID_ARGUMENT', `topics[${at}]: ${name} belongs to another client`)
    if (names.has(name)) throw new MillraceError('INVALID_ARGUMENT', `topics[${at}]: ${name} is in the list twice`)
    names.add(name)
    return joinTopic(scope, consumed.topic, options)
  })
  return new Consumption(scope, joinTopics(joins, scope.closeTimeoutMs), options)
}
