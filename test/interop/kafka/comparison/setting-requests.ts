/** Settings of topics. */
import { APIS } from '../../../../packages/kafka/src/index.ts'
import type { Conversation } from './conversation.ts'

const TOPIC = { resourceType: 2, resourceName: 'tuned' }
const UNKNOWN = { resourceType: 2, resourceName: 'unknown' }

/** Each is tried for a new topic with one replica. */
const SETTINGS = `retention.ms=1000 retention.ms=-1 retention.ms=-2 retention.ms=9223372036854775807 retention.ms=1h
  retention.bytes=1000000 retention.bytes=-2 cleanup.policy=delete cleanup.policy=other min.insync.replicas=1
  min.insync.replicas=0 message.timestamp.type=CreateTime message.timestamp.type=createtime compression.type=producer
  unclean.leader.election.enable=FALSE segment.bytes=52428800 segment.bytes=large segment.ms=600000
  min.cleanable.dirty.ratio=0.1 min.cleanable.dirty.ratio=2 delete.retention.ms=1000 flush.messages=1 preallocate=yes colour=red
  cleanup.policy=compact cleanup.policy=compact,delete cleanup.policy=delete,compact cleanup.policy=compact,other
  min.compaction.lag.ms=86400000 max.compaction.lag.ms=1000`
/** Kafka takes these, and would act on them. */
const NOT_HOLDING = `retention.ms=0 retention.bytes=0 min.insync.replicas=3 compression.type=gzip
  message.timestamp.type=LogAppendTime max.message.bytes=1000 max.message.bytes=5000000 unclean.leader.election.enable=true
  message.timestamp.after.max.ms=1000`

function settingsIn(text: string): { name: string; value: string }[] {
  return text.split(/\s+/).map(setting => {
    const [name = '', value = ''] = setting.split('=')
    return { name, value }
  })
}

/** @param kafkaDefaults of a topic, by name */
export async function askAboutSettings(server: Conversation, kafkaDefaults: Map<string, string>): Promise<void> {
  await server.createTopic(TOPIC.resourceName)
  const describe = (about: string, resource: object, configurationKeys: string[] | null, includeSynonyms = false) =>
    server.ask(about, APIS.describeConfigs, { resources: [{ ...resource, configurationKeys }], includeSynonyms })
  const { results } = await describe('all settings', TOPIC, null)
  if (kafkaDefaults.size === 0) for (const { name, value } of results[0]!.configs) kafkaDefaults.set(name, value ?? '')
  await describe('an empty list of names', TOPIC, [])
  await describe('some settings', TOPIC, ['retention.ms', 'cleanup.policy', 'colour'])
  await describe('with synonyms', TOPIC, ['retention.bytes'], true)
  await describe('an unknown topic', UNKNOWN, null)
  await describe('an invalid name', { ...UNKNOWN, resourceName: 'a b' }, null)
  await describe('a node', { resourceType: 4, resourceName: '1' }, ['log.retention.hours'])

  const tryNew = (about: string, configs: { name: string; value: string | null }[]) => {
    const topics = [{ name: 'trial', numPartitions: 1, replicationFactor: 1, configs }]
    return server.ask(about, APIS.createTopics, { topics, validateOnly: true }, 4)
  }
  await tryNew(
    "all of Kafka's defaults",
    [...kafkaDefaults].map(([name, value]) => ({ name, value })),
  )
  await tryNew('a setting without a value', [{ name: 'retention.ms', value: null }])
  for (const setting of settingsIn(SETTINGS)) await tryNew(`${setting.name}=${setting.value}`, [setting])
  for (const setting of settingsIn(NOT_HOLDING))
    await tryNew(`${setting.name}=${setting.value}, which does not hold`, [setting])
  const deadline = settingsIn('cleanup.policy=compact max.compaction.lag.ms=1000')
  await tryNew('a deadline for compaction, which does not hold', deadline)
  await askToReplace(server)
  await askToChange(server)
}

async function askForRetention(server: Conversation, about: string): Promise<void> {
  await server.untilChangesAreKnown()
  const resources = [{ ...TOPIC, configurationKeys: ['retention.ms', 'retention.bytes'] }]
  await server.ask(about, APIS.describeConfigs, { resources }, 1)
}

async function askToReplace(server: Conversation): Promise<void> {
  const replace = (about: string, settings: string, resource = TOPIC, validateOnly = false, version = 2) =>
    server.ask(
      about,
      APIS.alterConfigs,
      { resources: [{ ...resource, configs: settingsIn(settings) }], validateOnly },
      version,
    )
  await replace('two settings', 'retention.ms=3600000 retention.bytes=5000000', TOPIC, false, 0)
  await replace('a trial', 'retention.ms=5', TOPIC, true)
  await replace('an unknown setting', 'retention.ms=5 colour=red')
  await replace('a setting twice', 'retention.ms=5 retention.ms=6')
  await replace('an unknown topic', 'retention.ms=5', UNKNOWN)
  await replace('a trial of an unknown topic', 'retention.ms=5', UNKNOWN, true)
  await server.ask('no value', APIS.alterConfigs, {
    resources: [{ ...TOPIC, configs: [{ name: 'retention.ms', value: null }] }],
  })
  await askForRetention(server, 'after AlterConfigs')
  await replace('one of them', 'retention.bytes=6000000')
  await askForRetention(server, 'after AlterConfigs has left one out')
}

async function askToChange(server: Conversation): Promise<void> {
  const [set, remove, append, subtract] = [0, 1, 2, 3]
  const change = (about: string, name: string, configOperation: number, value: string | null, resource = TOPIC) =>
    server.ask(about, APIS.incrementalAlterConfigs, {
      resources: [{ ...resource, configs: [{ name, configOperation, value }] }],
    })
  await change('a setting', 'retention.ms', set, '7200000')
  await askForRetention(server, 'after IncrementalAlterConfigs')
  await change('back to the default', 'retention.bytes', remove, null)
  await change('an item that the list has', 'cleanup.policy', append, 'delete')
  await change('an item that the list lacks', 'cleanup.policy', subtract, 'compact')
  await change('an item for a number', 'retention.ms', append, '5')
  await change('no value', 'retention.ms', set, null)
  await change('an unknown setting', 'colour', set, 'red')
  await change('an unknown topic', 'segment.ms', set, '5000', UNKNOWN)
  await change('a node', 'log.retention.ms', set, '604800000', { resourceType: 4, resourceName: '1' })
  await askForRetention(server, 'after a setting was removed')
}
