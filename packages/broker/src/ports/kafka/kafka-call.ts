/** What the handlers of Kafka requests share. */
import type { Api, DraftOf, MessageOf } from '@millrace/kafka'
import type { CallRights } from '../../access/call-rights.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { Effort } from './effort.ts'
import type { GroupCoordinator } from './group-coordinator.ts'
import type { KafkaAddresses } from './kafka-addresses.ts'
import type { CompressedFrames } from './records/compressed-frames.ts'
import type { RequestRoom } from './request-room.ts'
import type { Turns } from './turns.ts'

/** The node, as Kafka clients see it. */
export interface KafkaNode {
  readonly context: BrokerContext
  readonly addresses: KafkaAddresses
  readonly coordinator: GroupCoordinator
  readonly compressedFrames: CompressedFrames
  /** Whether topics are created when a client asks for them. */
  readonly createsTopics: boolean
  /** Says, now and then, why clients get no topics. */
  readonly logWaiting: (reason: string) => void
}

export interface KafkaCall {
  readonly node: KafkaNode
  readonly access: CallRights
  readonly version: number
  /** '': the client did not say it. */
  readonly clientId: string
  /** Of the connection, for its appends. */
  readonly turns: Turns
  /** Of the connection, for requests that follow each other without a pause. */
  readonly effort?: Effort
  /** Undefined: the call came over no connection, and nothing is counted. */
  readonly room?: RequestRoom
  /** Fires when the connection is closed, or the node stops. */
  readonly signal: AbortSignal
}

/** Answers a request. Undefined: the client expects no answer. */
export type HandlerOf<T> =
  T extends Api<infer Q, infer A>
    ? (call: KafkaCall, request: MessageOf<Q>) => Promise<DraftOf<A> | undefined> | DraftOf<A>
    : never

/** Ends the connection instead of an answer: it is how the protocol reports what has none. */
export class ConnectionEnd extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'ConnectionEnd'
  }
}
