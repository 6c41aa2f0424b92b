/**
 * Records in the catalogue which consumer groups Kafka clients use. At a topic's limit, unused groups are evicted for
 * new ones.
 */
import { KafkaError } from '@millrace/kafka'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import { findTopic, knownTopic } from '../../../core/catalogue/topic-lookup.ts'
import { firstHistory, GROUP_DEFAULTS } from '../../../features/groups/group-message.ts'
import type { KafkaNode } from '../kafka-call.ts'
import { KafkaRefusal } from '../kafka-error.ts'

/**
 * Records a consumer group's use on an offset commit, creating it in the topic if needed. This node must be the
 * coordinator.
 *
 * @throws KafkaRefusal POLICY_VIOLATION at the topic's limit; MillraceError UNKNOWN_TOPIC, NOT_LEADER
 */
export async function useGroup({ context, logWaiting }: KafkaNode, topic: string, name: string): Promise<void> {
  const { id: topicId } = await findTopic(context, topic)
  const { consumers } = context.topics
  const known = consumers.find(topicId, name)
  if (known !== undefined) return await consumers.kafka.recordUse(known)
  try {
    const settings = { ...GROUP_DEFAULTS, ...firstHistory(context, {}) }
    await consumers.create(consumers.kafka.expiring({ topicId, name, order: 'key', start: [], ...settings }))
  } catch (error) {
    const { code, message } = toMillraceError(error)
    // Log the reason, because an OffsetCommit response has no error message field.
    if (code === 'THROTTLED') logWaiting(`group ${name} cannot be created in ${topic}: ${message}`)
    if (code !== 'INVALID_ARGUMENT') throw error
    logWaiting(`${message}; delete groups of ${topic} that are no longer needed`)
    throw new KafkaRefusal(KafkaError.POLICY_VIOLATION, message)
  }
}

/** Marks consumer groups with members as used, since a member of an idle topic may never commit. */
export function recordMembers({ context: { topics, log }, coordinator }: KafkaNode): void {
  for (const { name, topics: subscribed } of coordinator.list()) {
    for (const topic of subscribed) {
      const group = topics.consumers.find(knownTopic(topics, topic)?.id ?? 0, name)
      if (group === undefined) continue
      // Failing to record the consumer group's use is harmless: the next periodic call retries, here or on the next
      // coordinator.
      topics.consumers.kafka.recordUse(group).catch((error: unknown) => {
        log.debug(`the use of group ${name} was not recorded: ${toMillraceError(error).message}`)
      })
    }
  }
}
