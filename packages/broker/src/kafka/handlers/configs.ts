/** Shows and changes settings of topics. Those of nodes are in their configuration files. */
import { type APIS, KafkaError } from '@millrace/kafka'
import { Permission, TopicService } from '@millrace/proto'
import { topicSettings } from '@millrace/record'
import type { HandlerOf } from '../kafka-call.ts'
import { errorAnswer, KafkaRefusal } from '../kafka-error.ts'
import { mapInPieces, onceForEach } from './in-pieces.ts'
import { changesOf, describedSettings } from './topic-settings.ts'

const TOPIC = 2
const NODE = 4
const OPERATION = { set: 0, remove: 1 } as const
/** Topics of one request that are worked on at a time. */
const AT_A_TIME = 16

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
  return { results: await mapInPieces(call, resources, AT_A_TIME, describe) }
}

export const incrementalAlterConfigs: HandlerOf<typeof APIS.incrementalAlterConfigs> = async (
  call,
  { resources, validateOnly },
) => {
  const alter = async ({ resourceType, resourceName: name, configs }: (typeof resources)[number]) => {
    const subject = { resourceType, resourceName: name }
    try {
      checkTopic(resourceType)
      call.access.require(Permission.MANAGE, name)
      const changes = configs.map(config => {
        const { set, remove } = OPERATION
        if (config.configOperation !== set && config.configOperation !== remove)
          throw new KafkaRefusal(KafkaError.INVALID_CONFIG, `topic ${name}: ${config.name} is no list`)
        return { name: config.name, value: config.configOperation === remove ? null : config.value }
      })
      const config = changesOf(name, changes)
      const { access, node } = call
      if (!validateOnly && Object.keys(config).length > 0)
        await node.context.call(TopicService.method.alterTopic, { name, config }, { access })
      return { ...subject, errorCode: KafkaError.NONE }
    } catch (error) {
      return { ...subject, ...errorAnswer(error) }
    }
  }
  return { responses: await mapInPieces(call, resources, AT_A_TIME, alter) }
}

/** @throws KafkaRefusal INVALID_REQUEST */
function checkTopic(resourceType: number): void {
  if (resourceType === TOPIC) return
  throw new KafkaRefusal(KafkaError.INVALID_REQUEST, 'only topics have settings that clients can change')
}
