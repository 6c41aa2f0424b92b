/**
 * Schedules the snapshot transfers of a node: one per peer at a time, a bounded number in total, first come, first served. They
 * share one rate limit.
 */
import type { SnapshotReader } from '@millrace/log-store'
import type { Clock } from '../base/clock.ts'
import { RateLimit } from '../base/rate-limit.ts'
import type { TransferProgress } from '../group/group-handle.ts'
import type { SnapshotCall, SnapshotCallEvents, SnapshotOffer } from '../peers/snapshot-calls.ts'
import type { SnapshotOptions } from './snapshot-options.ts'
import { SnapshotSender, type TransferEnd } from './snapshot-sender.ts'

/** A snapshot to be sent. */
export interface Transfer {
  readonly toNode: number
  /**
   * Opens the snapshot when the transfer is about to start.
   * @throws Error if there is nothing to send any more
   */
  open(): Promise<{ readonly offer: SnapshotOffer; readonly reader: SnapshotReader }>
  /** Called once, after the transfer has ended and its snapshot is closed. */
  ended(end: TransferEnd): void
}

/** Snapshot totals since the node started. */
export interface SnapshotTraffic {
  /** Snapshot bytes sent, including retransmissions. */
  bytesSent: number
  /** Snapshot bytes received, including states that were fetched for a repair. */
  bytesReceived: number
  /** Number of snapshots sent completely. */
  sent: number
  /** Number of received snapshots that were installed. */
  installed: number
  /** Number of snapshots that this node has written of its own state machines. */
  taken: number
}

export interface SnapshotSendsOptions {
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  readonly limits: Required<SnapshotOptions>
  call(toNode: number, offer: SnapshotOffer, events: SnapshotCallEvents): SnapshotCall
}

/** An outgoing snapshot transfer in progress. */
export interface RunningTransfer extends TransferProgress {
  /** Id of the receiving node. */
  readonly toNode: number
  /** Id of the Raft group whose snapshot is sent. */
  readonly group: number
}

/** A queued or running snapshot transfer. */
export interface SendHandle {
  /** The snapshot transfer's progress. Undefined while it is queued. */
  readonly progress: TransferProgress | undefined
  abort(reason: string): void
}

export class SnapshotSends {
  readonly traffic: SnapshotTraffic = { bytesSent: 0, bytesReceived: 0, sent: 0, installed: 0, taken: 0 }
  readonly limits: Required<SnapshotOptions>
  readonly #options: SnapshotSendsOptions
  /** The rate limit shared by snapshots and learners' catch-up traffic. */
  readonly rate: RateLimit
  #waiting: Send[] = []
  readonly #running = new Map<number, Send>()

  constructor(options: SnapshotSendsOptions) {
    this.limits = options.limits
    this.#options = options
    this.rate = new RateLimit(options.clock, options.limits.snapshotBytesPerSecondMax)
  }

  get running(): number {
    return this.#running.size
  }

  /** The snapshot transfers in progress, at most one per node. */
  get transfers(): readonly RunningTransfer[] {
    return [...this.#running.values()].flatMap(send => send.running ?? [])
  }

  get waiting(): number {
    return this.#waiting.length
  }

  add(transfer: Transfer): SendHandle {
    const send = new Send(transfer)
    this.#waiting.push(send)
    this.#next()
    return send
  }

  /** Starts queued transfers as far as the concurrency limits allow. */
  #next(): void {
    for (const send of this.#waiting) {
      const { toNode } = send.transfer
      if (this.#running.size >= this.limits.snapshotSendsMax) break
      if (this.#running.has(toNode)) continue
      this.#running.set(toNode, send)
      void this.#run(send).then(end => {
        this.#running.delete(toNode)
        if (end.status === 'finished') this.traffic.sent += 1
        send.transfer.ended(end)
        this.#next()
      })
    }
    const running = new Set(this.#running.values())
    this.#waiting = this.#waiting.filter(send => !running.has(send))
  }

  async #run(send: Send): Promise<TransferEnd> {
    if (send.aborted !== undefined) return { status: 'failed', reason: send.aborted }
    try {
      const { offer, reader } = await send.transfer.open()
      try {
        return await this.#transfer(send, offer, reader)
      } finally {
        await reader.close()
      }
    } catch (error) {
      return { status: 'failed', reason: error instanceof Error ? error.message : String(error) }
    }
  }

  #transfer(send: Send, offer: SnapshotOffer, reader: SnapshotReader): Promise<TransferEnd> {
    const { clock } = this.#options
    const sender = new SnapshotSender({
      offer,
      reader,
      clock,
      rate: this.rate,
      chunkBytes: this.limits.snapshotChunkBytes,
      call: events => this.#options.call(send.transfer.toNode, offer, events),
      sent: bytes => {
        this.traffic.bytesSent += bytes
      },
    })
    send.began(offer, sender)
    return sender.ended
  }
}

class Send implements SendHandle {
  readonly transfer: Transfer
  aborted: string | undefined
  #offer: SnapshotOffer | undefined
  #sender: SnapshotSender | undefined

  constructor(transfer: Transfer) {
    this.transfer = transfer
  }

  get progress(): TransferProgress | undefined {
    if (this.#offer === undefined || this.#sender === undefined) return undefined
    const { index, contentBytes } = this.#offer.info
    return { index, bytes: this.#sender.bytesReceived, bytesTotal: contentBytes }
  }

  get running(): RunningTransfer | undefined {
    const { progress } = this
    return progress && this.#offer && { ...progress, toNode: this.transfer.toNode, group: this.#offer.group }
  }

  abort(reason: string): void {
    this.aborted ??= reason
    this.#sender?.abort(reason)
  }

  began(offer: SnapshotOffer, sender: SnapshotSender): void {
    this.#offer = offer
    this.#sender = sender
    if (this.aborted !== undefined) sender.abort(this.aborted)
  }
}
