/**
 * Bounds the bytes of entries received from peers that are not durable yet: per Raft group, so that a slow log holds a
 * bounded share, and per node, so that many slow logs cannot exhaust memory.
 *
 * Entries over the limit are not queued: their sender gets a "busy" response, and continues with other groups.
 */

export interface InboundLimits {
  /**
   * Limit per Raft group on received bytes that are not durable yet. Default 32 MiB, twice a leader's in-flight limit.
   */
  readonly groupBytesMax?: number
  /** Limit per node on received bytes that are not durable yet. Default 256 MiB. */
  readonly nodeBytesMax?: number
}

const GROUP_BYTES_MAX = 32 * 1024 * 1024
const NODE_BYTES_MAX = 256 * 1024 * 1024

export class InboundCredit {
  readonly #groupBytesMax: number
  readonly #nodeBytesMax: number
  #bytes = 0

  constructor({ groupBytesMax = GROUP_BYTES_MAX, nodeBytesMax = NODE_BYTES_MAX }: InboundLimits = {}) {
    this.#groupBytesMax = groupBytesMax
    this.#nodeBytesMax = nodeBytesMax
  }

  /** Received bytes of all Raft groups that are not durable yet. */
  get bytes(): number {
    return this.#bytes
  }

  ofGroup(): GroupCredit {
    return new GroupCredit(this.#groupBytesMax, {
      take: bytes => this.#take(bytes),
      add: bytes => {
        this.#bytes += bytes
      },
    })
  }

  #take(bytes: number): boolean {
    if (this.#bytes > 0 && this.#bytes + bytes > this.#nodeBytesMax) return false
    this.#bytes += bytes
    return true
  }
}

interface NodeCredit {
  take(bytes: number): boolean
  /**
   * Charges received bytes to the node's inbound budget without checking the limit. A negative number releases bytes.
   */
  add(bytes: number): void
}

/** One Raft group's budget for received entries that are not durable yet. */
export class GroupCredit {
  readonly #bytesMax: number
  readonly #node: NodeCredit
  #bytes = 0
  #closed = false

  constructor(bytesMax: number, node: NodeCredit) {
    this.#bytesMax = bytesMax
    this.#node = node
  }

  /**
   * Reserves credit for a received message, if there is enough. A Raft group or node that holds no bytes accepts any
   * size.
   */
  take(bytes: number): boolean {
    if (bytes === 0 || this.#closed) return true
    const full = this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax
    if (full || !this.#node.take(bytes)) return false
    this.#bytes += bytes
    return true
  }

  /** Reserves credit without checking the limit, for accepted entries that are being written. */
  hold(bytes: number): void {
    this.release(-bytes)
  }

  release(bytes: number): void {
    if (this.#closed) return
    this.#bytes -= bytes
    this.#node.add(-bytes)
  }

  /** Releases all credit, because the replica has stopped and its writes may never complete. */
  close(): void {
    this.release(this.#bytes)
    this.#closed = true
  }
}
