/**
 * Addresses of the cluster's nodes, from the configuration and the catalogue, and HTTP/2 connections for forwarding
 * calls to them. With TLS, URLs are rewritten to https. Live reads use separate connections so that they cannot exhaust
 * the streams that appends need. Connections open lazily and close with the directory.
 */
import type { DescMethodUnary, MessageInitShape } from '@bufbuild/protobuf'
import { type Client, createClient, type Transport } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { Credentials } from '@millrace/credentials'
import {
  ClusterService,
  GroupService,
  LogService,
  type ReadRequest,
  type ReadResponse,
  StreamLeaderService,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { ClusterNodeConfig } from '../../base/config/node-config.ts'
import type { AnswerOf } from './call-options.ts'
import { PeerSessions } from './peer-sessions.ts'

/** Marks calls that another node forwarded: they are answered here or refused, never forwarded again. */
export const FORWARDED_HEADER = 'millrace-forwarded'

/**
 * Response size limit, larger than any real message: a read sends at most `readBufferBytesMax` or one frame at a time.
 */
const READ_BYTES_MAX = 64 * 1_048_576

/**
 * Connections per peer for reads, consumer group members and long polls. Each allows `limits.streamsPerConnectionMax`
 * streams; further streams would queue silently.
 */
const READ_CONNECTIONS = 8
/**
 * Another connection to a node is opened once each existing one carries this many reads, which leaves capacity for
 * other HTTP/2 streams.
 */
const READS_PER_CONNECTION = 400

/** The services of another node. */
export interface PeerClients {
  readonly log: Client<typeof LogService>
  /** Starts a read, which occupies an HTTP/2 stream until it ends or the signal fires. */
  read(request: ReadRequest, signal: AbortSignal): AsyncIterator<ReadResponse>
  /** Returns a client for a consumer group member's stream, rotating over the connections. */
  nextForMember(): Client<typeof GroupService>
  readonly cluster: Client<typeof ClusterService>
  readonly streams: Client<typeof StreamLeaderService>
  /** Calls any unary method. */
  readonly call: PeerCall
}

export type PeerCall = <M extends DescMethodUnary>(
  method: M,
  request: MessageInitShape<M['input']>,
  options: PeerCallOptions,
) => Promise<AnswerOf<M>>

interface PeerCallOptions {
  readonly signal?: AbortSignal
  readonly timeoutMs: number
  /** Whether the call is a long poll, which uses the read connections. */
  readonly waits?: boolean
}

interface Connection {
  readonly clients: PeerClients
  readonly sessions: readonly PeerSessions[]
}

/**
 * The TLS functions needed to address other nodes. Declared apart from `NodeTls`, because the published types must not
 * depend on Node's types.
 */
export interface DirectoryTls {
  advertisedUrl(url: string): string
  dialledUrl(url: string): string
  /** Returns the `Credentials` for calling the given node. */
  credentialsFor(node: number): object
}

export class NodeDirectory {
  /** Id of the local node. */
  readonly self: number
  readonly #tls: DirectoryTls | undefined
  #nodes: readonly ClusterNodeConfig[]
  readonly #connections = new Map<number, Connection>()
  #closed = false

  constructor(self: number, nodes: readonly ClusterNodeConfig[], tls?: DirectoryTls) {
    this.self = self
    this.#tls = tls
    this.#nodes = this.#advertised(nodes)
  }

  /** All known nodes including this one, sorted by id. */
  get nodes(): readonly ClusterNodeConfig[] {
    return this.#nodes
  }

  /** Adds nodes that joined while this one ran, and updates addresses that changed. */
  learn(learned: readonly ClusterNodeConfig[]): void {
    const nodes = this.#advertised(learned)
    for (const { node, clientUrl } of nodes) {
      if (this.clientUrl(node) === clientUrl) continue
      for (const session of this.#connections.get(node)?.sessions ?? []) session.abort()
      this.#connections.delete(node)
    }
    const known = new Set(nodes.map(({ node }) => node))
    this.#nodes = sorted([...nodes, ...this.#nodes.filter(({ node }) => !known.has(node))])
  }

  clientUrl(node: number): string | undefined {
    return this.nodes.find(entry => entry.node === node)?.clientUrl
  }

  /** Clients for another node. @throws MillraceError UNREACHABLE if the node is unknown */
  clients(node: number): PeerClients {
    const known = this.#connections.get(node)
    if (known !== undefined) return known.clients
    const url = this.clientUrl(node)
    if (url === undefined || this.#closed)
      throw new MillraceError('UNREACHABLE', `node ${node} is not in cluster.nodes of node ${this.self}`)
    const credentials = (this.#tls?.credentialsFor(node) as Credentials | undefined) ?? new Credentials()
    const connection = connect(this.#tls?.dialledUrl(url) ?? url, credentials, this.self)
    this.#connections.set(node, connection)
    return connection.clients
  }

  close(): void {
    this.#closed = true
    for (const { sessions } of this.#connections.values()) for (const session of sessions) session.abort()
    this.#connections.clear()
  }

  #advertised(nodes: readonly ClusterNodeConfig[]): readonly ClusterNodeConfig[] {
    const tls = this.#tls
    return sorted(tls === undefined ? nodes : nodes.map(n => ({ ...n, clientUrl: tls.advertisedUrl(n.clientUrl) })))
  }
}

function sorted(nodes: readonly ClusterNodeConfig[]): readonly ClusterNodeConfig[] {
  return nodes.toSorted((a, b) => a.node - b.node)
}

function connect(url: string, credentials: Credentials, self: number): Connection {
  const sessions: PeerSessions[] = []
  const addTransport = (): Transport => {
    const pings = { pingIntervalMs: 10_000, pingTimeoutMs: 5_000 }
    const session = new PeerSessions(url, pings, credentials.http2Options(url))
    sessions.push(session)
    return transportOver(session, url, self)
  }
  const transport = addTransport()
  const forReads = Array.from({ length: READ_CONNECTIONS }, addTransport)
  const readers = forReads.map(readerOver)
  const members = forReads.map(each => createClient(GroupService, each))
  let reads = 0
  return {
    sessions,
    clients: {
      log: createClient(LogService, transport),
      read: (request, signal) => {
        const leastUsed = readers.reduce((least, reader) => (reader.reads < least.reads ? reader : least))
        if (leastUsed.reads < READS_PER_CONNECTION) return countedRead(leastUsed, request, signal)
        readers.push(readerOver(addTransport()))
        return countedRead(readers.at(-1)!, request, signal)
      },
      nextForMember: () => members[reads++ % READ_CONNECTIONS]!,
      cluster: createClient(ClusterService, transport),
      streams: createClient(StreamLeaderService, transport),
      call: async (method, request, { signal, timeoutMs, waits = false }) => {
        const over = waits ? forReads[reads++ % READ_CONNECTIONS]! : transport
        const { message } = await over.unary(method, signal, timeoutMs, undefined, request)
        return message as AnswerOf<typeof method>
      },
    },
  }
}

interface Reader {
  readonly client: Client<typeof LogService>
  /** Number of open reads on this connection. */
  reads: number
}

function readerOver(transport: Transport): Reader {
  return { client: createClient(LogService, transport), reads: 0 }
}

function countedRead(reader: Reader, request: ReadRequest, signal: AbortSignal): AsyncIterator<ReadResponse> {
  const responses = reader.client.read(request, { signal })[Symbol.asyncIterator]()
  let isOpen = true
  const end = (): void => {
    if (isOpen) reader.reads--
    isOpen = false
    signal.removeEventListener('abort', end)
  }
  reader.reads++
  signal.addEventListener('abort', end)
  return {
    next: async () => {
      try {
        const result = await responses.next()
        if (result.done) end()
        return result
      } catch (error) {
        end()
        throw error
      }
    },
  }
}

function transportOver(sessions: PeerSessions, url: string, self: number): Transport {
  return createConnectTransport({
    baseUrl: url,
    httpVersion: '2',
    sessionManager: sessions,
    acceptCompression: [],
    readMaxBytes: READ_BYTES_MAX,
    interceptors: [
      next => request => {
        request.header.set(FORWARDED_HEADER, String(self))
        return next(request)
      },
    ],
  })
}
