/**
 * The peer server: accepts peers' streams and calls, checks their identity, and sends this node's responses on the
 * streams that they opened.
 */

import {
  type handleBidiStreamingCall,
  type handleUnaryCall,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  status as StatusCode,
} from '@grpc/grpc-js'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { Greeting, GroupMessage, TransportHandler } from '../../transport.ts'
import { encodeAppendResponses } from '../../wire/append-codec.ts'
import { type ControlBatch, type ControlItem, decodeVotes, encodeHeartbeatResponses } from '../../wire/control-codec.ts'
import { decodeHello, encodeWelcome, type PeerHello, type PeerIdentity, refuseHello } from '../../wire/handshake.ts'
import { decodeFrameRequest, encodeFrameAnswer } from '../calls/frames-call.ts'
import { decodeRequest, encodePresence } from '../calls/presence-call.ts'
import { decodeStateRequest, encodeStateAnswer } from '../calls/state-call.ts'
import { VoteAnswers } from '../calls/vote-calls.ts'
import { widenServerWindow } from '../flow-control.ts'
import { StreamQueue } from '../stream-queue.ts'
import { PeerListener } from './peer-listener.ts'
import { type CheckedSecurity, refuseCaller } from './peer-security.ts'
import { keepalive, PEER_METHODS, SERVER_OPTIONS } from './peer-service.ts'
import { SnapshotServer } from './snapshot-server.ts'

export interface PeerServerOptions {
  readonly self: PeerIdentity
  readonly host: string
  readonly port: number
  readonly keepaliveMs: number
  readonly security: CheckedSecurity | undefined
  readonly queueBytesMax: number
  readonly voteWindowMs: number
  readonly decodeAppends: (fromNode: number, bytes: Uint8Array) => GroupMessage[]
  readonly decodeControl: (bytes: Uint8Array) => ControlBatch
  readonly receive: (fromNode: number, batch: ControlBatch) => void
  readonly snapshotOffered: TransportHandler['snapshotOffered']
  readonly describeGroup: TransportHandler['describeGroup']
  readonly framesAsked: TransportHandler['framesAsked']
  readonly stateAsked: TransportHandler['stateAsked']
  /** Feature level of the cluster. */
  readonly levelInForce: () => number
  readonly greeting: (toNode: number) => Greeting | undefined
  /** Called with each accepted peer handshake. @throws NotStartedError to refuse the call for now */
  readonly saw: (hello: PeerHello) => void
  /** Called when a stream from `node` has ended. */
  readonly ended: (node: number) => void
  readonly refused: (reason: string) => void
}

/** The two gRPC streams of a peer: one for appends, one for control messages. */
type Kind = 'appends' | 'control'
type Call = ServerDuplexStream<Buffer, Buffer>
/** A server call of any gRPC method. */
type AnyCall = Pick<Call, 'getAuthContext'>

const CLOSE_MS_MAX = 1_000

/** Refuses a call to a node that only listens for its callers. */
export class NotStartedError extends Error {}

export class PeerServer {
  readonly #options: PeerServerOptions
  readonly #server: Server
  /** Accepts connections when TLS is configured. */
  readonly #listener: PeerListener | undefined
  readonly #votes: VoteAnswers
  readonly #snapshots: SnapshotServer
  /**
   * Response queues by node, each on the stream on which the node was last heard. The newest stream is not always the one
   * in use: the hello of an abandoned attempt to connect can arrive after that of the next attempt.
   */
  readonly #answers = {
    appends: new Map<number, StreamQueue<GroupMessage>>(),
    control: new Map<number, StreamQueue<ControlItem>>(),
  }
  readonly #calls = new Set<Call>()
  #port = 0

  constructor(options: PeerServerOptions) {
    this.#options = options
    this.#votes = new VoteAnswers(options.voteWindowMs)
    this.#snapshots = new SnapshotServer({
      self: options.self,
      greet: (call, bytes) => this.#greet(call, bytes),
      offered: options.snapshotOffered,
    })
    this.#server = new Server({ ...SERVER_OPTIONS, ...keepalive(options.keepaliveMs) })
    widenServerWindow(this.#server)
    const { self, security, refused } = options
    if (security !== undefined) {
      const { injectConnection } = this.#server.createConnectionInjector(ServerCredentials.createInsecure())
      this.#listener = new PeerListener({ self, security, accepted: injectConnection, refused })
    }
    this.#server.addService(PEER_METHODS, {
      appendEntries: this.#streamHandler('appends'),
      heartbeat: this.#streamHandler('control'),
      requestVote: this.#voteHandler(),
      installSnapshot: this.#snapshots.handler,
      describePresence: this.#describeHandler(),
      fetchFrames: this.#framesHandler(),
      fetchState: this.#stateHandler(),
    })
  }

  /** The listening port, or 0 before `listen`. */
  get port(): number {
    return this.#port
  }

  /** @throws Error naming the address when it cannot be listened on */
  async listen(): Promise<void> {
    const { host, port } = this.#options
    const address = `${host.includes(':') ? `[${host}]` : host}:${port}`
    try {
      this.#port = await (this.#listener === undefined ? this.#bind(address) : this.#listener.listen(host, port))
    } catch (error) {
      throw listenError(address, error)
    }
  }

  /** @returns false if the node has no open stream, or its send queue is full */
  sendAppendResponses(toNode: number, messages: readonly GroupMessage[]): boolean {
    return this.#answers.appends.get(toNode)?.push(messages) ?? false
  }

  sendControlResponses(toNode: number, items: readonly ControlItem[]): boolean {
    return this.#answers.control.get(toNode)?.push(items) ?? false
  }

  sendVoteResponses(toNode: number, messages: readonly GroupMessage[]): void {
    const late = this.#votes.take(toNode, messages)
    if (late.length > 0) this.sendControlResponses(toNode, late)
  }

  queuedBytes(node: number): number {
    return (this.#answers.appends.get(node)?.queuedBytes ?? 0) + (this.#answers.control.get(node)?.queuedBytes ?? 0)
  }

  /**
   * Stops listening, then ends all open calls. Without channelz, grpc-js 1.14 keeps no list of sessions for
   * `forceShutdown` to destroy, so connections close only when their streams end.
   */
  async close(): Promise<void> {
    const callsEnded = this.#endCalls()
    await (this.#listener?.close(callsEnded) ?? callsEnded)
  }

  #bind(address: string): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.bindAsync(address, ServerCredentials.createInsecure(), (error, bound) => {
        if (error === null) resolve(bound)
        else reject(error)
      })
    })
  }

  #endCalls(): Promise<void> {
    return new Promise(resolve => {
      const timer = setTimeout(() => {
        this.#server.forceShutdown()
        resolve()
      }, CLOSE_MS_MAX)
      this.#server.tryShutdown(() => {
        clearTimeout(timer)
        resolve()
      })
      this.#votes.close()
      this.#snapshots.close()
      for (const call of this.#calls) {
        call.emit('error', { code: StatusCode.UNAVAILABLE, details: 'the node is stopping' })
      }
    })
  }

  #streamHandler(kind: Kind): handleBidiStreamingCall<Buffer, Buffer> {
    return call => {
      let hello: PeerHello | undefined
      let route: AnswerRoute | undefined
      this.#calls.add(call)
      const end = (): void => {
        if (!this.#calls.delete(call) || hello === undefined) return
        route?.close()
        this.#options.ended(hello.fromNode)
      }
      const refuse = (error: unknown): void => {
        end()
        call.emit('error', refusal(error))
      }
      call.on('data', (bytes: Buffer) => {
        try {
          if (hello !== undefined) {
            route?.select()
            return this.#receive(kind, hello.fromNode, bytes)
          }
          hello = this.#greet(call, bytes)
          route = this.#openRoute(kind, hello.fromNode, call)
          route.select()
          call.write(encodeWelcome(this.#options.self, hello, this.#options.greeting(hello.fromNode)))
        } catch (error) {
          refuse(error)
        }
      })
      call.on('end', () => {
        end()
        call.end()
      })
      call.on('cancelled', end)
      call.on('close', end)
    }
  }

  #openRoute(kind: Kind, fromNode: number, call: Call): AnswerRoute {
    const { queueBytesMax } = this.#options
    const write = (bytes: Buffer, flushed: () => void): void => void call.write(bytes, () => flushed())
    if (kind === 'appends') {
      const queue = new StreamQueue<GroupMessage>({ queueBytesMax, encode: encodeAppendResponses, write })
      return answerRoute(this.#answers.appends, fromNode, queue)
    }
    const queue = new StreamQueue<ControlItem>({ queueBytesMax, encode: encodeHeartbeatResponses, write })
    return answerRoute(this.#answers.control, fromNode, queue)
  }

  #receive(kind: Kind, fromNode: number, bytes: Buffer): void {
    const { decodeAppends, decodeControl, receive } = this.#options
    if (kind === 'control') receive(fromNode, decodeControl(bytes))
    else receive(fromNode, { messages: decodeAppends(fromNode, bytes), beat: undefined })
  }

  #voteHandler(): handleUnaryCall<Buffer, Buffer> {
    return (call, answer) => {
      try {
        const hello = this.#greet(call, call.request)
        const votes = decodeVotes(call.request)
        this.#votes.expect(hello.fromNode, votes, encodeWelcome(this.#options.self, hello), answer)
        this.#options.receive(hello.fromNode, { messages: votes, beat: undefined })
      } catch (error) {
        answer(refusal(error))
      }
    }
  }

  #describeHandler(): handleUnaryCall<Buffer, Buffer> {
    return (call, answer) => {
      try {
        this.#greet(call, call.request)
        answer(null, encodePresence(this.#options.describeGroup(decodeRequest(call.request))))
      } catch (error) {
        answer(refusal(error))
      }
    }
  }

  #framesHandler(): handleUnaryCall<Buffer, Buffer> {
    return (call, answer) => {
      const run = async (): Promise<Buffer> => {
        const { fromNode } = this.#greet(call, call.request)
        return encodeFrameAnswer(await this.#options.framesAsked(fromNode, decodeFrameRequest(call.request)))
      }
      run().then(
        bytes => answer(null, bytes),
        (error: unknown) => answer(refusal(error)),
      )
    }
  }

  #stateHandler(): handleUnaryCall<Buffer, Buffer> {
    return (call, answer) => {
      try {
        const { fromNode } = this.#greet(call, call.request)
        answer(null, encodeStateAnswer(this.#options.stateAsked(fromNode, decodeStateRequest(call.request))))
      } catch (error) {
        answer(refusal(error))
      }
    }
  }

  /**
   * Reads and checks the handshake message that starts every call.
   *
   * @throws Error if the call is not for this node, or not from the node that it names
   */
  #greet(call: AnyCall, bytes: Uint8Array): PeerHello {
    const { self, security, levelInForce, refused, saw } = this.#options
    const hello = decodeHello(bytes)
    const certificate = call.getAuthContext().sslPeerCertificate
    // When TLS is required every open connection has a certificate, so a missing one means that it has closed.
    if (certificate === undefined && security?.mode === 'require') throw new Error('the connection is closed')
    const reason = refuseHello(self, hello, levelInForce()) ?? refuseCaller(hello, certificate)
    if (reason !== undefined || hello === undefined) {
      refused(reason ?? 'no hello')
      throw new Error(reason)
    }
    saw(hello)
    return hello
  }
}

/** The send queue of one stream that a peer has opened. */
interface AnswerRoute {
  /** Sends the peer's responses on this stream from now on, unless it is closed. */
  select(): void
  close(): void
}

function answerRoute<T extends ControlItem>(
  queues: Map<number, StreamQueue<T>>,
  node: number,
  queue: StreamQueue<T>,
): AnswerRoute {
  let isClosed = false
  return {
    select() {
      if (!isClosed) queues.set(node, queue)
    },
    close() {
      isClosed = true
      queue.close()
      if (queues.get(node) === queue) queues.delete(node)
    },
  }
}

/** Refuses a call, with FAILED_PRECONDITION if a retry would not help. */
function refusal(error: unknown): { code: number; details: string } {
  const details = error instanceof Error ? error.message : String(error)
  return { code: error instanceof NotStartedError ? StatusCode.UNAVAILABLE : StatusCode.FAILED_PRECONDITION, details }
}

function listenError(address: string, error: unknown): Error {
  const message = error instanceof Error ? error.message : String(error)
  const reason = message.includes('EADDRINUSE') ? 'the port is in use by another process' : message
  return new Error(`cannot listen for peers on ${address}: ${reason}`, { cause: error })
}
