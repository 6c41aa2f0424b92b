/** Looks up the topics that one admin request creates or alters, catching up with the catalogue only once. */
import { KafkaError } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { MillraceError, validateTopicName } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { catchUp, knownTopic } from '../../../core/catalogue/topic-lookup.ts'
import type { KafkaCall } from '../kafka-call.ts'
import { KafkaRefusal } from '../kafka-error.ts'

export class ManagedTopics {
  readonly #call: KafkaCall
  readonly #repeated = new Set<string>()
  #caughtUp: Promise<void> | undefined

  /** @param names all topic names in the request, to detect duplicates */
  constructor(call: KafkaCall, names: readonly string[]) {
    this.#call = call
    const seen = new Set<string>()
    for (const name of names) (seen.has(name) ? this.#repeated : seen).add(name)
  }

  /**
   * @returns undefined if there is no such topic
   * @throws MillraceError PERMISSION_DENIED, INVALID_NAME, NO_LEADER; KafkaRefusal if the request names it twice
   */
  async find(name: string): Promise<TopicInfo | undefined> {
    const { access, node } = this.#call
    access.require(Permission.MANAGE, name)
    if (this.#repeated.has(name))
      throw new KafkaRefusal(KafkaError.INVALID_REQUEST, `the request names topic ${name} twice`)
    validateTopicName(name)
    this.#caughtUp ??= catchUp(node.context)
    await this.#caughtUp
    access.require(Permission.MANAGE, name)
    return knownTopic(node.context.topics, name)
  }

  /** @throws MillraceError UNKNOWN_TOPIC, and the errors of {@link find} */
  async get(name: string): Promise<TopicInfo> {
    const topic = await this.find(name)
    if (topic === undefined)
      throw new MillraceError('UNKNOWN_TOPIC', `there is no topic ${name}; check the name, or create the topic`)
    return topic
  }
}
