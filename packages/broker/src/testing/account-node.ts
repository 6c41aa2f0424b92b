/** A node that takes the tokens of test providers, with its log, and one call over each of its protocols. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import type { DescService } from '@bufbuild/protobuf'
import { type Client, ConnectError, createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { APIS, KafkaError } from '@millrace/kafka'
import { ProtocolClient } from '@millrace/kafka/testing'
import { TopicService } from '@millrace/proto'
import { freePorts } from '@millrace/raft-node/testing'
import type { TestProvider } from '@millrace/test-provider'
import { pino } from 'pino'
import { expect } from 'vitest'
import { loadConfig } from '../base/config/load-config.ts'
import type { NodeConfig } from '../base/config/node-config.ts'
import { fromConnectError } from '../base/support/connect-error.ts'
import { initNode } from '../node/init-node.ts'
import type { RunningNode } from '../node/running-node.ts'
import { serveNode } from '../node/serve-node.ts'

type Fields = Readonly<Record<string, unknown>>

/** `OK`, or the code and the message of an error. For Kafka: `OK`, the name of the error, or `CLOSED`. */
interface Answer {
  readonly code: string
  readonly message?: string | null
}

const OK: Answer = { code: 'OK' }

/** An entry of `auth.openid` by which `ada` is an administrator. */
export function trusting({ issuer }: TestProvider, more: Fields = {}): Fields {
  return { issuer, audience: 'millrace', permissions: [{ when: { sub: 'ada' }, allow: ['administer'] }], ...more }
}

export class AccountNode implements AsyncDisposable {
  readonly adminToken: string
  /** The whole log, at the level `trace`. */
  readonly lines: Fields[] = []
  readonly #config: NodeConfig
  #node!: RunningNode
  #addresses = 0

  static async start(openid: Fields | readonly Fields[], settings: Fields = {}): Promise<AccountNode> {
    const [peerPort] = await freePorts(1)
    const flags = {
      dataDir: mkdtempSync(join(tmpdir(), 'millrace-accounts-')),
      'listen.client': '127.0.0.1:0',
      'listen.admin': '127.0.0.1:0',
      'listen.kafka': '127.0.0.1:0',
      'listen.peer': `127.0.0.1:${peerPort}`,
      'auth.enabled': true,
      'auth.openid': openid,
      ...settings,
    }
    const config = loadConfig({ flags })
    const node = new AccountNode(config, (await initNode(config)).adminToken!)
    await node.#serve()
    return node
  }

  private constructor(config: NodeConfig, adminToken: string) {
    this.#config = config
    this.adminToken = adminToken
  }

  /** Without TLS, which a node with `tls.mode: accept` allows too. */
  get url(): string {
    return this.#node.url.replace('https:', 'http:')
  }

  /** Stops the node, and starts it with the same data folder and an empty log. */
  async restart(whileStopped?: () => unknown): Promise<void> {
    await this.#node.close()
    await whileStopped?.()
    this.lines.length = 0
    await this.#serve()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#node.close()
    rmSync(this.#config.dataDir, { recursive: true })
  }

  client<Service extends DescService>(service: Service, token: string): Client<Service> {
    const transport = createConnectTransport({
      baseUrl: this.url,
      httpVersion: '2',
      nodeOptions: { createConnection: ({ hostname, port }) => this.#connect(`${hostname}:${port}`) },
      interceptors: [
        next => request => {
          request.header.set('authorization', `Bearer ${token}`)
          return next(request)
        },
      ],
    })
    return createClient(service, transport)
  }

  fetch(path: string, token: string, init: RequestInit = {}): Promise<Response> {
    return fetch(this.url + path, { ...init, headers: { authorization: `Bearer ${token}` } })
  }

  /** The value of a metric of one provider. */
  async metric(name: string, { issuer }: TestProvider): Promise<number> {
    const response = await fetch(`${this.#node.adminUrl}/metrics`, {
      headers: { authorization: `Bearer ${this.adminToken}` },
    })
    const lines = (await response.text()).split('\n')
    return Number(lines.find(line => line.startsWith(`${name}{`) && line.includes(`issuer="${issuer}"`))?.split(' ')[1])
  }

  /** Expects that the token lets its bearer list topics over HTTP, Connect and the Kafka port. */
  async accepts(token: string): Promise<void> {
    expect(await this.#ask(token)).toEqual({ http: OK, connect: OK, kafka: OK })
  }

  /** Expects that all three refuse the token with this cause, and that the log has it too. A node logs 16 of these in 10 s. */
  async refuses(token: string, cause: string, code: string = 'UNAUTHENTICATED'): Promise<void> {
    const message = expect.stringContaining(cause)
    expect(await this.#ask(token)).toEqual({
      http: { code, message },
      connect: { code, message },
      kafka: { code: 'SASL_AUTHENTICATION_FAILED', message },
    })
    expect(this.lines).toContainEqual(expect.objectContaining({ audit: 'refusal', code, reason: message }))
  }

  /** Expects that all three make the client try again. Kafka clients do so only after a closed connection. */
  async defers(token: string, cause: string): Promise<void> {
    const later = { code: 'NO_LEADER', message: expect.stringContaining(cause) }
    expect(await this.#ask(token)).toEqual({ http: later, connect: later, kafka: { code: 'CLOSED' } })
  }

  /** Expects that neither `answer` nor the log has a part of the token. */
  hides(token: string, answer: unknown): void {
    const shown = JSON.stringify([answer, this.lines])
    for (const part of token.split('.').filter(({ length }) => length > 16)) expect(shown).not.toContain(part)
  }

  async #serve(): Promise<void> {
    const log = pino({ level: 'trace' }, { write: line => this.lines.push(JSON.parse(line)) })
    const onFatal = (error: Error): never => {
      throw error
    }
    this.#node = await serveNode(this.#config, { log, onFatal })
    await this.#node.checksTokens
  }

  async #ask(token: string): Promise<Readonly<Record<string, Answer>>> {
    const [http, connect, kafka] = await Promise.all([
      this.#byHttp(token),
      this.#byConnect(token),
      this.#byKafka(token),
    ])
    this.hides(token, [http, connect, kafka])
    return { http, connect, kafka }
  }

  async #byHttp(token: string): Promise<Answer> {
    const options = {
      headers: { authorization: `Bearer ${token}` },
      localAddress: this.#anotherAddress(),
      agent: false,
    }
    const [response] = (await once(get(`${this.url}/v1/topics`, options), 'response')) as [IncomingMessage]
    const { error } = (await json(response)) as { error: Required<Answer> }
    return response.statusCode === 200 ? OK : { code: error.code, message: error.message }
  }

  async #byConnect(token: string): Promise<Answer> {
    try {
      await this.client(TopicService, token).listTopics({})
      return OK
    } catch (error) {
      const { code, message } = fromConnectError(ConnectError.from(error))
      return { code, message }
    }
  }

  async #byKafka(token: string): Promise<Answer> {
    const socket = this.#connect(this.#node.kafka)
    const client = new ProtocolClient(socket)
    try {
      await client.ask(APIS.saslHandshake, { mechanism: 'OAUTHBEARER' })
      const authBytes = Buffer.from(`n,,\x01auth=Bearer ${token}\x01\x01`)
      const { errorCode, errorMessage: message } = await client.ask(APIS.saslAuthenticate, { authBytes })
      if (errorCode === KafkaError.SASL_AUTHENTICATION_FAILED) return { code: 'SASL_AUTHENTICATION_FAILED', message }
      if (errorCode !== KafkaError.NONE) return { code: `error ${errorCode}`, message }
      await client.ask(APIS.metadata, { topics: null })
      return OK
    } catch (error) {
      if (socket.destroyed) return { code: 'CLOSED' }
      throw error
    } finally {
      socket.destroy()
    }
  }

  #connect(address: string): Socket {
    const [host, port] = address.split(':')
    return connect({ host, port: Number(port), localAddress: this.#anotherAddress(), noDelay: true })
  }

  /** Failed logins of an address are slowed down, so each caller has its own. */
  #anotherAddress(): string {
    this.#addresses++
    return `127.1.${this.#addresses >> 8}.${this.#addresses & 255}`
  }
}
