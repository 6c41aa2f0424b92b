/**
 * The gRPC transport. Routes each message by type: requests to the connection that this node opened to the peer, and
 * responses to the stream that the peer opened.
 *
 * Never blocks, and all queues are bounded. A message that does not fit or cannot be delivered is reported through
 * `unreachable`.
 */

import { logVerbosity, setLogVerbosity } from '@grpc/grpc-js'
import type { Message } from '@millrace/raft-core'
import { FEATURE_LEVEL } from '@millrace/record'
import { clearImmediate, setImmediate } from '@millrace/record/real-timers'
import type { NodeEvent } from '../../base/node-event.ts'
import { ReportOnce } from '../../base/report-once.ts'
import { systemRandomInt } from '../../base/system-clock.ts'
import type { FrameAnswer, FrameRequest } from '../frame-calls.ts'
import type { SnapshotCall, SnapshotCallEvents, SnapshotOffer } from '../snapshot-calls.ts'
import type { StateAnswer, StateRequest } from '../state-calls.ts'
import type { GroupMessage, GroupPresence, KnownLevel, QuietBeat, Transport, TransportHandler } from '../transport.ts'
import { decodeAppendResponses, decodeAppends, encodeAppends } from '../wire/append-codec.ts'
import {
  type ControlBatch,
  decodeHeartbeatResponses,
  decodeHeartbeats,
  encodeHeartbeats,
} from '../wire/control-codec.ts'
import { encodeHello, levelIn, type PeerIdentity, refuseLevel } from '../wire/handshake.ts'
import { requestFrames } from './calls/frames-call.ts'
import { requestPresence } from './calls/presence-call.ts'
import { type CalledPeer, SnapshotClient } from './calls/snapshot-client.ts'
import { requestState } from './calls/state-call.ts'
import { VoteCaller } from './calls/vote-calls.ts'
import { PeerConnection, REDIAL_MS_MAX } from './peer-connection.ts'
import { type CheckedSecurity, checkedSecurity, type PeerSecurity } from './server/peer-security.ts'
import { NotStartedError, PeerServer } from './server/peer-server.ts'
import { KEEPALIVE_MS } from './server/peer-service.ts'
import { channelCredentials } from './tls-channel.ts'

/** Options of `createGrpcTransport`. */
export interface GrpcTransportOptions {
  /** Id of this node, unique in the cluster. */
  readonly nodeId: number
  /** The cluster's id, the same on all of its nodes. */
  readonly clusterId: string
  /** A positive safe integer that identifies this run of the process. Default: random. */
  readonly incarnation?: number
  /** The address to listen on. Default: 127.0.0.1 and any free port. */
  readonly listen?: {
    /** The host name or IP address. Default 127.0.0.1. */
    readonly host?: string
    /** The port. Default 0, which selects any free port. */
    readonly port?: number
  }
  /** The URL at which this node serves clients. Peers get it from `callers`. Default: none. */
  readonly clientUrl?: string | undefined
  /** Address (`host:port`) of every other node. Add more with {@link GrpcTransport.addPeer}. */
  readonly peers: ReadonlyMap<number, string>
  /** Maximum bytes of entries queued for one peer. Default 64 MiB. */
  readonly appendQueueBytesMax?: number
  /** Maximum bytes of control messages queued for one peer. Default 4 MiB. */
  readonly controlQueueBytesMax?: number
  /** The feature level that this node reports. Default: that of this software, without holding the cluster back. */
  readonly level?: KnownLevel
  /** How long a vote call may take. Default 5,000, so that a late node still gets its responses. */
  readonly voteDeadlineMs?: number
  /** Interval and timeout of keepalive pings, in milliseconds. Default 3,000. */
  readonly keepaliveMs?: number
  /** TLS settings for peer connections. Default: plaintext. */
  readonly security?: PeerSecurity
  /** Uniform integer in [0, bound), for reconnect delays and the incarnation. Default: random. */
  readonly randomInt?: (bound: number) => number
  /** Receives operational log events, such as an unreachable peer. Default: they are dropped. */
  readonly log?: (event: NodeEvent) => void
}

/** A transport that connects nodes over gRPC. */
export interface GrpcTransport extends Transport {
  levelOf(node: number): KnownLevel | undefined
  requireLevel(level: number): void
  troubleWith(node: number): string | undefined
  /** The listening port, once the transport has started. */
  readonly port: number
  /** Connects to a new node, or to one that has moved. Does nothing if the address is unchanged. */
  addPeer(node: number, address: string): void
}

const APPEND_QUEUE_BYTES_MAX = 64 * 1024 * 1024
const CONTROL_QUEUE_BYTES_MAX = 4 * 1024 * 1024
const VOTE_DEADLINE_MS = 5_000
/** How long a voter keeps a vote call open for responses. Later ones take the heartbeat stream. */
const VOTE_WINDOW_MS = 500

/** Creates a transport that connects nodes over gRPC. It listens once it is started. */
export function createGrpcTransport(options: GrpcTransportOptions): GrpcTransport {
  return new PeerTransport(options)
}

/** The connection on which a message is sent. */
type Route = 'appends' | 'control' | 'votes' | 'appendAnswers' | 'controlAnswers' | 'voteAnswers'

const ROUTES: Readonly<Record<Message['type'], Route | undefined>> = {
  append: 'appends',
  appendResponse: 'appendAnswers',
  heartbeat: 'control',
  timeoutNow: 'control',
  readIndex: 'control',
  heartbeatResponse: 'controlAnswers',
  readIndexResponse: 'controlAnswers',
  vote: 'votes',
  preVote: 'votes',
  voteResponse: 'voteAnswers',
  preVoteResponse: 'voteAnswers',
  snapshot: undefined,
  propose: undefined,
  transferLeader: undefined,
  storageAppended: undefined,
  storageApplied: undefined,
}

interface Peer extends CalledPeer {
  readonly connection: PeerConnection
  readonly voteCaller: VoteCaller
}

class PeerTransport implements GrpcTransport {
  readonly clusterId: string
  readonly callersWithinMs: number
  readonly #options: GrpcTransportOptions
  readonly #security: CheckedSecurity | undefined
  readonly #self: PeerIdentity
  readonly #server: PeerServer
  readonly #peers = new Map<number, Peer>()
  readonly #snapshotCalls = new Set<SnapshotClient>()
  readonly #levels = new Map<number, KnownLevel>()
  readonly #once: ReportOnce
  readonly #callers = new Map<number, string>()
  #levelInForce = 1
  #listening: Promise<void> | undefined
  #closing: Promise<void> | undefined
  #isStarted = false
  #handler: TransportHandler | undefined

  constructor(options: GrpcTransportOptions) {
    // grpc-js would write to stderr; important events are reported through `log`.
    setLogVerbosity(logVerbosity.NONE)
    this.#options = options
    this.#security = options.security && checkedSecurity(options.security)
    this.#once = new ReportOnce(event => options.log?.(event))
    const randomInt = options.randomInt ?? systemRandomInt
    const incarnation = options.incarnation ?? 1 + randomInt(Number.MAX_SAFE_INTEGER - 1)
    const { clusterId, nodeId, clientUrl, level = { known: FEATURE_LEVEL, holds: false } } = options
    this.clusterId = clusterId
    this.callersWithinMs = (options.listen?.port ?? 0) === 0 ? 0 : REDIAL_MS_MAX
    this.#self = { clusterId, nodeId, incarnation, level, clientUrl }
    this.#server = new PeerServer({
      self: this.#self,
      host: options.listen?.host ?? '127.0.0.1',
      port: options.listen?.port ?? 0,
      keepaliveMs: options.keepaliveMs ?? KEEPALIVE_MS,
      security: this.#security,
      queueBytesMax: options.controlQueueBytesMax ?? CONTROL_QUEUE_BYTES_MAX,
      voteWindowMs: Math.min(VOTE_WINDOW_MS, (options.voteDeadlineMs ?? VOTE_DEADLINE_MS) / 2),
      decodeAppends: (fromNode, bytes) =>
        decodeAppends(bytes, (group, reason) => this.#corrupt(fromNode, group, reason)),
      decodeControl: decodeHeartbeats,
      receive: (fromNode, batch) => this.#receive(fromNode, batch),
      describeGroup: group => {
        if (this.#handler === undefined) throw new Error('the node is stopping')
        return this.#handler.describeGroup(group)
      },
      framesAsked: async (fromNode, request) => {
        if (this.#handler === undefined) throw new Error('the node is stopping')
        return await this.#handler.framesAsked(fromNode, request)
      },
      stateAsked: (fromNode, request) => {
        if (this.#handler === undefined) throw new Error('the node is stopping')
        return this.#handler.stateAsked(fromNode, request)
      },
      snapshotOffered: (fromNode, offer, answer) => {
        if (this.#handler === undefined) throw new Error('the node is stopping')
        return this.#handler.snapshotOffered(fromNode, offer, answer)
      },
      levelInForce: () => this.#levelInForce,
      greeting: node => this.#handler?.greeting?.(node),
      saw: hello => {
        if (!this.#isStarted) {
          this.#callers.set(hello.fromNode, hello.clientUrl)
          throw new NotStartedError('it takes no part in the cluster yet')
        }
        this.#handler?.greeted?.(hello.fromNode, hello)
        this.#levels.set(hello.fromNode, levelIn(hello))
        this.#peers.get(hello.fromNode)?.connection.incarnationSeen(hello.incarnation)
      },
      ended: node => this.#peers.get(node)?.connection.incomingEnded(),
      refused: reason => this.#reportOnce('warn', `refused a peer: ${reason}`),
    })
  }

  get port(): number {
    return this.#server.port
  }

  async callers(): Promise<ReadonlyMap<number, string>> {
    await this.#listen()
    return this.#callers
  }

  async start(handler: TransportHandler): Promise<void> {
    this.#handler = handler
    this.#isStarted = true
    await this.#listen()
    for (const [node, address] of this.#options.peers) this.addPeer(node, address)
  }

  addPeer(node: number, address: string): void {
    if (node === this.#options.nodeId || this.#peers.get(node)?.address === address) return
    this.#peers.get(node)?.connection.close()
    const hello = (): Buffer => encodeHello(this.#self, node, this.#handler?.greeting?.(node))
    const receive = (batch: ControlBatch): void => this.#receive(node, batch)
    const { clusterId } = this.#options
    const credentials = channelCredentials(this.#security, { clusterId, node })
    const connection = new PeerConnection({
      address,
      credentials,
      hello,
      keepaliveMs: this.#options.keepaliveMs ?? KEEPALIVE_MS,
      appends: {
        queueBytesMax: this.#options.appendQueueBytesMax ?? APPEND_QUEUE_BYTES_MAX,
        encode: encodeAppends,
        decode: bytes => ({ messages: decodeAppendResponses(bytes), beat: undefined }),
      },
      control: {
        queueBytesMax: this.#options.controlQueueBytesMax ?? CONTROL_QUEUE_BYTES_MAX,
        encode: encodeHeartbeats,
        decode: decodeHeartbeatResponses,
      },
      randomInt: this.#options.randomInt ?? systemRandomInt,
      receive,
      greeted: welcome => {
        this.#handler?.greeted?.(node, welcome)
        const level = levelIn(welcome)
        this.#levels.set(node, level)
        return refuseLevel(node, level.known, this.#levelInForce)
      },
      connected: () => this.#handler?.connected(node),
      unreachable: () => this.#handler?.unreachable(node),
      gone: () => this.#handler?.gone(node),
      missing: reason =>
        this.#options.log?.({ level: 'warn', message: `node ${node} cannot be reached at ${address}: ${reason}` }),
      refused: reason => this.#reportOnce('error', `node ${node} at ${address} refused this node: ${reason}`),
    })
    const voteCaller = new VoteCaller(this.#options.voteDeadlineMs ?? VOTE_DEADLINE_MS, messages =>
      receive({ messages, beat: undefined }),
    )
    this.#peers.set(node, { address, credentials, hello, connection, voteCaller })
    connection.connect()
  }

  send(toNode: number, messages: readonly GroupMessage[]): void {
    const routes = new Map<Route, GroupMessage[]>()
    for (const message of messages) {
      const route = ROUTES[message.message.type]
      if (route === undefined) {
        this.#reportOnce('error', `messages of type ${message.message.type} cannot be sent by this version`)
        continue
      }
      const same = routes.get(route)
      if (same === undefined) routes.set(route, [message])
      else same.push(message)
    }
    let delivered = true
    for (const [route, same] of routes) delivered = this.#sendBy(route, toNode, same) && delivered
    if (!delivered) setImmediate(() => this.#handler?.unreachable(toNode))
  }

  sendBeat(toNode: number, beat: QuietBeat): void {
    const delivered = beat.answer
      ? this.#server.sendControlResponses(toNode, [beat])
      : this.#peers.get(toNode)?.connection.sendControl([beat])
    if (delivered !== true) setImmediate(() => this.#handler?.unreachable(toNode))
  }

  offerSnapshot(toNode: number, offer: SnapshotOffer, events: SnapshotCallEvents): SnapshotCall {
    const peer = this.#handler === undefined ? undefined : this.#peers.get(toNode)
    if (peer !== undefined) {
      const closed = (ended: SnapshotClient): void => void this.#snapshotCalls.delete(ended)
      const call = new SnapshotClient(peer, offer, events, closed)
      this.#snapshotCalls.add(call)
      return call
    }
    const timer = setImmediate(() => events.ended(`node ${toNode} cannot be called`))
    return { send: () => undefined, close: () => clearImmediate(timer) }
  }

  async describeGroup(node: number, group: number): Promise<GroupPresence> {
    const peer = this.#peers.get(node)
    const client = peer?.connection.client
    if (peer === undefined || client === undefined) throw new Error(`node ${node} is not connected`)
    return await requestPresence(client, peer.hello(), group)
  }

  async fetchFrames(node: number, request: FrameRequest): Promise<FrameAnswer> {
    const peer = this.#peers.get(node)
    const client = peer?.connection.longCalls
    if (peer === undefined || client === undefined) throw new Error(`node ${node} is not connected`)
    return await requestFrames(client, peer.hello(), request)
  }

  async fetchState(node: number, request: StateRequest): Promise<StateAnswer> {
    const peer = this.#peers.get(node)
    const client = peer?.connection.client
    if (peer === undefined || client === undefined) throw new Error(`node ${node} is not connected`)
    return await requestState(client, peer.hello(), request)
  }

  isConnected(node: number): boolean {
    return this.#peers.get(node)?.connection.isUp ?? false
  }

  levelOf(node: number): KnownLevel | undefined {
    return this.#levels.get(node)
  }

  requireLevel(level: number): void {
    this.#levelInForce = Math.max(level, this.#levelInForce)
  }

  troubleWith(node: number): string | undefined {
    const peer = this.#peers.get(node)
    const reason = peer?.connection.lastFailure
    return reason === undefined ? undefined : `${peer?.address}: ${reason}`
  }

  queuedBytes(node: number): number {
    return (this.#peers.get(node)?.connection.queuedBytes ?? 0) + this.#server.queuedBytes(node)
  }

  async close(): Promise<void> {
    this.#handler = undefined
    for (const { connection } of this.#peers.values()) connection.close()
    for (const call of [...this.#snapshotCalls]) call.end('the node is stopping')
    this.#closing ??= this.#server.close()
    await this.#closing
  }

  #listen(): Promise<void> {
    this.#listening ??= this.#server.listen()
    return this.#listening
  }

  #sendBy(route: Route, toNode: number, messages: readonly GroupMessage[]): boolean {
    const peer = this.#peers.get(toNode)
    switch (route) {
      case 'appends':
        return peer?.connection.sendAppends(messages) ?? false
      case 'control':
        return peer?.connection.sendControl(messages) ?? false
      case 'votes': {
        const client = peer?.connection.client
        return peer !== undefined && client !== undefined && peer.voteCaller.ask(client, peer.hello(), messages)
      }
      case 'appendAnswers':
        return this.#server.sendAppendResponses(toNode, messages)
      case 'controlAnswers':
        return this.#server.sendControlResponses(toNode, messages)
      case 'voteAnswers':
        this.#server.sendVoteResponses(toNode, messages)
        return true
    }
  }

  #receive(node: number, { messages, beat }: ControlBatch): void {
    if (messages.length > 0) this.#handler?.receive(node, messages)
    if (beat !== undefined) this.#handler?.beat(node, beat)
  }

  #corrupt(node: number, group: number, reason: string): void {
    this.#options.log?.({
      level: 'error',
      group,
      message: `dropped an append of node ${node}: ${reason}`,
      details: { node },
    })
  }

  #reportOnce(level: NodeEvent['level'], message: string): void {
    this.#once.report({ level, message })
  }
}
