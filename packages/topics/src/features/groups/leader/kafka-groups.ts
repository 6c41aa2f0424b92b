/**
 * The consumer groups that Kafka clients create. Those clients never delete a group, so one expires when it has not been
 * used for a while, and a topic at its limit of groups evicts it. The catalogue stores the time of the last use.
 */
import { ConsumerGroupChangeSchema, CreateConsumerGroupCommandSchema } from '@millrace/proto'
import { KAFKA_FORMS } from '../../../base/kafka-forms.ts'
import { TOPIC_LIMITS } from '../../../base/topic-limits.ts'
import type { CatalogueMachine } from '../../../catalogue/catalogue-machine.ts'
import type { CatalogueProposals } from '../../../catalogue/catalogue-proposals.ts'
import type { ConsumerGroupInfo, NewConsumerGroup } from '../../../catalogue/consumer-group-info.ts'
import type { KafkaMembers } from './kafka-members.ts'

interface KafkaGroupsOptions {
  /** Wall-clock time, as in entry timestamps. */
  readonly timeMs: () => number
  readonly machine: Pick<CatalogueMachine, 'state'>
  readonly proposals: CatalogueProposals
}

export class KafkaGroups {
  /** Looks up a consumer group's Kafka members. Undefined if this node has no Kafka listener. */
  members: KafkaMembers | undefined
  readonly #options: KafkaGroupsOptions

  constructor(options: KafkaGroupsOptions) {
    this.#options = options
  }

  /** Marks a group that is about to be created, so that it can expire unless a non-Kafka client uses it. */
  expiring(group: NewConsumerGroup): NewConsumerGroup {
    const { proposals, timeMs } = this.#options
    const mayExpire = proposals.level.allows(CreateConsumerGroupCommandSchema.field.kafkaUseTime)
    return mayExpire ? { ...group, kafkaUseMs: timeMs() } : group
  }

  /**
   * Keeps a group from expiring. Most calls propose nothing.
   * @throws MillraceError NOT_LEADER, NO_LEADER, LEADERSHIP_LOST
   */
  async recordUse({ id, topicId }: ConsumerGroupInfo): Promise<void> {
    const { proposals, machine, timeMs } = this.#options
    const dueGroup = (): ConsumerGroupInfo | undefined => {
      const group = machine.state.consumers.get(id)
      if (group?.kafkaUseMs === undefined) return undefined
      return Math.abs(timeMs() - group.kafkaUseMs) < TOPIC_LIMITS.kafkaUsePrecisionMs ? undefined : group
    }
    if (dueGroup() === undefined) return
    const mayReplace = (created: NewConsumerGroup): boolean =>
      created.topicId === topicId && machine.state.consumers.named(topicId, created.name) === undefined
    // Wait for in-flight commands that may delete the group, or this command would recreate it.
    await proposals.after(
      earlier =>
        (earlier.type === 'deleteConsumerGroup' && earlier.id === id) ||
        (earlier.type === 'createConsumerGroup' && mayReplace(earlier.group)),
      async () => {
        const group = dueGroup()
        if (group === undefined) return
        await proposals.propose({ type: 'createConsumerGroup', group: { ...group, kafkaUseMs: timeMs() } })
      },
    )
  }

  /** Records the use of each of the topic's groups that has Kafka members. Throws like {@link recordUse}. */
  protectUsed(topicId: number): Promise<unknown> {
    const { state } = this.#options.machine
    const { name: topic } = state.topicById(topicId)!.info
    const used = state.consumers.ofTopic(topicId).filter(({ name }) => (this.members?.(topic, name).length ?? 0) > 0)
    return Promise.all(used.map(group => this.recordUse(group)))
  }

  /** @throws MillraceError UNSUPPORTED while a node could not read what Kafka's clients append and commit */
  assertSupported(): void {
    this.#options.proposals.level.assert(KAFKA_FORMS)
  }

  /** @throws MillraceError UNSUPPORTED while some node would mistake an offset deletion for a commit */
  assertDeletablePositions(): void {
    this.#options.proposals.level.assert(ConsumerGroupChangeSchema.field.isUnused)
  }
}
