/** Types for handling unary methods. Routing is implemented in `calls/`. */
import type { DescMethodUnary, MessageInitShape } from '@bufbuild/protobuf'
import type { Partition, TopicInfo } from '@millrace/topics'
import type { CallRights } from '../../access/call-rights.ts'
import type { BrokerContext } from './broker-context.ts'
import type { AnswerOf, RequestOf, WhenLost } from './call-options.ts'

/** Waits and retries end this long before a call's deadline, so that their error still reaches the caller. */
export const ANSWER_MS = 100

/** Per-call context passed to a method's handler. */
export interface HandledCall {
  /** The caller's permissions. Undefined for a node's internal call. */
  readonly access: CallRights | undefined
  readonly signal: AbortSignal
  readonly deadline: number
  readonly forwarded: boolean
  readonly whenLost: WhenLost
}

/** Handles a unary call on this node. */
export type Handler<M extends DescMethodUnary> = (
  context: BrokerContext,
  request: RequestOf<M>,
  call: HandledCall,
) => Promise<MessageInitShape<M['output']>> | MessageInitShape<M['output']>

/** A call that may run on another node. */
export interface RoutedCall<M extends DescMethodUnary> extends HandledCall {
  /** Forwards the call to another node, which serves or rejects it without forwarding again. */
  pass(node: number, request: MessageInitShape<M['input']>, options?: PassOptions): Promise<AnswerOf<M>>
}

interface PassOptions {
  readonly signal?: AbortSignal
  /** Timeout of the forwarded request. Default: the time left until the call's deadline. */
  readonly timeoutMs?: number
  /** Whether to send the call with `Forwarder.runInBackground`, exempt from the forwarding limits. */
  readonly isBackground?: boolean
}

/** Handles a unary call, forwarding it to other nodes if needed. */
export type Run<M extends DescMethodUnary> = (
  context: BrokerContext,
  request: RequestOf<M>,
  call: RoutedCall<M>,
) => Promise<MessageInitShape<M['output']>> | MessageInitShape<M['output']>

/** A method that is split by partition, with each part running on that partition's leader. */
export interface PartitionMethod<M extends DescMethodUnary> {
  /** Whether the method is a read, which a halted partition also serves. Default: false. */
  readonly isRead?: boolean
  /**
   * Whether this is an internal call between partitions, at most one in flight per pair (see
   * `Forwarder.runInBackground`). The sender has its own backoff, so routing makes one attempt. Default: false.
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
  /** Merges the partitions' responses, which are in the order of the requests. */
  readonly join: (answers: readonly MessageInitShape<M['output']>[]) => MessageInitShape<M['output']>
}

interface PartitionRequests<M extends DescMethodUnary> {
  readonly topic: TopicInfo
  readonly requests: ReadonlyMap<number, RequestOf<M>>
}

/** A multi-partition read that sends each node one request for all the partitions it leads. */
export interface PerLeaderRead<M extends DescMethodUnary> {
  /** Validates the request and resolves the partitions it refers to: at least one. */
  readonly split: (context: BrokerContext, request: RequestOf<M>) => Promise<ReadPartitions<M>>
  /** Answers the request for partitions that this node leads, or that have halted. */
  readonly handle: (
    context: BrokerContext,
    partitions: readonly Partition[],
    request: RequestOf<M>,
  ) => Promise<MessageInitShape<M['output']>>
  /** Merges the responses, whose order is unspecified. */
  readonly join: (answers: readonly MessageInitShape<M['output']>[]) => MessageInitShape<M['output']>
}

interface ReadPartitions<M extends DescMethodUnary> {
  readonly topic: TopicInfo
  readonly partitions: readonly number[]
  readonly requestFor: (partitions: readonly number[]) => RequestOf<M>
}

/** A scatter-gather method: each node knows part of the response. */
export interface ScatterGatherMethod<M extends DescMethodUnary> {
  /** Builds this node's part of the response. */
  readonly handle: (context: BrokerContext, request: RequestOf<M>, call: HandledCall) => Promise<AnswerOf<M>>
  /** Selects the other nodes to query in a scatter-gather RPC, given this node's own partial response. */
  readonly others: (context: BrokerContext, own: AnswerOf<M>, request: RequestOf<M>) => readonly number[]
  /** Whether clients find leaders through the response, so that a node keeps giving its part while it is removed. */
  readonly isForRouting?: true
  /** Merges the responses. Nodes that failed or timed out are omitted. */
  readonly join: (
    context: BrokerContext,
    request: RequestOf<M>,
    answers: readonly [own: AnswerOf<M>, ...others: AnswerOf<M>[]],
    call: HandledCall,
  ) => MessageInitShape<M['output']>
}
