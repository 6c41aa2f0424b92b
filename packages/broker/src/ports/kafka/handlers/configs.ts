/** Describes and alters topic configs. Node settings come only from configuration files. */
import { type APIS, type DraftOf, KafkaError } from '@millrace/kafka'
import { TopicService } from '@millrace/proto'
import { topicSettings } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { errorAnswer, KafkaRefusal } from '../kafka-error.ts'
import type { SettingChanges } from '../settings/known-settings.ts'
import {
  afterOperation,
  changesAtLevel,
  changesOf,
  describedSettings,
  knownSetting,
  type NamedSetting,
  OPERATION,
  replacementOf,
} from '../settings/topic-settings.ts'
import { ManagedTopics } from './managed-topics.ts'
import { mapRequestItems, onceForEach } from './request-items.ts'

const TOPIC = 2
const NODE = 4
/** Topics of one request that are processed concurrently. */
const CONCURRENT_TOPICS = 16

export const describeConfigs: HandlerOf<typeof APIS.describeConfigs> = async (call, { resources }) => {
  const { access, node } = call
  const settingsOf = onceForEach(async name => {
    const { topic } = await node.context.call(TopicService.method.describeTopic, { name, mayLag: true }, { access })
    return topicSettings(topic!.config!)
  })
  const describe = async ({ resourceType, resourceName, configurationKeys }: (typeof resources)[number]) => {
    const subject = { resourceType, resourceName }
    try {
      if (resourceType === NODE) return { ...subject, errorCode: KafkaError.NONE, configs: [] }
      checkTopic(resourceType)
      const configs = describedSettings(await settingsOf(resourceName), configurationKeys)
      return { ...subject, errorCode: KafkaError.NONE, configs }
    } catch (error) {
      return { ...subject, ...errorAnswer(error) }
    }
  }
  return { results: await mapRequestItems(call, resources, CONCURRENT_TOPICS, describe) }
}

/** Replaces all settings of a topic. */
export const alterConfigs: HandlerOf<typeof APIS.alterConfigs> = (call, request) =>
  alterTopics(call, request, ({ name, config }, settings) => replacementOf(name, config, settings))

export const incrementalAlterConfigs: HandlerOf<typeof APIS.incrementalAlterConfigs> = (call, request) =>
  alterTopics(call, request, ({ name, config }, operations) => {
    const settings = operations.map(operation => afterOperation(name, config, operation))
    return changesOf(name, config, settings)
  })

type Entry = NamedSetting & { readonly configOperation?: number }

interface Resource<E> {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly E[]
}

async function alterTopics<E extends Entry>(
  call: KafkaCall,
  { resources, validateOnly }: { readonly resources: readonly Resource<E>[]; readonly validateOnly: boolean },
  changesFor: (topic: TopicInfo, entries: readonly E[]) => SettingChanges,
): Promise<DraftOf<typeof APIS.alterConfigs.answer>> {
  const names = resources.flatMap(({ resourceType, resourceName }) => (resourceType === TOPIC ? resourceName : []))
  const managed = new ManagedTopics(call, names)
  const alter = async ({ resourceType, resourceName: name, configs }: Resource<E>) => {
    const subject = { resourceType, resourceName: name }
    try {
      checkTopic(resourceType)
      const topic = await managed.get(name)
      checkEntries(name, configs)
      const { access, node } = call
      const config = changesAtLevel(name, changesFor(topic, configs), node.context.topics.level)
      if (!validateOnly && Object.keys(config).length > 0)
        await node.context.call(TopicService.method.alterTopic, { name, config }, { access })
      return { ...subject, errorCode: KafkaError.NONE }
    } catch (error) {
      return { ...subject, ...errorAnswer(error) }
    }
  }
  return { responses: await mapRequestItems(call, resources, CONCURRENT_TOPICS, alter) }
}

/**
 * Validates config entries, failing at the first bad one so that long lists stay cheap.
 * @throws KafkaRefusal INVALID_REQUEST, INVALID_CONFIG
 */
function checkEntries(topic: string, entries: readonly Entry[]): void {
  const seen = new Set<string>()
  for (const { name, value, configOperation } of entries) {
    if (seen.has(name)) throw new KafkaRefusal(KafkaError.INVALID_REQUEST, `topic ${topic}: ${name} is named twice`)
    if (value === null && configOperation !== OPERATION.remove)
      throw new KafkaRefusal(KafkaError.INVALID_REQUEST, `topic ${topic}: ${name} has no value`)
    knownSetting(topic, name)
    seen.add(name)
  }
}

/** @throws KafkaRefusal INVALID_REQUEST */
function checkTopic(resourceType: number): void {
  if (resourceType === TOPIC) return
  throw new KafkaRefusal(KafkaError.INVALID_REQUEST, 'only topics have settings that clients can change')
}
