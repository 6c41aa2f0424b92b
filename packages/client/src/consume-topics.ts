/** Implements `topic.consume()` and `client.consume()`. The browser bundle has no workers and omits this module. */
import { checkNumber, checkOptions, MillraceError } from '@millrace/record'
import { Consumption } from './features/groups/consumer/consumption.ts'
import {
  CONSUME_OPTIONS,
  type ConsumedTopic,
  type ConsumeOptions,
  type ConsumerScope,
  type ConsumeTopicsOptions,
  joinTopic,
} from './features/groups/consumer/join-topic.ts'
import { joinTopics } from './features/groups/consumer/join-topics.ts'
import { Topic } from './topic.ts'

/**
 * Implements `topic.consume()`.
 * @throws INVALID_NAME, INVALID_ARGUMENT naming the option
 */
export function consumeTopic<T, K>(
  scope: ConsumerScope,
  topic: ConsumedTopic<T, K>,
  options: ConsumeOptions<T, K>,
): Consumption<T, K> {
  return new Consumption(scope, joinTopic(scope, topic, options), options)
}

/**
 * Implements `client.consume()`.
 * @throws INVALID_NAME, INVALID_ARGUMENT naming the invalid topic or option
 */
export function consumeTopics(
  scope: ConsumerScope,
  topics: readonly Topic<unknown, unknown>[],
  options: ConsumeTopicsOptions,
): Consumption<unknown, unknown> {
  if (!Array.isArray(topics) || topics.length === 0) {
    const example = "client.consume([urgent, normal], { group: 'mail' })"
    throw new MillraceError('INVALID_ARGUMENT', `topics: must be a list of topics, the preferred one first: ${example}`)
  }
  checkOptions('consume()', options, [...Object.keys(CONSUME_OPTIONS), 'weights'])
  const { weights, ...topicOptions } = { ...options }
  const names = new Set<string>()
  const joins = topics.map((topic: unknown, at) => {
    const consumed = Topic.consumed(topic)
    if (consumed === undefined)
      throw new MillraceError('INVALID_ARGUMENT', `topics[${at}]: is not a topic; use client.topic(name, options)`)
    const { name } = consumed.topic
    if (consumed.scope.reader !== scope.reader)
      throw new MillraceError('INVALID_ARGUMENT', `topics[${at}]: ${name} belongs to another client`)
    if (names.has(name)) throw new MillraceError('INVALID_ARGUMENT', `topics[${at}]: ${name} is in the list twice`)
    names.add(name)
    return joinTopic(scope, consumed.topic, topicOptions)
  })
  if (topics.length > 1) refuseLimits(topicOptions, [...names])
  return new Consumption(
    scope,
    joinTopics(joins, scope.closeTimeoutMs, checkWeights(weights, topics.length)),
    topicOptions,
  )
}

/**
 * Each topic has a group of its own, which would get the whole limit.
 * @throws INVALID_ARGUMENT
 */
function refuseLimits(options: ConsumeTopicsOptions, topics: readonly string[]): void {
  const limits = (['ratePerSecond', 'keyRatePerSecond', 'keyConcurrency'] as const).filter(
    name => (options[name] ?? 0) > 0,
  )
  if (limits.length === 0) return
  const why = `each of ${topics.join(', ')} would have it separately, and the worker would get ${topics.length} times as much`
  const remedy = 'Divide it among the topics with groups.ensure(), and leave it out here'
  throw new MillraceError('INVALID_ARGUMENT', `${limits.join(', ')}: ${why}. ${remedy}`)
}

/**
 * Validates the topic weights and returns a copy.
 * @throws INVALID_ARGUMENT
 */
function checkWeights(weights: unknown, topics: number): readonly number[] | undefined {
  if (weights === undefined) return undefined
  if (!Array.isArray(weights) || weights.length !== topics)
    throw new MillraceError(
      'INVALID_ARGUMENT',
      `weights: must be a list with a number for each topic, ${topics} in all`,
    )
  return Array.from(weights, (weight, at) => checkNumber('weight', weight, `weights[${at}]`))
}
