/**
 * Tracks the addresses at which nodes are reachable. An advertised address may not work from behind a container,
 * port-forward or tunnel. The client then falls back to the URLs passed to `connect`: one of them may be the same node,
 * and every node forwards calls.
 *
 * Performs no I/O.
 */
import type { ClusterNode } from '@millrace/proto'

/** How to reach the leader of a partition. */
export interface NodeRoute {
  readonly url: string
  /** Whether the URL may lead to a non-leader, which forwards unary appends and serves reads from any replica. */
  readonly isForwarded: boolean
}

type NodeAddress = Pick<ClusterNode, 'node' | 'clientUrl' | 'reachable'>

/** How long a failed address is avoided if there is an alternative. Doubles with each consecutive failure. */
const AVOIDED_MS = 10_000
const AVOIDED_MS_MAX = 320_000

interface Avoided {
  readonly ms: number
  readonly until: number
  readonly reason: string
}

export class NodeAddresses {
  readonly #given: readonly string[]
  /** Whether all URLs passed to `connect` use https. */
  readonly #isEncrypted: boolean
  readonly #now: () => number
  #nodes: readonly NodeAddress[] = []
  /** The node that last responded at each configured URL, or 0 if it varies, as behind a load balancer. */
  readonly #nodeAt = new Map<string, number>()
  /** Addresses whose last use failed. */
  readonly #avoided = new Map<string, Avoided>()
  #isStale = true

  constructor(given: readonly string[], now: () => number) {
    this.#given = given
    this.#isEncrypted = given.every(url => new URL(url).protocol === 'https:')
    this.#now = now
  }

  /** All known URLs: configured ones, then advertised ones. */
  get urls(): readonly string[] {
    return [...new Set([...this.#given, ...this.#nodes.map(node => node.clientUrl)])]
  }

  /**
   * Upgrades an advertised URL to https if all configured URLs use https. Every address from the cluster must pass
   * through here, because such a client must never send plain text. During a migration to TLS, nodes advertise http://
   * and accept both on one port.
   */
  toCall(url: string): string {
    const parsed = this.#isEncrypted && URL.canParse(url) ? new URL(url) : undefined
    if (parsed?.protocol !== 'http:') return url
    const { origin, pathname } = new URL(`https://${parsed.hostname}:${parsed.port || 80}${parsed.pathname}`)
    return origin + pathname.replace(/\/+$/, '')
  }

  /** Whether to refetch the node list, because it is stale or lacks one of `nodes`. */
  needsRefresh(nodes: readonly number[]): boolean {
    return this.#isStale || nodes.some(node => this.urlOf(node) === undefined)
  }

  /**
   * Replaces the node list.
   * @param answering the node that sent the list, and the URL at which it was reached
   */
  update(nodes: readonly NodeAddress[], answering: { readonly node: number; readonly url: string }): void {
    this.#nodes = nodes.flatMap(({ node, clientUrl, reachable }) =>
      clientUrl === '' ? [] : [{ node, clientUrl: this.toCall(clientUrl), reachable }],
    )
    if (this.#given.includes(answering.url)) this.#nodeAt.set(answering.url, answering.node)
    const { urls } = this
    for (const url of this.#avoided.keys()) if (!urls.includes(url)) this.#avoided.delete(url)
    this.#isStale = false
  }

  /** The node's advertised client URL. */
  urlOf(node: number): string | undefined {
    return this.#nodes.find(known => known.node === node)?.clientUrl
  }

  /** Marks the node list as stale if a broker names a URL that is not in it. */
  noteAdvertised(url: string): void {
    if (!this.#nodes.some(node => node.clientUrl === url)) this.#isStale = true
  }

  /** Marks a URL as unreachable. Every partition that used the URL reports the outage, but it counts once. */
  noteFailure(url: string, reason: string): void {
    this.#isStale = true
    if (this.#isAvoided(url)) return
    const before = this.#avoided.get(url)
    const ms = before === undefined ? AVOIDED_MS : Math.min(before.ms * 2, AVOIDED_MS_MAX)
    this.#avoided.set(url, { ms, until: this.#now() + ms, reason })
  }

  noteSuccess(url: string): void {
    this.#avoided.delete(url)
  }

  /** Records a redirect from `url` to `leaderUrl`. If `url` led to that leader before, it must be a load balancer. */
  noteOtherNode(url: string, leaderUrl: string): void {
    const leader = this.#nodes.find(node => node.clientUrl === leaderUrl)
    if (url !== leaderUrl && leader !== undefined && this.#nodeAt.get(url) === leader.node) this.#nodeAt.set(url, 0)
  }

  /** Returns the best route to the node that advertises `url`. */
  routeTo(url: string): NodeRoute {
    const direct = { url, isForwarded: false }
    if (!this.#isAvoided(url)) return direct
    const node = this.#nodes.find(known => known.clientUrl === url)
    if (node === undefined) return direct
    const others = this.#given.filter(given => given !== url && !this.#isAvoided(given))
    const own = others.find(given => this.#nodeAt.get(given) === node.node)
    if (own !== undefined) return { url: own, isForwarded: false }
    const other = others.find(given => this.#nodeAt.has(given))
    // Do not forward to a node that the cluster cannot reach either: it is down, and another leader will be elected.
    return other !== undefined && node.reachable ? { url: other, isForwarded: true } : direct
  }

  /** Describes the failure of an advertised URL, for error messages. Empty if no failure is known. */
  describe(url: string): string {
    const reason = this.#avoided.get(url)?.reason
    const node = this.#nodes.find(known => known.clientUrl === url)
    if (reason === undefined || node === undefined || this.#given.includes(url)) return ''
    const others = [...this.#nodeAt.keys()].join(', ')
    return `node ${node.node} cannot be reached at ${url}, the address that it gives to its clients (${reason}); the cluster answers at ${others}`
  }

  #isAvoided(url: string): boolean {
    const avoided = this.#avoided.get(url)
    return avoided !== undefined && avoided.until > this.#now()
  }
}
