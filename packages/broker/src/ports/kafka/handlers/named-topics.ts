/**
 * Looks up the topics and partitions of one Kafka request, catching up with the catalogue at most once. The permission
 * is checked first, so a denial does not reveal whether a topic exists.
 */
import { KafkaError } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { MillraceError, validateTopicName } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { Partition, TopicInfo } from '@millrace/topics'
import { ANY } from '../../../access/permissions.ts'
import { servedPartition } from '../../../core/catalogue/led-partition.ts'
import { catchUp, checkPartition } from '../../../core/catalogue/topic-lookup.ts'
import type { KafkaCall } from '../kafka-call.ts'
import { KafkaRefusal } from '../kafka-error.ts'
import { topicIdIn } from './topic-ids.ts'

/** How long a request waits for replicas that are not open yet. */
const OPEN_WAIT_MS = 2_000

type Need = typeof Permission.KNOW_TOPIC | typeof Permission.READ | typeof Permission.APPEND

export class NamedTopics {
  readonly #call: KafkaCall
  readonly #need: Need
  #caughtUp: Promise<void> | undefined
  #waitsUntilMs: number | undefined
  #namesById: ReadonlyMap<number, string> | undefined
  /** Caches the last topic lookup, since a request lists a topic's partitions together. */
  #last: { readonly name: string; readonly topic: Promise<TopicInfo> } | undefined

  constructor(call: KafkaCall, need: Need) {
    this.#call = call
    this.#need = need
  }

  /** Resolves a topic id to its name; undefined if the topic does not exist or the caller may not see it. */
  nameWithId(uuid: string): string | undefined {
    const { node, access } = this.#call
    this.#namesById ??= new Map(node.context.topics.list().map(({ id, name }) => [id, name]))
    const name = this.#namesById.get(topicIdIn(node.context, uuid))
    return name !== undefined && access.may(Permission.KNOW_TOPIC, name) ? name : undefined
  }

  /**
   * Requires the topic permission. For reads, CONSUME with any consumer group suffices, because a Fetch names no group.
   */
  require(name: string): void {
    const { access } = this.#call
    if (this.#need !== Permission.READ) access.require(this.#need, name)
    else if (!access.may(Permission.READ, name)) access.require(Permission.CONSUME, name, ANY)
  }

  /** @throws MillraceError INVALID_NAME, UNKNOWN_TOPIC, NO_LEADER, and permission errors */
  topic(name: string): Promise<TopicInfo> {
    if (this.#last?.name !== name) this.#last = { name, topic: this.#findTopic(name) }
    return this.#last.topic
  }

  async #findTopic(name: string): Promise<TopicInfo> {
    const { topics } = this.#call.node.context
    this.require(name)
    validateTopicName(name)
    try {
      return topics.describe(name)
    } catch (error) {
      const isMissing = error instanceof MillraceError && error.code === 'UNKNOWN_TOPIC'
      if (!isMissing) throw error
      await this.#catchUp()
      return topics.describe(name)
    }
  }

  /**
   * Returns a partition that this node serves.
   * @throws the errors of {@link topic} and {@link servedPartition}
   */
  async partition(name: string, index: number): Promise<Partition> {
    const { context } = this.#call.node
    const topic = await this.topic(name)
    if (index >= topic.partitions.length) await this.#catchUp()
    checkPartition(context.topics.describe(name), index)
    if (context.topics.partition(name, index) === undefined) {
      this.#waitsUntilMs ??= performance.now() + OPEN_WAIT_MS
      if (performance.now() >= this.#waitsUntilMs)
        throw new KafkaRefusal(KafkaError.NOT_LEADER_OR_FOLLOWER, `${name}/${index} is not open on this node`)
    }
    return await servedPartition(context, name, index)
  }

  #catchUp(): Promise<void> {
    this.#caughtUp ??= catchUp(this.#call.node.context)
    return this.#caughtUp
  }
}
