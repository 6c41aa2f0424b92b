/**
 * The interface between nodes. A transport delivers the Raft messages of all groups at most once. While a connection
 * lasts, they stay in order per node pair and kind of traffic, such as appends, append responses or heartbeats. It does
 * not report individual losses, which Raft tolerates. Send queues are bounded by bytes; messages that do not fit are
 * dropped and reported through `unreachable`.
 */

import type { Message } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'
import type { FrameAnswer, FrameRequest } from './frame-calls.ts'
import type {
  IncomingSnapshot,
  SnapshotAnswer,
  SnapshotCall,
  SnapshotCallEvents,
  SnapshotOffer,
} from './snapshot-calls.ts'
import type { StateAnswer, StateRequest } from './state-calls.ts'

/** A Raft message with its group id. `append` messages carry encoded frames as payloads. */
export interface GroupMessage {
  /** Id of the Raft group to which the message belongs. */
  readonly group: number
  /** The Raft message, whose entries are frames. */
  readonly message: Message<Frame>
  /**
   * Set on a rejecting `appendResponse` if the append was refused unread, because the follower is out of inbound credit
   * or disk space. The leader resends it after the next heartbeat.
   */
  readonly busy?: true
  /**
   * The sender's session id. On a heartbeat it offers quiescence, in which node-level heartbeats ({@link QuietBeat})
   * replace the Raft group's own. On the response it accepts the offer.
   */
  readonly quiet?: number
  /** On an accepting `appendResponse`, the chain checksum of the acknowledged entry, if the sender has it in memory. */
  readonly chain?: number
  /**
   * On a heartbeat or an `appendResponse` that must not be stepped: the logs of the two replicas have forked. With
   * `outvoted`, the leader has committed a further entry without the receiver.
   */
  readonly fork?: 'found' | 'outvoted'
  /** On a request for a vote, the number of voters in the candidate's configuration. */
  readonly voters?: number
}

/** The numbers with which two nodes notice that a data folder has gone back. Each is 0 if there is none. */
export interface Greeting {
  /** The sender's number for the receiver. */
  readonly told: number
  /** The highest number that the sender has had from the receiver. */
  readonly heard: number
}

/**
 * A node-level heartbeat, or its response, which replaces the heartbeats of all quiescent Raft groups between two
 * nodes. It belongs to no group, so it proves nothing to the Raft core; see quiet-peers.ts.
 */
export interface QuietBeat {
  /** True in a response, and false in the heartbeat that it answers. */
  readonly answer: boolean
  /** A positive random id of the sending process. Quiescence agreed with another session is void. */
  readonly session: number
  /** The node-level heartbeat's sequence number for this peer, which a response echoes. */
  readonly number: number
  /** In a node-level heartbeat, the sequence number of the newest response received, or 0. */
  readonly heard: number
  /** Raft groups that have woken from quiescence at the sender. Repeated until the peer confirms them. */
  readonly left: readonly number[]
}

/** A node's bootstrap state for one Raft group. */
export interface GroupPresence {
  /**
   * `founding`: waiting for the other founding nodes. `born`: the replica exists, with no vote or entry yet. `live`:
   * the replica is or was in use.
   */
  readonly state: 'absent' | 'founding' | 'born' | 'live'
  /**
   * Checksum of the Raft group's bootstrap parameters; 0 if the node does not know the group or has trimmed its log.
   */
  readonly birth: number
}

/** The feature level that a node supports. */
export interface KnownLevel {
  /** The highest feature level that the node supports. */
  readonly known: number
  /** The node's configuration prevents the cluster from raising its level. */
  readonly holds: boolean
}

/** Receives a transport's messages, calls and connection events. Set once, at `start`. */
export interface TransportHandler {
  /** Called with Raft messages from a peer. */
  receive(fromNode: number, messages: readonly GroupMessage[]): void
  /** Called with a peer's node-level heartbeat or response. */
  beat(fromNode: number, beat: QuietBeat): void
  /** Messages to this peer were lost, or its connection is gone. */
  unreachable(node: number): void
  /**
   * Reports evidence that the process of `node` has died: its connection closed *and* a new attempt was refused, or the
   * handshake shows a new incarnation. Called at most once per outage.
   */
  gone(node: number): void
  /** Called when a connection to a peer is established. */
  connected(node: number): void
  /** Returns the numbers with which each stream and call to a peer begins, and with which a stream is answered. */
  greeting?(toNode: number): Greeting
  /** Called with a peer's numbers, before any message that follows them. */
  greeted?(fromNode: number, greeting: Greeting): void
  /** Handles a peer's request for this node's bootstrap state of a Raft group. */
  describeGroup(group: number): GroupPresence
  /**
   * Handles a peer's request for entries that are damaged on its disk. Never rejects because of the request's content.
   */
  framesAsked(fromNode: number, request: FrameRequest): Promise<FrameAnswer>
  /** Handles a peer's request for a local replica's state. */
  stateAsked(fromNode: number, request: StateRequest): StateAnswer
  /** Handles a peer's snapshot offer. `answer` may be called until the call ends, and has no effect afterwards. */
  snapshotOffered(fromNode: number, offer: SnapshotOffer, answer: (answer: SnapshotAnswer) => void): IncomingSnapshot
}

/** Carries Raft messages and snapshots between nodes. */
export interface Transport {
  /** The cluster whose nodes it connects, if it tells clusters apart. */
  readonly clusterId?: string
  /**
   * The time within which every running node that knows this one calls it. Absent or 0 if no other node can know its
   * address.
   */
  readonly callersWithinMs?: number
  /**
   * Listens before `start`, and refuses all calls until then.
   *
   * @returns the nodes that have called since the first use, with their client URLs; '' for an earlier version
   */
  callers?(): Promise<ReadonlyMap<number, string>>
  /** Starts the transport, which passes everything that it receives to `handler`. */
  start(handler: TransportHandler): Promise<void>
  /**
   * Queues Raft messages without waiting. Messages of one call and one kind of traffic, such as heartbeats, are
   * batched.
   */
  send(toNode: number, messages: readonly GroupMessage[]): void
  /** Queues a node-level heartbeat or response, in order with the Raft heartbeats or responses passed to `send`. */
  sendBeat(toNode: number, beat: QuietBeat): void
  /**
   * Starts a snapshot transfer on a separate channel, which is ordered and lossless until it ends. Its queue is
   * unbounded, so the sender must limit unacknowledged chunks.
   */
  offerSnapshot(toNode: number, offer: SnapshotOffer, events: SnapshotCallEvents): SnapshotCall
  /**
   * Sets the address of a node that has joined or moved. Does nothing if the address is unchanged. Absent in transports
   * that need no addresses.
   */
  addPeer?(node: number, address: string): void
  /**
   * Requests a node's bootstrap state for a Raft group.
   *
   * @throws Error if the node is unreachable or does not respond within a second
   */
  describeGroup(node: number, group: number): Promise<GroupPresence>
  /**
   * Requests locally damaged entries from a node. A response holds at most about `request.bytesMax` bytes, or one
   * frame.
   *
   * @throws Error if the node is unreachable or does not respond in time
   */
  fetchFrames(node: number, request: FrameRequest): Promise<FrameAnswer>
  /**
   * Requests that a node send its replica's state as a snapshot.
   *
   * @throws Error if the node is unreachable or does not respond in time
   */
  fetchState(node: number, request: StateRequest): Promise<StateAnswer>
  /** Whether this node has a connection to the peer. */
  isConnected(node: number): boolean
  /**
   * The feature level that a node last reported, or undefined if there was no contact since this process started.
   * Absent in in-process transports.
   */
  levelOf?(node: number): KnownLevel | undefined
  /** Sets the cluster's feature level. Nodes that do not support it are refused from now on. */
  requireLevel?(level: number): void
  /** A node's address and last connection error. Undefined if it is connected or no attempt has failed yet. */
  troubleWith?(node: number): string | undefined
  /** Bytes queued to a peer and not handed to the socket yet. */
  queuedBytes(node: number): number
  /** Closes all connections. */
  close(): Promise<void>
}
