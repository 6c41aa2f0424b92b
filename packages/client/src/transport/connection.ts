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
  /** Sets whether open calls keep the process alive. They do by default. */
  readonly setKeepsAlive?: (keepsAlive: boolean) => void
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
  readonly setKeepsAlive: (keepsAlive: boolean) => void
  /**
   * Aborts a unary call that is still waiting for its token.
   * @returns its error, or undefined if it may have been sent
   */
  readonly recall: (request: object) => MillraceError | undefined
}

/** Reserved capacity for one read stream on a connection. */
export interface ReadLease {
  readonly connection: Connection
  /** Lets the process end although this stream is open. */
  unref(): void
  release(): void
}

interface ReadConnection {
  readonly connection: Connection
  streams: number
  /** The streams that do not keep the process alive. */
  readonly unreferenced: Set<ReadLease>
}

/** Maximum read streams per connection. Brokers allow 1,000 by default. */
const READ_STREAMS_MAX = 256

function updateKeepsAlive({ connection, streams, unreferenced }: ReadConnection): void {
  connection.setKeepsAlive(unreferenced.size === 0 || streams > unreferenced.size)
}

export class ConnectionPool {
  readonly #dial: Dial
  readonly #token: ClientToken | undefined
  readonly #byUrl = new Map<string, Connection>()
  readonly #reads = new Map<string, ReadConnection[]>()
  #closed: Error | undefined
  /** Number of callers whose read streams outlast `close`. */
  #holds = 0

  constructor(dial: Dial, token?: ClientToken) {
    this.#dial = dial
    this.#token = token
  }

  get(url: string): Connection {
    const known = this.#byUrl.get(url)
    if (known !== undefined) return known
    if (this.#closed !== undefined) throw this.#closed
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
      available = { connection: this.#open(url), streams: 0, unreferenced: new Set() }
      connections.push(available)
    }
    const taken = available
    taken.streams++
    updateKeepsAlive(taken)
    const lease: ReadLease = {
      connection: taken.connection,
      unref: () => {
        taken.unreferenced.add(lease)
        updateKeepsAlive(taken)
      },
      release: () => {
        taken.streams--
        taken.unreferenced.delete(lease)
        updateKeepsAlive(taken)
      },
    }
    return lease
  }

  /** Keeps read streams available after `close`, until the returned function is called. */
  holdReads(): () => void {
    this.#holds++
    return () => {
      this.#holds--
      if (this.#closed !== undefined) this.#closeReads(this.#closed)
    }
  }

  /** Ends all connections. `get` and `read` throw `reason` from then on. */
  close(reason: Error): void {
    this.#closed = reason
    this.#closeReads(reason)
    for (const connection of this.#byUrl.values()) connection.reset(reason)
    this.#byUrl.clear()
  }

  #closeReads(reason: Error): void {
    if (this.#holds > 0) return
    this.#token?.close(reason)
    for (const { connection } of [...this.#reads.values()].flat()) connection.reset(reason)
    this.#reads.clear()
  }

  #open(url: string): Connection {
    if (this.#closed !== undefined && this.#holds === 0) throw this.#closed
    const { transport: plain, reset, isOneWay = () => false, setKeepsAlive = () => {} } = this.#dial(url)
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
      setKeepsAlive,
      recall: request => this.#token?.recall(request),
    }
  }
}
