/** How unary methods are called, by clients and by handlers that need another method. `calls/` has what happens then. */
import type { DescMethodUnary, MessageInitShape, MessageShape } from '@bufbuild/protobuf'
import type { Partition, TopicInfo } from '@millrace/topics'
import type { CallRights } from '../../access/call-rights.ts'
import type { BrokerContext } from './broker-context.ts'

export type RequestOf<M extends DescMethodUnary> = MessageShape<M['input']>
export type AnswerOf<M extends DescMethodUnary> = MessageShape<M['output']>

export interface CallOptions {
  /** Who calls. Default: this node itself, which may do everything. */
  readonly access?: CallRights
  /** Default: fires when the node stops. */
  readonly signal?: AbortSignal
  /** In terms of `performance.now()`. The limit of the method is never exceeded. */
  readonly deadline?: number
  /** Another node passes the call on: it is answered here or refused. */
  readonly forwarded?: boolean
  readonly whenLost?: WhenLost
}

/**
 * Calls `lost` when it is known that the caller does not get the answer. For answers that have an effect, such as records
 * that nobody else gets.
 */
export type WhenLost = (lost: () => void) => void

/** Runs a method on the node where it belongs. @throws MillraceError */
export type NodeCall = <M extends DescMethodUnary>(
  method: M,
  request: MessageInitShape<M['input']>,
  options?: CallOptions,
) => Promise<AnswerOf<M>>

/** What the handler of a method knows of its call. */
export interface HandledCall {
  /** Undefined: a node itself calls. */
  readonly access: CallRights | undefined
  readonly signal: AbortSignal
  readonly deadline: number
  readonly forwarded: boolean
  readonly whenLost: WhenLost
}

/** Answers a call on this node. @throws MillraceError */
export type Handler<M extends DescMethodUnary> = (
  context: BrokerContext,
  request: RequestOf<M>,
  call: HandledCall,
) => Promise<MessageInitShape<M['output']>> | MessageInitShape<M['output']>

/** A call that may run on another node. */
export interface PlacedCall<M extends DescMethodUnary> extends HandledCall {
  /** Calls the same method on another node, which answers it or refuses. @throws MillraceError */
  pass(node: number, request: MessageInitShape<M['input']>, options?: PassOptions): Promise<AnswerOf<M>>
}

interface PassOptions {
  readonly signal?: AbortSignal
  /** Default: until the deadline of the call. */
  readonly timeoutMs?: number
  /** @see Forwarder.runInBackground */
  readonly isBackground?: boolean
}

/** Answers a call, wherever that is done. @throws MillraceError */
export type Run<M extends DescMethodUnary> = (
  context: BrokerContext,
  request: RequestOf<M>,
  call: PlacedCall<M>,
) => Promise<MessageInitShape<M['output']>> | MessageInitShape<M['output']>

/** A method that does something in partitions, each on the node that leads it. */
export interface PartitionMethod<M extends DescMethodUnary> {
  /** It is also answered for a partition that has halted. Default: false. */
  readonly isRead?: boolean
  /**
   * Partitions call it, one call at a time for each other one: see `Forwarder.runInBackground`. They repeat it after waits of
   * their own, so a call makes one attempt. Default: false.
   */
  readonly isBackground?: boolean
  /** Checks the request, and divides it into one for each partition. */
  readonly split: (context: BrokerContext, request: RequestOf<M>) => Promise<PartitionRequests<M>>
  /** Answers the request for one partition, which this node leads. */
  readonly handle: (
    context: BrokerContext,
    partition: Partition,
    request: RequestOf<M>,
    call: HandledCall,
  ) => Promise<MessageInitShape<M['output']>>
  /** Combines the answers, which are in the order of the requests. */
  readonly join: (answers: readonly MessageInitShape<M['output']>[]) => MessageInitShape<M['output']>
}

interface PartitionRequests<M extends DescMethodUnary> {
  readonly topic: TopicInfo
  readonly requests: ReadonlyMap<number, RequestOf<M>>
}

/** A read of partitions for which each node is asked once, about all that it leads. */
export interface LeaderWiseRead<M extends DescMethodUnary> {
  /** Checks the request, and says which partitions it means: at least one. */
  readonly split: (context: BrokerContext, request: RequestOf<M>) => Promise<ReadPartitions<M>>
  /** Answers the request for partitions that this node leads, or that have halted. */
  readonly handle: (
    context: BrokerContext,
    partitions: readonly Partition[],
    request: RequestOf<M>,
  ) => Promise<MessageInitShape<M['output']>>
  /** Combines answers, which are in no order. */
  readonly join: (answers: readonly MessageInitShape<M['output']>[]) => MessageInitShape<M['output']>
}

interface ReadPartitions<M extends DescMethodUnary> {
  readonly topic: TopicInfo
  readonly partitions: readonly number[]
  readonly requestFor: (partitions: readonly number[]) => RequestOf<M>
}

/** A method whose answer each node knows a part of. */
export interface SharedMethod<M extends DescMethodUnary> {
  /** What this node knows. */
  readonly handle: (context: BrokerContext, request: RequestOf<M>, call: HandledCall) => Promise<AnswerOf<M>>
  /** Nodes that know what is missing in the answer. */
  readonly others: (context: BrokerContext, own: AnswerOf<M>, request: RequestOf<M>) => readonly number[]
  /** Combines the answers. Some may be missing. */
  readonly join: (
    context: BrokerContext,
    request: RequestOf<M>,
    answers: readonly [own: AnswerOf<M>, ...others: AnswerOf<M>[]],
  ) => MessageInitShape<M['output']>
}
