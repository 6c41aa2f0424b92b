/**
 * Snapshot calls on the in-process network: one pipe per call that delivers in order, with the network's delays, or
 * breaks as a whole.
 */
import type { IncomingSnapshot, SnapshotCall, SnapshotCallEvents, SnapshotOffer } from './snapshot-calls.ts'
import type { TransportHandler } from './transport.ts'

/** The part of the in-process network that a snapshot call uses. */
export interface PipeNetwork {
  /** The handler of a node; undefined while the node is down. */
  handlerOf(node: number): TransportHandler | undefined
  /** Decides the outcome of sending a message now: `lost` goes unnoticed, `broken` is seen by both ends. */
  outcome(from: number, to: number): 'arrives' | 'lost' | 'broken'
  carry(deliver: () => void): void
}

export class MemorySnapshotCall implements SnapshotCall {
  readonly from: number
  readonly to: number
  readonly #network: PipeNetwork
  readonly #events: SnapshotCallEvents
  readonly #onEnded: (call: MemorySnapshotCall) => void
  /**
   * Deliveries in flight in each direction. Each network callback runs the oldest, which keeps the order despite random
   * delays.
   */
  readonly #toReceiver: (() => void)[] = []
  readonly #toSender: (() => void)[] = []
  #incoming: IncomingSnapshot | undefined
  #state: 'open' | 'broken' | 'closed' = 'open'

  constructor(
    network: PipeNetwork,
    ends: { readonly from: number; readonly to: number },
    offer: SnapshotOffer,
    events: SnapshotCallEvents,
    onEnded: (call: MemorySnapshotCall) => void,
  ) {
    this.#network = network
    this.from = ends.from
    this.to = ends.to
    this.#events = events
    this.#onEnded = onEnded
    this.#send(() => this.#offered(offer))
  }

  send(chunk: Parameters<SnapshotCall['send']>[0]): void {
    this.#send(() => this.#incoming?.chunk(chunk))
  }

  get isOpen(): boolean {
    return this.#state === 'open'
  }

  close(): void {
    if (this.#state === 'open') this.#end()
    this.#state = 'closed'
  }

  /** Simulates a failure of the snapshot call, which both ends notice. */
  break(reason: string): void {
    if (this.#state !== 'open') return
    this.#state = 'broken'
    this.#end()
    this.#network.carry(() => {
      if (this.#state === 'broken') this.#events.ended(reason)
    })
  }

  #end(): void {
    this.#onEnded(this)
    this.#network.carry(() => this.#incoming?.ended())
  }

  #offered(offer: SnapshotOffer): void {
    const handler = this.#network.handlerOf(this.to)
    if (handler === undefined) this.break(`node ${this.to} is not there`)
    this.#incoming = handler?.snapshotOffered(this.from, offer, answer =>
      this.#carry(this.#toSender, this.to, this.from, () => this.#events.answered(answer)),
    )
  }

  #send(deliver: () => void): void {
    this.#carry(this.#toReceiver, this.from, this.to, deliver)
  }

  #carry(queue: (() => void)[], from: number, to: number, deliver: () => void): void {
    if (this.#state !== 'open') return
    const outcome = this.#network.outcome(from, to)
    if (outcome === 'broken') this.break('the connection broke')
    if (outcome !== 'arrives') return
    queue.push(deliver)
    this.#network.carry(() => {
      const oldest = queue.shift()
      if (this.#state === 'open') oldest?.()
    })
  }
}
