/** Sends requests to one server, and keeps its answers in a form that can be compared with those of another one. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { performance, sleep } from '@millrace/record/real-timers'
import {
  APIS,
  type Api,
  type DraftOf,
  type Fields,
  KafkaError,
  type MessageOf,
} from '../../../../packages/kafka/src/index.ts'
import { ProtocolClient } from '../../../../packages/kafka/src/testing/index.ts'
import { Normaliser } from './normaliser.ts'

const WAIT_MS = 120_000
const POLL_MS = 50

/** By the name of the request and what it is about: `Fetch: beyond the end`. */
export type Answers = ReadonlyMap<string, unknown>

export class Conversation implements Disposable {
  readonly answers = new Map<string, unknown>()
  readonly address: string
  readonly #sockets: Socket[] = []
  readonly #normaliser = new Normaliser()
  #client: ProtocolClient | undefined
  #markers = 0

  /** @param address `host:port` of a cluster's only node */
  constructor(address: string) {
    this.address = address
  }

  /** For requests whose answers are not compared. */
  get client(): ProtocolClient {
    this.#client ??= this.newClient()
    return this.#client
  }

  /** For a request that waits, while others are sent. */
  newClient(): ProtocolClient {
    const [host, port] = this.address.split(':')
    const socket = connect(Number(port), host).setTimeout(WAIT_MS, () => socket.destroy())
    this.#sockets.push(socket)
    return new ProtocolClient(socket)
  }

  /** Sends a request whose answer is compared. */
  ask<Q extends Fields, A extends Fields>(
    about: string,
    api: Api<Q, A>,
    request: DraftOf<Q>,
    version?: number,
  ): Promise<MessageOf<A>> {
    return this.keep(about, api, this.client.ask(api, request, version))
  }

  async keep<T>(about: string, api: Pick<Api, 'name'>, answered: Promise<T>): Promise<T> {
    const name = `${api.name}: ${about}`
    if (this.answers.has(name)) throw new Error(`two requests are called "${name}"`)
    const answer = await answered.catch((cause: unknown) => {
      throw new Error(`no answer to "${name}"`, { cause })
    })
    this.answers.set(name, await this.#normaliser.answerTo(name, answer))
    return answer
  }

  /** @throws Error after two minutes */
  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    const untilMs = performance.now() + WAIT_MS
    while (!(await holds())) {
      if (performance.now() > untilMs) throw new Error(`${this.address}: waited in vain until ${what}`)
      await sleep(POLL_MS)
    }
  }

  untilListening(): Promise<void> {
    const [host, port] = this.address.split(':')
    return this.until('it listens', async () => {
      const socket = connect(Number(port), host)
      const [outcome] = await Promise.allSettled([once(socket, 'connect')])
      socket.destroy()
      return outcome.status === 'fulfilled'
    })
  }

  /** Creates a topic, and waits until its partitions are served. */
  async createTopic(name: string, numPartitions = 1): Promise<void> {
    await this.client.ask(APIS.createTopics, { topics: [{ name, numPartitions, replicationFactor: 1 }] })
    const partitions = Array.from({ length: numPartitions }, (_, partitionIndex) => ({ partitionIndex, timestamp: -1 }))
    await this.until(`${name} is served`, async () => {
      const { topics } = await this.client.ask(APIS.listOffsets, { replicaId: -1, topics: [{ name, partitions }] })
      return topics[0]!.partitions.every(({ errorCode }) => errorCode === KafkaError.NONE)
    })
  }

  /** A broker of Kafka learns of changes after its controller has answered, but in their order. */
  untilChangesAreKnown(): Promise<void> {
    return this.createTopic(`marker-${++this.#markers}`)
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy()
  }
}
