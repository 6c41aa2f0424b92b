/** Versions, logins, nodes, and where topics and groups are. */
import { APIS, KafkaError } from '../../../../packages/kafka/src/index.ts'
import type { Conversation } from './conversation.ts'

export async function askAboutCluster(server: Conversation): Promise<void> {
  const software = { clientSoftwareName: 'comparison', clientSoftwareVersion: '1' }
  for (const version of [0, 4]) await server.ask(`version ${version}`, APIS.apiVersions, software, version)
  await server.ask('without authentication', APIS.saslHandshake, { mechanism: 'PLAIN' })
  const login = server.newClient().ask(APIS.saslAuthenticate, { authBytes: Buffer.from('\0x\0y') })
  await server.keep('without authentication', APIS.saslAuthenticate, login)
  await server.ask('nodes', APIS.describeCluster, {})
  await server.ask('controllers', APIS.describeCluster, { endpointType: 2 })
  await server.ask('with permissions', APIS.describeCluster, { includeClusterAuthorizedOperations: true })
  await askForMetadata(server)
  await server.until('groups have a coordinator', async () => {
    const { errorCode } = await server.client.ask(APIS.findCoordinator, { key: 'any' }, 3)
    return errorCode === KafkaError.NONE
  })
  for (const version of [0, 3]) await server.ask(`version ${version}`, APIS.findCoordinator, { key: 'any' }, version)
  await server.ask('two groups', APIS.findCoordinator, { coordinatorKeys: ['one', 'two'] })
  await server.ask('a transaction', APIS.findCoordinator, { keyType: 1, coordinatorKeys: ['one'] })
}

async function askForMetadata(server: Conversation): Promise<void> {
  await server.createTopic('known', 2)
  const about = (what: string, names: readonly string[], version?: number) =>
    server.ask(what, APIS.metadata, { topics: names.map(name => ({ name })), allowAutoTopicCreation: false }, version)
  for (const version of [0, 5, 9]) await about(`version ${version}`, ['known'], version)
  const { topics } = await about('a topic', ['known'])
  await about('a topic twice', ['known', 'known'])
  await about('no topic', [])
  await about('an unknown topic', ['unknown'])
  await about('an invalid name', ['a b'])
  await server.ask('all topics', APIS.metadata, { topics: null })
  await server.ask('by id', APIS.metadata, { topics: [{ name: null, topicId: topics[0]!.topicId }] })
  await server.ask('by an unknown id', APIS.metadata, { topics: [{ name: null, topicId: '7'.repeat(32) }] })
}
