/** Topics whose cleanup policy has `compact`. */
import { APIS, encodeBatch } from '../../../../packages/kafka/src/index.ts'
import type { Conversation } from './conversation.ts'

const name = 'compacted'
const TOPIC = { resourceType: 2, resourceName: name }
const POLICY = 'cleanup.policy'
const timeoutMs = 60_000

export async function askAboutCompaction(server: Conversation, nowMs: number): Promise<void> {
  const [set, append, subtract] = [0, 2, 3]
  const describe = async (about: string): Promise<void> => {
    await server.untilChangesAreKnown()
    await server.ask(about, APIS.describeConfigs, { resources: [{ ...TOPIC, configurationKeys: [POLICY] }] })
  }
  const change = async (about: string, configOperation: number, value: string): Promise<void> => {
    const resources = [{ ...TOPIC, configs: [{ name: POLICY, configOperation, value }] }]
    await server.ask(about, APIS.incrementalAlterConfigs, { resources })
    await describe(`after ${about}`)
  }
  const produce = (about: string, keys: readonly (string | null)[]) => {
    const records = encodeBatch(
      0,
      keys.map(key => ({ timestamp: nowMs, key: key === null ? null : Buffer.from(key), value: null, headers: [] })),
    )
    const topicData = [{ name, partitionData: [{ index: 0, records }] }]
    return server.ask(about, APIS.produce, { acks: -1, timeoutMs, topicData })
  }
  const trim = (about: string) =>
    server.ask(about, APIS.deleteRecords, {
      topics: [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }],
      timeoutMs,
    })

  await server.createTopic(name)
  await change('compact behind delete', append, 'compact')
  await produce('no key with compact and delete', [null])
  await change('compact without delete', subtract, 'delete')
  await produce('no key in some records of a compacted topic', ['a', null, 'b', null])
  await produce('tombstones and an empty key', ['a', ''])
  await trim('a compacted topic')
  await change('compact before delete', set, 'compact,delete')
  await trim('a topic with compact and delete')
  const resources = [{ ...TOPIC, configs: [{ name: 'retention.ms', value: '3600000' }] }]
  await server.ask('without the policy', APIS.alterConfigs, { resources })
  await describe('after AlterConfigs has left the policy out')
}
