/**
 * Lazily opened connections to nodes. Each URL has one connection for unary calls and appends, and separate ones for
 * read streams, so that bulk reads cannot delay acknowledgements. Read streams per connection are capped, because
 * streams above a node's limit would wait silently. The `Dial` function supplies the transport (Node's HTTP/2, `fetch`,
 * or an in-process router); higher layers see only Connect clients.
 */
import { type Client, createClient, type Transport } from '@connectrpc/connect'
import {
  ClusterService,
  FlowService,
  GroupService,
  LogService,
  ResultService,
  StreamService,
  TopicService,
} from '@millrace/proto'
import type { MillraceError } from '@millrace/record'
import { authorizedTransport } from './authorized-transport.ts'
import type { ClientToken } from './client-token.ts'
import { limitedTransport } from './limited-transport.ts'

/** The protocol versions that this client supports, sent at the start of every stream. */
export const CLIENT_HELLO: {
  readonly protocolMin: number
  readonly protocolMax: number
  readonly client: string
} = { protocolMin: 1, protocolMax: 1, client: '@millrace/client' }

/** A transport to one node. */
export interface Wire {
  /** The Connect transport that carries the calls to one node. */
  readonly transport: Transport
  /** Aborts all calls and closes the connection. A later call may reopen it. */
  readonly reset: (reason: Error) => void
  /** Returns true if the transport lacks bidirectional streams, which append streams need. Default false. */
  readonly isOneWay?: () => boolean
}

/** Creates the transport for a node's base URL. It must not connect before the first call. */
export type Dial = (url: string) => Wire

export interface Connection {
  readonly url: string
  readonly log: Client<typeof LogService>
  readonly topics: Client<typeof TopicService>
  readonly cluster: Client<typeof ClusterService>
  readonly groups: Client<typeof GroupService>
  readonly streams: Client<typeof StreamService>
  readonly results: Client<typeof ResultService>
  readonly flows: Client<typeof FlowService>
  readonly reset: (reason: Error) => void
  readonly isOneWay: () => boolean
  /**
   * Aborts a unary call that is still waiting for its token.
   * @returns its error, or undefined if it may have been sent
   */
  readonly recall: (request: object) => MillraceError | undefined
}

/** Reserved capacity for one read stream on a connection. */
export interface ReadLease {
  readonly connection: Connection
  release(): void
}

interface ReadConnection {
  readonly connection: Connection
  streams: number
}

/** Maximum read streams per connection. Brokers allow 1,000 by default. */
const READ_STREAMS_MAX = 256

export class ConnectionPool {
  readonly #dial: Dial
  readonly #token: ClientToken | undefined
  readonly #byUrl = new Map<string, Connection>()
  readonly #reads = new Map<string, ReadConnection[]>()
  #closed: Error | undefined

  constructor(dial: Dial, token?: ClientToken) {
    this.#dial = dial
    this.#token = token
  }

  get(url: string): Connection {
    const known = this.#byUrl.get(url)
    if (known !== undefined) return known
    const connection = this.#open(url)
    this.#byUrl.set(url, connection)
    return connection
  }

  /**
   * Reserves capacity for one read stream on a connection to `url`. The caller must release it when the stream ends.
   */
  read(url: string): ReadLease {
    const connections = this.#reads.get(url) ?? []
    this.#reads.set(url, connections)
    let available = connections.find(({ streams }) => streams < READ_STREAMS_MAX)
    if (available === undefined) {
      available = { connection: this.#open(url), streams: 0 }
      connections.push(available)
    }
    const taken = available
    taken.streams++
    return {
      connection: taken.connection,
      release: () => {
        taken.streams--
      },
    }
  }

  /** Ends all connections. `get` and `read` throw `reason` from then on. */
  close(reason: Error): void {
    this.#closed = reason
    this.#token?.close(reason)
    for (const connection of this.#byUrl.values()) connection.reset(reason)
    for (const { connection } of [...this.#reads.values()].flat()) connection.reset(reason)
    this.#byUrl.clear()
    this.#reads.clear()
  }

  #open(url: string): Connection {
    if (this.#closed !== undefined) throw this.#closed
    const { transport: plain, reset, isOneWay = () => false } = this.#dial(url)
    const limited = limitedTransport(url, plain)
    // A call's timeout starts only after its token has been obtained.
    const transport = this.#token === undefined ? limited : authorizedTransport(limited, this.#token)
    return {
      url,
      log: createClient(LogService, transport),
      topics: createClient(TopicService, transport),
      cluster: createClient(ClusterService, transport),
      groups: createClient(GroupService, transport),
      streams: createClient(StreamService, transport),
      results: createClient(ResultService, transport),
      flows: createClient(FlowService, transport),
      reset,
      isOneWay,
      recall: request => this.#token?.recall(request),
    }
  }
}
