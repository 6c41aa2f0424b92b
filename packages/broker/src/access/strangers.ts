/**
 * Bounds the connections and calls of strangers: those who have not shown a valid token or certificate.
 *
 * A new connection is never refused for what strangers have, since it may be that of a known caller from the same address.
 * Instead, the oldest connection of the address that has the most is closed.
 */
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { networkOf } from './failed-logins.ts'

/** Enough for the clients behind one proxy that connect at the same time. */
const NEW_CONNECTIONS_MAX = 1_024
/** Time to show a token. Longer than the delay for a wrong one, so that its refusal arrives. */
const NEW_MS = 10_000
/** For health checks and sign-in pages. */
const OLD_CONNECTIONS_MAX = 256
const OLD_CONNECTIONS_PER_ADDRESS_MAX = 32

/** Members by their address. Where there are too many, it ends the oldest of the address that has the most. */
export class Crowd {
  readonly #max: number
  readonly #perAddressMax: number
  /** For each network, what ends its members, the oldest first. */
  readonly #networks = new Map<string, Set<() => void>>()
  #size = 0

  constructor(max: number, perAddressMax: number = max) {
    this.#max = max
    this.#perAddressMax = perAddressMax
  }

  /**
   * @param end identifies the member, and is called if it has to make room
   * @returns what removes the member; may be called more than once
   */
  add(address: string, end: () => void): () => void {
    const network = networkOf(address)
    if ((this.#networks.get(network)?.size ?? 0) >= this.#perAddressMax) this.#endOldest(network)
    else if (this.#size >= this.#max) this.endOne()
    this.#networks.set(network, (this.#networks.get(network) ?? new Set<() => void>()).add(end))
    this.#size++
    return () => this.#remove(network, end)
  }

  /** @returns false if there is no member */
  endOne(): boolean {
    let largest: { readonly network: string; readonly size: number } | undefined
    for (const [network, { size }] of this.#networks) if (size > (largest?.size ?? 0)) largest = { network, size }
    if (largest !== undefined) this.#endOldest(largest.network)
    return largest !== undefined
  }

  #endOldest(network: string): void {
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

/** Identifies a connection. A TLS socket has the same ends as the socket below it. */
export interface ConnectionEnds {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  readonly localAddress?: string | undefined
}

interface AcceptedSocket extends ConnectionEnds {
  destroy(): unknown
  once(event: 'close', listener: () => void): unknown
}

/** The connections of one port on which nobody is known yet. Only for nodes with authentication. */
export class StrangerConnections {
  readonly #new = new Crowd(NEW_CONNECTIONS_MAX)
  readonly #old = new Crowd(OLD_CONNECTIONS_MAX, OLD_CONNECTIONS_PER_ADDRESS_MAX)
  /** By the ends of a connection, what stops counting it. */
  readonly #forget = new Map<string, () => void>()

  /**
   * Counts a connection that was just accepted, until it closes or is known.
   *
   * @param isPortFull the port has all its connections with this one: a stranger makes room for the next
   */
  add(socket: AcceptedSocket, isPortFull: boolean): void {
    if (isPortFull && !this.#old.endOne()) this.#new.endOne()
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

  /** A valid token or certificate was shown on this connection. May be called more than once. */
  markKnown(socket: ConnectionEnds): void {
    if (this.#forget.size > 0) this.#forget.get(keyOf(socket))?.()
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: ConnectionEnds): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`
}
