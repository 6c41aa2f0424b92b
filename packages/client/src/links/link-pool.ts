/**
 * Keeps one {@link AppendLink} per node, shared by the lanes of all topics, and replaces it after it closes. A node
 * that also forwards appends has a second, unary link.
 */

import type { NodeRoute } from '../cluster/node-addresses.ts'
import type { Connection, ConnectionPool } from '../transport/connection.ts'
import type { AppendLink } from './append-link.ts'
import type { AppendStreamOptions } from './append-stream.ts'
import { UnaryLink } from './unary-link.ts'

export interface LinkPoolOptions extends AppendStreamOptions {
  /** Opens an append stream. If undefined, all appends use unary calls. */
  readonly openStream: ((id: number, connection: Connection, options: AppendStreamOptions) => AppendLink) | undefined
}

export class LinkPool {
  readonly #connections: ConnectionPool
  readonly #options: LinkPoolOptions
  readonly #streams = new Map<string, AppendLink>()
  readonly #unary = new Map<string, AppendLink>()
  #lastId = 0

  constructor(connections: ConnectionPool, options: LinkPoolOptions) {
    this.#connections = connections
    this.#options = options
  }

  /**
   * Returns an append connection that is ready for batches.
   * @throws MillraceError if the node is unreachable
   */
  async open(route: NodeRoute): Promise<AppendLink> {
    const link = this.#get(route)
    try {
      await link.ready
      return link
    } catch (error) {
      // The failed attempt may have revealed that this route supports only unary calls.
      if (this.#isUnary(route)) return this.#get(route)
      throw error
    }
  }

  close(): void {
    for (const link of [...this.#streams.values(), ...this.#unary.values()]) link.close()
    this.#streams.clear()
    this.#unary.clear()
  }

  /** Unary appends work at every node, and over every kind of connection. */
  #isUnary({ url, isForwarded }: NodeRoute): boolean {
    return isForwarded || this.#connections.get(url).isOneWay()
  }

  #get(route: NodeRoute): AppendLink {
    const { url } = route
    const openStream = this.#isUnary(route) ? undefined : this.#options.openStream
    const links = openStream === undefined ? this.#unary : this.#streams
    const open = links.get(url)
    if (open !== undefined) return open
    const id = ++this.#lastId
    const connection = this.#connections.get(url)
    const link =
      openStream?.(id, connection, this.#options) ?? new UnaryLink(id, connection, this.#options.attemptTimeoutMs)
    links.set(url, link)
    link.onEnd(() => {
      if (links.get(url) === link) links.delete(url)
    })
    return link
  }
}
