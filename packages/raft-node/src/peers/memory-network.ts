/**
 * An in-process network: transports that pass messages by reference, with fault injection per directed link. Used by
 * single-process brokers, tests and simulations.
 *
 * Never calls a handler from inside `send`. Without faults a link delivers in order; messages sent in one call arrive
 * in one call. All randomness comes from the given `randomInt`, and all time from the given `clock`.
 */

import type { Clock } from '../base/clock.ts'
import { systemClock, systemRandomInt } from '../base/system-clock.ts'
import type { FrameAnswer, FrameRequest } from './frame-calls.ts'
import { MemorySnapshotCall } from './memory-snapshot-calls.ts'
import type { SnapshotCall, SnapshotCallEvents, SnapshotOffer } from './snapshot-calls.ts'
import type { StateAnswer, StateRequest } from './state-calls.ts'
import type { GroupMessage, GroupPresence, QuietBeat, Transport, TransportHandler } from './transport.ts'

/** Faults to inject into a network link. Each is off by default. */
export interface LinkFaults {
  /** Messages dropped per 1,000. A drop during a snapshot transfer breaks the whole transfer. */
  readonly dropPermille?: number
  /** Messages duplicated per 1,000. */
  readonly duplicatePermille?: number
  /** Each `send` is delayed by a uniformly random time up to this, which can reorder messages. */
  readonly delayMsMax?: number
}

/** Options of `createMemoryNetwork`. */
export interface MemoryNetworkOptions {
  /** The source of time and timers. Default: the system's clock. */
  readonly clock?: Clock
  /** Uniform integer in [0, bound). */
  readonly randomInt?: (bound: number) => number
  /** Maximum bytes in flight to one peer; further messages are dropped. Default 64 MiB. */
  readonly queueBytesMax?: number
}

/** A simulated network between nodes in one process, with faults that a test controls. */
export interface MemoryNetwork {
  /** Creates a node's transport. Creating another after the first was closed simulates a restart. */
  transport(nodeId: number): Transport
  /**
   * Cuts the simulated network between two nodes in one direction: messages are lost, and neither side sees a closed
   * connection.
   */
  cut(from: number, to: number): void
  /** Cuts a node off from the simulated network, in both directions. */
  isolate(nodeId: number): void
  /** Heals all partitions of the simulated network. */
  heal(): void
  /**
   * Breaks the snapshot transfers in progress from one node to another.
   * @returns their number
   */
  breakSnapshots(from: number, to: number): number
  /** Sets the faults to inject throughout the simulated network; `{}` for none. */
  setFaults(faults: LinkFaults): void
  /** Sets a filter that sees every message before it is queued, and drops it by returning false. */
  setFilter(filter: ((from: number, to: number, message: GroupMessage) => boolean) | undefined): void
  /** Like `setFilter`, for the node-level heartbeats of quiescent Raft groups. */
  setBeatFilter(filter: ((from: number, to: number, beat: QuietBeat) => boolean) | undefined): void
}

const QUEUE_BYTES_MAX = 64 * 1024 * 1024
const MESSAGE_BYTES = 64
/** Timeout of a unary request. */
const REQUEST_TIMEOUT_MS = 1_000

/** Creates a simulated network, for tests of several nodes in one process. */
export function createMemoryNetwork(options: MemoryNetworkOptions = {}): MemoryNetwork {
  return new Network(options)
}

class Network implements MemoryNetwork {
  readonly clock: Clock
  readonly randomInt: (bound: number) => number
  readonly queueBytesMax: number
  readonly ends = new Map<number, MemoryTransport>()
  readonly #cuts = new Set<string>()
  readonly #calls = new Set<MemorySnapshotCall>()
  #faults: LinkFaults = {}
  #filter: ((from: number, to: number, message: GroupMessage) => boolean) | undefined
  #beatFilter: ((from: number, to: number, beat: QuietBeat) => boolean) | undefined

  constructor(options: MemoryNetworkOptions) {
    this.clock = options.clock ?? systemClock
    this.randomInt = options.randomInt ?? systemRandomInt
    this.queueBytesMax = options.queueBytesMax ?? QUEUE_BYTES_MAX
  }

  transport(nodeId: number): Transport {
    if (this.ends.has(nodeId)) throw new Error(`node ${nodeId} already has a transport on this network`)
    const end = new MemoryTransport(this, nodeId)
    this.ends.set(nodeId, end)
    return end
  }

  cut(from: number, to: number): void {
    this.#cuts.add(`${from}>${to}`)
  }

  isolate(nodeId: number): void {
    for (const other of this.ends.keys()) {
      this.cut(nodeId, other)
      this.cut(other, nodeId)
    }
  }

  heal(): void {
    this.#cuts.clear()
  }

  breakSnapshots(from: number, to: number): number {
    const calls = [...this.#calls].filter(call => call.from === from && call.to === to)
    for (const call of calls) call.break('the connection broke')
    return calls.length
  }

  setFaults(faults: LinkFaults): void {
    this.#faults = faults
  }

  setFilter(filter: ((from: number, to: number, message: GroupMessage) => boolean) | undefined): void {
    this.#filter = filter
  }

  setBeatFilter(filter: ((from: number, to: number, beat: QuietBeat) => boolean) | undefined): void {
    this.#beatFilter = filter
  }

  /** The messages that the simulated network delivers, including duplicates. */
  survivors(from: number, to: number, messages: readonly GroupMessage[]): readonly GroupMessage[] {
    if (this.#cuts.has(`${from}>${to}`)) return []
    const { dropPermille = 0, duplicatePermille = 0 } = this.#faults
    if (dropPermille === 0 && duplicatePermille === 0 && this.#filter === undefined) return messages
    const out: GroupMessage[] = []
    for (const message of messages) {
      if (this.#filter?.(from, to, message) === false) continue
      if (dropPermille > 0 && this.randomInt(1_000) < dropPermille) continue
      out.push(message)
      if (duplicatePermille > 0 && this.randomInt(1_000) < duplicatePermille) out.push(message)
    }
    return out
  }

  /** Runs `deliver` after the simulated network delay. */
  carry(deliver: () => void): void {
    const { delayMsMax = 0 } = this.#faults
    if (delayMsMax === 0) this.clock.nextTurn(deliver)
    else this.clock.setTimer(this.randomInt(delayMsMax + 1), deliver)
  }

  /** The copies of a node-level heartbeat that the simulated network delivers: none, one or two. */
  survivingBeats(from: number, to: number, beat: QuietBeat): readonly QuietBeat[] {
    if (this.#cuts.has(`${from}>${to}`)) return []
    const { dropPermille = 0, duplicatePermille = 0 } = this.#faults
    if (this.#beatFilter?.(from, to, beat) === false) return []
    if (dropPermille > 0 && this.randomInt(1_000) < dropPermille) return []
    return duplicatePermille > 0 && this.randomInt(1_000) < duplicatePermille ? [beat, beat] : [beat]
  }

  /** Reports a connection between `nodeId` and every other running node, on both sides. */
  joined(nodeId: number): void {
    const end = this.ends.get(nodeId)!
    for (const [other, peer] of this.ends) {
      if (other === nodeId || peer.handler === undefined) continue
      this.clock.nextTurn(() => {
        if (!this.isUp(nodeId, other)) return
        peer.handler?.connected(nodeId)
        end.handler?.connected(other)
      })
    }
  }

  /** Simulates a process exit: peers see `nodeId` as unreachable and gone. */
  left(nodeId: number): void {
    this.ends.delete(nodeId)
    for (const call of [...this.#calls]) if (call.from === nodeId || call.to === nodeId) call.break('a node is gone')
    for (const peer of this.ends.values()) {
      this.clock.nextTurn(() => {
        peer.handler?.unreachable(nodeId)
        peer.handler?.gone(nodeId)
      })
    }
  }

  handlerOf(node: number): TransportHandler | undefined {
    return this.ends.get(node)?.handler
  }

  outcome(from: number, to: number): 'arrives' | 'lost' | 'broken' {
    if (this.#cuts.has(`${from}>${to}`)) return 'lost'
    const { dropPermille = 0 } = this.#faults
    return dropPermille > 0 && this.randomInt(1_000) < dropPermille ? 'broken' : 'arrives'
  }

  call(from: number, to: number, offer: SnapshotOffer, events: SnapshotCallEvents): SnapshotCall {
    const onEnded = (ended: MemorySnapshotCall): void => void this.#calls.delete(ended)
    const call = new MemorySnapshotCall(this, { from, to }, offer, events, onEnded)
    if (call.isOpen) this.#calls.add(call)
    return call
  }

  isUp(a: number, b: number): boolean {
    return this.ends.get(a)?.handler !== undefined && this.ends.get(b)?.handler !== undefined
  }
}

class MemoryTransport implements Transport {
  handler: TransportHandler | undefined
  readonly #network: Network
  readonly #nodeId: number
  readonly #queued = new Map<number, number>()

  constructor(network: Network, nodeId: number) {
    this.#network = network
    this.#nodeId = nodeId
  }

  async start(handler: TransportHandler): Promise<void> {
    this.handler = handler
    this.#network.joined(this.#nodeId)
  }

  send(toNode: number, messages: readonly GroupMessage[]): void {
    const peer = this.#network.ends.get(toNode)
    const bytes = messages.reduce((sum, message) => sum + messageBytes(message), 0)
    const queued = this.queuedBytes(toNode)
    if (peer?.handler === undefined || queued + bytes > this.#network.queueBytesMax) {
      this.#network.clock.nextTurn(() => this.handler?.unreachable(toNode))
      return
    }
    const survivors = this.#network.survivors(this.#nodeId, toNode, messages)
    if (survivors.length === 0) return
    this.#queued.set(toNode, queued + bytes)
    this.#network.carry(() => {
      this.#queued.set(toNode, this.queuedBytes(toNode) - bytes)
      if (this.handler !== undefined) peer.handler?.receive(this.#nodeId, survivors)
    })
  }

  sendBeat(toNode: number, beat: QuietBeat): void {
    const peer = this.#network.ends.get(toNode)
    if (peer?.handler === undefined) {
      this.#network.clock.nextTurn(() => this.handler?.unreachable(toNode))
      return
    }
    for (const survivor of this.#network.survivingBeats(this.#nodeId, toNode, beat)) {
      this.#network.carry(() => {
        if (this.handler !== undefined) peer.handler?.beat(this.#nodeId, survivor)
      })
    }
  }

  describeGroup(node: number, group: number): Promise<GroupPresence> {
    return this.#ask(node, async handler => handler.describeGroup(group))
  }

  fetchFrames(node: number, request: FrameRequest): Promise<FrameAnswer> {
    return this.#ask(node, handler => handler.framesAsked(this.#nodeId, request))
  }

  fetchState(node: number, request: StateRequest): Promise<StateAnswer> {
    return this.#ask(node, async handler => handler.stateAsked(this.#nodeId, request))
  }

  #ask<T>(node: number, question: (handler: TransportHandler) => Promise<T>): Promise<T> {
    const { clock } = this.#network
    return new Promise((resolve, reject) => {
      const timer = clock.setTimer(REQUEST_TIMEOUT_MS, () => reject(new Error(`node ${node} does not answer`)))
      const lost = (from: number, to: number): boolean => this.#network.outcome(from, to) !== 'arrives'
      const answered = (end: () => void): void => {
        if (lost(node, this.#nodeId)) return
        this.#network.carry(() => {
          timer.cancel()
          end()
        })
      }
      if (lost(this.#nodeId, node)) return
      this.#network.carry(() => {
        const handler = this.#network.handlerOf(node)
        if (handler === undefined) return
        question(handler).then(
          answer => answered(() => resolve(answer)),
          (error: unknown) => answered(() => reject(error)),
        )
      })
    })
  }

  isConnected(node: number): boolean {
    return this.#network.isUp(this.#nodeId, node)
  }

  queuedBytes(node: number): number {
    return this.#queued.get(node) ?? 0
  }

  offerSnapshot(toNode: number, offer: SnapshotOffer, events: SnapshotCallEvents): SnapshotCall {
    return this.#network.call(this.#nodeId, toNode, offer, events)
  }

  async close(): Promise<void> {
    this.handler = undefined
    // On a repeated close, the node may already have a new transport, which must stay.
    if (this.#network.ends.get(this.#nodeId) === this) this.#network.left(this.#nodeId)
  }
}

function messageBytes({ message }: GroupMessage): number {
  if (message.type !== 'append') return MESSAGE_BYTES
  return message.entries.reduce((sum, entry) => sum + entry.size, MESSAGE_BYTES)
}
