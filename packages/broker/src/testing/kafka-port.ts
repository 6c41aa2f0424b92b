/** A broker in memory for one test of its Kafka port, with its log and what it holds for callers. */
import { connect, type Socket } from 'node:net'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { hashToken, newToken } from '@millrace/credentials'
import { APIS } from '@millrace/kafka'
import { ProtocolClient } from '@millrace/kafka/testing'
import { AccessService, type Permission } from '@millrace/proto'
import { pino } from 'pino'
import { onTestFinished, vi } from 'vitest'
import { HeldBytes } from '../access/held-bytes.ts'
import { type Broker, type StartBrokerOptions, startBroker } from '../node/start-broker.ts'

export interface KafkaCaller {
  readonly socket: Socket
  readonly client: ProtocolClient
  readonly closed: Promise<void>
}

export interface KafkaPort {
  readonly broker: Broker
  /** Warnings and errors that the node has logged. */
  readonly lines: readonly string[]
  heldBytes(): number
  connect(token?: string): Promise<KafkaCaller>
  /** Creates an identity. @returns its token */
  grant(name: string, permission: Permission, topics: string): Promise<string>
  revoke(name: string): Promise<void>
}

/** Everything ends with the test. */
export async function startKafkaPort(options: Pick<StartBrokerOptions, 'settings' | 'topics'>): Promise<KafkaPort> {
  const lines: string[] = []
  const log = pino({ level: 'warn' }, { write: line => lines.push(line) })
  const shares = vi.spyOn(HeldBytes.prototype, 'of')
  const broker = await startBroker({ ...options, kafka: true, log })
  onTestFinished(async () => {
    await broker.close()
    shares.mockRestore()
  })
  const identities = createClient(AccessService, createConnectTransport({ baseUrl: broker.url, httpVersion: '1.1' }))
  const asAdmin = { headers: { authorization: `Bearer ${broker.adminToken}` } }
  return {
    broker,
    lines,
    heldBytes(): number {
      const held = shares.mock.contexts.at(-1)
      return held instanceof HeldBytes ? held.bytes : 0
    },
    async connect(token?: string): Promise<KafkaCaller> {
      const [host, port] = broker.kafka.split(':')
      const socket = connect(Number(port), host)
      onTestFinished(() => void socket.destroy())
      const closed = new Promise<void>(resolve => socket.once('close', () => resolve()))
      const client = new ProtocolClient(socket)
      if (token !== undefined) {
        await client.ask(APIS.saslHandshake, { mechanism: 'PLAIN' })
        await client.ask(APIS.saslAuthenticate, { authBytes: Buffer.from(`\0x\0${token}`) })
      }
      return { socket, client, closed }
    },
    async grant(name: string, permission: Permission, topics: string): Promise<string> {
      const token = newToken()
      const identity = { name, grants: [{ permission, topics }] }
      await identities.createIdentity({ identity, tokenHash: hashToken(token) }, asAdmin)
      return token
    },
    async revoke(name: string): Promise<void> {
      await identities.revokeIdentity({ name }, asAdmin)
    },
  }
}
