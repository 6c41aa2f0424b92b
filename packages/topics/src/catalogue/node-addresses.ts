/**
 * Decides between a node's address in the configuration file and the one in the catalogue. The file wins at the start,
 * because the catalogue may have been restored from another cluster, or all machines may have moved. An address that an
 * operator sets afterwards replaces the configured one until this node stops.
 */
import type { NodeChanges, NodeInfo } from './catalogue-command.ts'

export class NodeAddresses {
  readonly #configured: Map<number, NodeInfo>
  /** The catalogue's nodes at the last call of `follow`. */
  #known: ReadonlyMap<number, NodeInfo> = new Map()
  /** The changes of `updateNode` commands since the last call of `follow`, by node. */
  readonly #updates = new Map<number, NodeChanges>()
  /** Whether `#known` was current. Changes that are replayed before that are history, not an operator's command. */
  #wasCurrent = false

  constructor(configured: readonly NodeInfo[]) {
    this.#configured = new Map(configured.map(info => [info.node, info]))
  }

  /**
   * Records an `updateNode` command for the next call of `follow`. Comparing states would miss a command whose address
   * the catalogue already has, for example from the node's join.
   */
  recordUpdate(node: number, changes: NodeChanges): void {
    this.#updates.set(node, { ...this.#updates.get(node), ...changes })
  }

  /**
   * Compares the catalogue's nodes with those of the last call.
   * @param isCurrent whether this node has caught up with the catalogue
   * @returns the nodes that this node must reach at another address from now on
   */
  follow(nodes: readonly NodeInfo[], isCurrent: boolean): readonly NodeInfo[] {
    const moved = nodes.flatMap(info => this.#follow(info) ?? [])
    this.#known = new Map(nodes.map(info => [info.node, info]))
    this.#updates.clear()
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
    const configured = this.#configured.get(node)
    if (configured === undefined) return hasSameAddresses(before, info) ? undefined : info
    if (before === undefined || !this.#wasCurrent || info.isChosen !== true) return undefined
    // A snapshot brings the result of a command without the command.
    const addressOf = (field: 'clientUrl' | 'peerAddress'): string =>
      this.#updates.get(node)?.[field] ?? (info[field] === before[field] ? configured : info)[field]
    const moved = { node, clientUrl: addressOf('clientUrl'), peerAddress: addressOf('peerAddress') }
    if (hasSameAddresses(configured, moved)) return undefined
    this.#configured.set(node, moved)
    return moved
  }
}

function hasSameAddresses(a: NodeInfo | undefined, b: NodeInfo): boolean {
  return a?.clientUrl === b.clientUrl && a.peerAddress === b.peerAddress
}
