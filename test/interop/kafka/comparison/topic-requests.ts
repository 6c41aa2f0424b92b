/** Topics are created, get more partitions, and are deleted. */
import { APIS } from '../../../../packages/kafka/src/index.ts'
import type { Conversation } from './conversation.ts'

const timeoutMs = 60_000

export async function askAboutTopics(server: Conversation): Promise<void> {
  await askToCreate(server)
  await askForPartitions(server)
  await askToDelete(server)
}

async function askToCreate(server: Conversation): Promise<void> {
  const topic = (name: string, more: object = {}) => ({ name, numPartitions: 2, replicationFactor: 1, ...more })
  const create = (about: string, asked: ReturnType<typeof topic>, validateOnly = false, version = 4) =>
    server.ask(about, APIS.createTopics, { topics: [asked], timeoutMs, validateOnly }, version)
  await create('a new topic', topic('made'), false, 7)
  await create('a trial', topic('tried'), true, 7)
  await create('what was tried', topic('tried'), false, 2)
  await create('the defaults', topic('defaults', { numPartitions: -1, replicationFactor: -1 }), false, 7)
  const assignments = [{ partitionIndex: 0, brokerIds: [1] }]
  await create('replicas placed by hand', topic('placed', { numPartitions: -1, replicationFactor: -1, assignments }))
  await server.ask('a name twice', APIS.createTopics, { topics: [topic('twice'), topic('twice')], timeoutMs })
  const refused = {
    'one that exists': topic('made'),
    'one that exists with other partitions': topic('made', { numPartitions: 5 }),
    'one that exists, with an unknown setting': topic('made', { configs: [{ name: 'colour', value: 'red' }] }),
    'an invalid name': topic('a b'),
    'the name ..': topic('..'),
    'a long name': topic('x'.repeat(250)),
    'no partitions': topic('empty', { numPartitions: 0 }),
    'no replicas': topic('empty', { replicationFactor: 0 }),
    'more replicas than nodes': topic('wide', { replicationFactor: 3 }),
  }
  for (const [about, asked] of Object.entries(refused)) {
    await create(about, asked, false, 7)
    await create(`a trial of ${about}`, asked, true)
  }
}

async function askForPartitions(server: Conversation): Promise<void> {
  const grow = (about: string, name: string, count: number, validateOnly = false) =>
    server.ask(about, APIS.createPartitions, { topics: [{ name, count, assignments: null }], timeoutMs, validateOnly })
  await grow('a trial', 'made', 9, true)
  await grow('more', 'made', 3)
  for (const [prefix, validateOnly] of [
    ['', false],
    ['a trial of ', true],
  ] as const) {
    await grow(`${prefix}as many`, 'made', 3, validateOnly)
    await grow(`${prefix}fewer`, 'made', 1, validateOnly)
    await grow(`${prefix}an unknown topic`, 'unknown', 3, validateOnly)
  }
  const twice = [4, 5].map(count => ({ name: 'made', count, assignments: null }))
  await server.ask('a name twice', APIS.createPartitions, { topics: twice, timeoutMs })
  await server.untilChangesAreKnown()
  await server.ask('after more partitions', APIS.metadata, { topics: [{ name: 'made' }] }, 5)
}

async function askToDelete(server: Conversation): Promise<void> {
  const { topics } = await server.client.ask(APIS.metadata, { topics: [{ name: 'tried' }] })
  const byId = { topics: [{ name: null, topicId: topics[0]!.topicId }], timeoutMs }
  await server.ask('by name', APIS.deleteTopics, { topicNames: ['made'], timeoutMs }, 5)
  await server.ask('by name, with its id in the answer', APIS.deleteTopics, {
    topics: [{ name: 'defaults' }],
    timeoutMs,
  })
  await server.ask('by id', APIS.deleteTopics, byId)
  await server.untilChangesAreKnown()
  await server.ask('an unknown name', APIS.deleteTopics, { topicNames: ['made'], timeoutMs }, 1)
  await server.ask('an unknown id', APIS.deleteTopics, byId)
  await server.ask('a deleted topic', APIS.metadata, { topics: [{ name: 'made' }], allowAutoTopicCreation: false })
}
