/**
 * Decides between a node's address in the configuration file and the one in the catalogue. The file wins at the start,
 * because the catalogue may have been restored from another cluster, or all machines may have moved. An address that an
 * operator sets afterwards replaces the configured one until this node stops.
 */
import type { NodeInfo } from './catalogue-command.ts'

export class NodeAddresses {
  readonly #configured: Map<number, NodeInfo>
  /** The catalogue's nodes at the last call of `follow`. */
  #known: ReadonlyMap<number, NodeInfo> = new Map()
  /** Whether `#known` was current. Changes that are replayed before that are history, not an operator's command. */
  #wasCurrent = false

  constructor(configured: readonly NodeInfo[]) {
    this.#configured = new Map(configured.map(info => [info.node, info]))
  }

  /**
   * Takes the catalogue's nodes after a change.
   * @param isCurrent whether this node has caught up with the catalogue
   * @returns the nodes that this node must reach at another address from now on
   */
  follow(nodes: readonly NodeInfo[], isCurrent: boolean): readonly NodeInfo[] {
    const moved = nodes.flatMap(info => this.#follow(info) ?? [])
    this.#known = new Map(nodes.map(info => [info.node, info]))
    this.#wasCurrent = isCurrent
    return moved
  }

  /** The configured nodes that the catalogue lacks, or has with an address that no operator has set. */
  unregistered(inCatalogue: (node: number) => NodeInfo | undefined): readonly NodeInfo[] {
    return [...this.#configured.values()].filter(info => {
      const known = inCatalogue(info.node)
      return known?.isChosen !== true && !hasSameAddresses(known, info)
    })
  }

  #follow(info: NodeInfo): NodeInfo | undefined {
    const { node } = info
    const before = this.#known.get(node)
    if (hasSameAddresses(before, info)) return undefined
    const configured = this.#configured.get(node)
    if (configured === undefined) return info
    if (before === undefined || !this.#wasCurrent || info.isChosen !== true) return undefined
    const { clientUrl } = info.clientUrl === before.clientUrl ? configured : info
    const { peerAddress } = info.peerAddress === before.peerAddress ? configured : info
    const moved = { node, clientUrl, peerAddress }
    this.#configured.set(node, moved)
    return moved
  }
}

function hasSameAddresses(a: NodeInfo | undefined, b: NodeInfo): boolean {
  return a?.clientUrl === b.clientUrl && a.peerAddress === b.peerAddress
}
