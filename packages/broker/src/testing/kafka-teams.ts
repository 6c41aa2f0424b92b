/** A broker with authentication, and Kafka clients of its identities that send single requests. */
import { connect, type Socket } from 'node:net'
import { type Client, createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { hashToken, newToken } from '@millrace/credentials'
import { APIS, type DraftOf, encodeBatch, KafkaError } from '@millrace/kafka'
import { ProtocolClient } from '@millrace/kafka/testing'
import { AccessService, GroupService, Permission, TopicService } from '@millrace/proto'
import { type Broker, type StartBrokerOptions, startBroker } from '../node/start-broker.ts'

export class KafkaTeams {
  readonly broker: Broker
  /** The calls of the administrator. */
  readonly identities: Client<typeof AccessService>
  readonly topics: Client<typeof TopicService>
  readonly groups: Client<typeof GroupService>
  readonly #sockets: Socket[] = []

  static async start(options: StartBrokerOptions = {}): Promise<KafkaTeams> {
    const settings = { 'auth.enabled': true, 'kafka.autoCreateTopics': false, ...options.settings }
    return new KafkaTeams(await startBroker({ ...options, kafka: true, settings }))
  }

  private constructor(broker: Broker) {
    this.broker = broker
    const transport = createConnectTransport({
      baseUrl: broker.url,
      httpVersion: '1.1',
      interceptors: [
        next => request => {
          request.header.set('authorization', `Bearer ${broker.adminToken}`)
          return next(request)
        },
      ],
    })
    this.identities = createClient(AccessService, transport)
    this.topics = createClient(TopicService, transport)
    this.groups = createClient(GroupService, transport)
  }

  /** @param allowed as for `tokens create --allow` @returns the token of a new identity */
  async grant(name: string, ...allowed: readonly string[]): Promise<string> {
    const grants = allowed.map(text => {
      const [word = '', topics = ''] = text.split(':')
      return { permission: Permission[word.toUpperCase() as keyof typeof Permission], topics }
    })
    const token = newToken()
    await this.identities.createIdentity({ identity: { name, grants }, tokenHash: hashToken(token) })
    return token
  }

  /** A client of a new identity. */
  async team(name: string, ...allowed: readonly string[]): Promise<ProtocolClient> {
    return await this.connect(await this.grant(name, ...allowed))
  }

  /** @param token by default that of the administrator */
  async connect(token: string = this.broker.adminToken!): Promise<ProtocolClient> {
    const [host, port] = this.broker.kafka.split(':')
    const socket = connect({ port: Number(port), host, noDelay: true })
    this.#sockets.push(socket)
    const client = new ProtocolClient(socket)
    await client.ask(APIS.saslHandshake, { mechanism: 'PLAIN' })
    await client.ask(APIS.saslAuthenticate, { authBytes: Buffer.from(`\0x\0${token}`) })
    return client
  }

  /** Ends the connections of all clients. */
  disconnect(): void {
    for (const socket of this.#sockets.splice(0)) socket.destroy()
  }

  async close(): Promise<void> {
    this.disconnect()
    await this.broker.close()
  }
}

function int(bytes: number, value: number): Uint8Array {
  const written = Buffer.alloc(bytes)
  written.writeIntBE(value, 0, bytes)
  return written
}

function consumerBytes(topics: readonly string[], afterName: readonly Uint8Array[]): Uint8Array {
  const items = topics.flatMap(topic => [int(2, topic.length), Buffer.from(topic), ...afterName])
  return Buffer.concat([int(2, 0), int(4, topics.length), ...items, int(4, -1)])
}

export function subscription(...topics: readonly string[]): Uint8Array {
  return consumerBytes(topics, [])
}

/** The first partition of each topic. */
export function assignment(...topics: readonly string[]): Uint8Array {
  return consumerBytes(topics, [int(4, 1), int(4, 0)])
}

type JoinDraft = DraftOf<typeof APIS.joinGroup.request>

export function joinRequest(groupId: string, metadata: Uint8Array, rest: JoinDraft = {}): JoinDraft {
  const times = { sessionTimeoutMs: 600_000, rebalanceTimeoutMs: 600_000 }
  return { groupId, ...times, protocolType: 'consumer', protocols: [{ name: 'range', metadata }], ...rest }
}

/** The last version in which a new member joins with one request. */
export const JOIN_AT_ONCE = 3

export interface Member {
  readonly groupId: string
  readonly memberId: string
  readonly generationId: number
}

/** Makes a stable group of one member, whose instance has the name `first`. */
export async function joinAlone(
  client: ProtocolClient,
  groupId: string,
  ...topics: readonly string[]
): Promise<Member> {
  const request = joinRequest(groupId, subscription(...topics), { groupInstanceId: 'first' })
  const { errorCode, memberId, generationId } = await client.ask(APIS.joinGroup, request)
  if (errorCode !== KafkaError.NONE) throw new Error(`the member cannot join: ${errorCode}`)
  const member = { groupId, memberId, generationId }
  await client.ask(APIS.syncGroup, { ...member, assignments: [{ memberId, assignment: assignment(...topics) }] })
  return member
}

/** Commits the start of the first partition. @returns the error */
export function commit(client: ProtocolClient, who: Partial<Member>, name: string): Promise<number> {
  return commitAt(client, who, name, 0, 0)
}

/** @returns the error */
export async function commitAt(
  client: ProtocolClient,
  who: Partial<Member>,
  name: string,
  partitionIndex: number,
  committedOffset: number,
): Promise<number> {
  const { generationId: generationIdOrMemberEpoch = -1, ...member } = who
  const topics = [{ name, partitions: [{ partitionIndex, committedOffset }] }]
  const answer = await client.ask(APIS.offsetCommit, { ...member, generationIdOrMemberEpoch, topics })
  return answer.topics[0]!.partitions[0]!.errorCode
}

export async function appendRecords(client: ProtocolClient, name: string, index: number, count: number): Promise<void> {
  const records = encodeBatch(0, Array(count).fill({ timestamp: 5, key: null, value: Buffer.of(1), headers: [] }))
  await client.ask(APIS.produce, {
    acks: -1,
    timeoutMs: 9_000,
    topicData: [{ name, partitionData: [{ index, records }] }],
  })
}
