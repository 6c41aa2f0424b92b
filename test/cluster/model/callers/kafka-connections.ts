/** The connections of one Kafka caller. It has one for each request in flight, so that a slow request delays no other. */
import { readFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import {
  APIS,
  type Api,
  type DraftOf,
  type Fields,
  KafkaError,
  type MessageOf,
} from '../../../../packages/kafka/src/index.ts'
import { ProtocolClient } from '../../../../packages/kafka/src/testing/index.ts'
import type { TestCluster } from '../../../end-to-end/base/testkit.ts'
import { NoAnswer } from './driver.ts'

interface Connection {
  readonly node: number
  readonly socket: Socket
  readonly client: ProtocolClient
  isLoggedIn: boolean
}

/** @throws NoAnswer for an error code. Kafka's codes do not say whether a write is stored */
export function assertNoError(answer: { readonly errorCode: number } | undefined): void {
  if (answer?.errorCode === KafkaError.NONE) return
  const name = Object.entries(KafkaError).find(([, code]) => code === answer?.errorCode)?.[0]
  throw new NoAnswer(name ?? 'NOT_IN_THE_ANSWER', 'the node has answered with an error code')
}

export class KafkaConnections {
  readonly #cluster: TestCluster
  readonly #idle = new Set<Connection>()

  constructor(cluster: TestCluster) {
    this.#cluster = cluster
  }

  /** @throws NoAnswer */
  async ask<Q extends Fields, A extends Fields>(
    node: number,
    signal: AbortSignal,
    api: Api<Q, A>,
    request: DraftOf<Q>,
    version?: number,
  ): Promise<MessageOf<A>> {
    if (signal.aborted) throw new NoAnswer('ABORT_ERR', 'the call was aborted')
    const connection = [...this.#idle].find(idle => idle.node === node && !idle.socket.destroyed) ?? this.#open(node)
    const close = (): void => void connection.socket.destroy()
    this.#idle.delete(connection)
    signal.addEventListener('abort', close)
    try {
      if (!connection.isLoggedIn) await this.#logIn(connection)
      const answer = await connection.client.ask(api, request, version)
      this.#idle.add(connection)
      return answer
    } catch (error) {
      const wasClosed = connection.socket.destroyed
      close()
      throw wasClosed ? new NoAnswer('CONNECTION_LOST', `the connection to node ${node} was closed`) : error
    } finally {
      signal.removeEventListener('abort', close)
    }
  }

  #open(node: number): Connection {
    const { ports, tls } = this.#cluster.nodes[node - 1]!.layout
    const address = { host: '127.0.0.1', port: ports.kafka! }
    const isPlain = this.#cluster.access.tls === undefined
    // A restored cluster has a new CA.
    const socket = isPlain ? connect(address) : connectTls({ ...address, ca: readFileSync(tls.ca) })
    return { node, socket, client: new ProtocolClient(socket), isLoggedIn: isPlain }
  }

  async #logIn(connection: Connection): Promise<void> {
    const authBytes = Buffer.from(`\0x\0${this.#cluster.access.token}`)
    assertNoError(await connection.client.ask(APIS.saslHandshake, { mechanism: 'PLAIN' }))
    assertNoError(await connection.client.ask(APIS.saslAuthenticate, { authBytes }))
    connection.isLoggedIn = true
  }
}
