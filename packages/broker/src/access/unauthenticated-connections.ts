/**
 * Bounds the connections and calls of unauthenticated callers.
 *
 * A new connection is never rejected over these limits, since it may come from a legitimate caller at the same address.
 * Instead, the oldest connection of the address with the most connections is closed.
 */
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { networkOf } from './failed-logins.ts'

/**
 * Limit on recently accepted, unauthenticated connections; enough for all clients behind a proxy to connect together.
 */
const NEW_CONNECTIONS_MAX = 1_024
/**
 * Grace period in which a connection should authenticate. Longer than the failed-login delay, so that a rejection still
 * arrives.
 */
const NEW_MS = 10_000
/** Limits on connections that stay unauthenticated past the grace period, such as health checks and sign-in pages. */
const OLD_CONNECTIONS_MAX = 256
const OLD_CONNECTIONS_PER_ADDRESS_MAX = 32

/**
 * A bounded pool of unauthenticated connections or calls. When full, it evicts the oldest one of the address that has
 * the most.
 */
export class EvictionPool {
  readonly #max: number
  readonly #perAddressMax: number
  /** Callbacks that end an unauthenticated connection or call, by the client's IP network, oldest first. */
  readonly #networks = new Map<string, Set<() => void>>()
  #size = 0

  constructor(max: number, perAddressMax: number = max) {
    this.#max = max
    this.#perAddressMax = perAddressMax
  }

  /**
   * Tracks an unauthenticated connection or call.
   * @param end ends it on eviction, and also serves as its key
   * @returns an idempotent function that stops tracking it
   */
  add(address: string, end: () => void): () => void {
    const network = networkOf(address)
    if ((this.#networks.get(network)?.size ?? 0) >= this.#perAddressMax) this.#evictOldest(network)
    else if (this.#size >= this.#max) this.evictOne()
    this.#networks.set(network, (this.#networks.get(network) ?? new Set<() => void>()).add(end))
    this.#size++
    return () => this.#remove(network, end)
  }

  /**
   * Ends the oldest unauthenticated connection or call of the network that has the most.
   * @returns false if there is none
   */
  evictOne(): boolean {
    let largest: { readonly network: string; readonly size: number } | undefined
    for (const [network, { size }] of this.#networks) if (size > (largest?.size ?? 0)) largest = { network, size }
    if (largest !== undefined) this.#evictOldest(largest.network)
    return largest !== undefined
  }

  #evictOldest(network: string): void {
    const [end] = this.#networks.get(network) ?? []
    if (end === undefined) return
    this.#remove(network, end)
    end()
  }

  #remove(network: string, end: () => void): void {
    const members = this.#networks.get(network)
    if (members?.delete(end) !== true) return
    this.#size--
    if (members.size === 0) this.#networks.delete(network)
  }
}

/** Identifies a connection by its endpoints, which a TLS socket shares with its underlying socket. */
export interface ConnectionEnds {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  readonly localAddress?: string | undefined
}

interface AcceptedSocket extends ConnectionEnds {
  destroy(): unknown
  once(event: 'close', listener: () => void): unknown
}

/** Tracks a port's connections that have not authenticated yet. Used only if authentication is enabled. */
export class UnauthenticatedConnections {
  readonly #new = new EvictionPool(NEW_CONNECTIONS_MAX)
  readonly #old = new EvictionPool(OLD_CONNECTIONS_MAX, OLD_CONNECTIONS_PER_ADDRESS_MAX)
  /** Functions that stop tracking a connection, keyed by its endpoints. */
  readonly #forget = new Map<string, () => void>()

  /**
   * Tracks a new connection until it closes or authenticates.
   *
   * @param isPortFull whether the port is now at its connection limit, in which case an unauthenticated connection is
   * evicted
   */
  add(socket: AcceptedSocket, isPortFull: boolean): void {
    if (isPortFull && !this.#old.evictOne()) this.#new.evictOne()
    const { remoteAddress = '' } = socket
    const key = keyOf(socket)
    const end = (): void => void socket.destroy()
    let remove = this.#new.add(remoteAddress, end)
    const timer = setTimeout(() => {
      remove()
      remove = this.#old.add(remoteAddress, end)
    }, NEW_MS)
    const forget = (): void => {
      clearTimeout(timer)
      remove()
      if (this.#forget.get(key) === forget) this.#forget.delete(key)
    }
    this.#forget.set(key, forget)
    socket.once('close', forget)
  }

  /** Marks a connection as authenticated. Idempotent. */
  markKnown(socket: ConnectionEnds): void {
    if (this.#forget.size > 0) this.#forget.get(keyOf(socket))?.()
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: ConnectionEnds): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`
}
