/**
 * The membership of the cluster's nodes: which data folder belongs to a node, whether another folder may replace it,
 * and whether the node was removed. Also the desired members of group 0, which belongs to no topic. Changed by
 * committed commands only.
 *
 * A replica id belongs to one data folder. When the folder is lost, its ids are never used again: the folder that
 * replaces it gets new ones, and only after an operator has confirmed that the old folder is lost, or the folder itself
 * has found that it is an older copy.
 */
import type { ReplicaPlace } from '@millrace/raft-node'
import type { DesiredMembers } from '../placement/desired-members.ts'
import { extended, renewed, replaced, withoutNodes } from '../placement/desired-members.ts'
import type { CatalogueKey } from './catalogue-result.ts'

export interface CatalogueMember {
  readonly node: number
  /**
   * Id of the only data folder that may run this node's replicas; '' if the node still has its folder from the
   * cluster's bootstrap.
   */
  readonly folder: string
  /** Whether a new data folder may join as this node. */
  readonly admits: boolean
  readonly removed: boolean
  /** Whether the node is drained for maintenance: it gets no leaderships and no new replicas. */
  readonly drained: boolean
  /**
   * The first Raft group created after the data folder joined. Absent if the folder has been in the cluster since its
   * founding, and below feature level 3.
   */
  readonly firstGroup?: number
}

export interface MembersContents {
  readonly members: readonly CatalogueMember[]
  /**
   * Desired members of Raft group 0. Undefined while they are the founding members, which the catalogue does not
   * record.
   */
  readonly catalogue: DesiredMembers | undefined
}

export class CatalogueMembers {
  readonly #members = new Map<number, CatalogueMember>()
  readonly #onChange: (key: CatalogueKey) => void
  #catalogue: DesiredMembers | undefined

  constructor(contents: MembersContents | undefined, onChange: (key: CatalogueKey) => void) {
    this.#onChange = onChange
    this.#catalogue = contents?.catalogue
    for (const member of contents?.members ?? []) this.#members.set(member.node, member)
  }

  /** The desired members of group 0. */
  get catalogue(): DesiredMembers | undefined {
    return this.#catalogue
  }

  /** A node's membership record. Undefined for a node from the founding of the cluster, and for an unknown one. */
  get(node: number): CatalogueMember | undefined {
    return this.#members.get(node)
  }

  /** The nodes' membership records, sorted by node id. */
  list(): readonly CatalogueMember[] {
    return [...this.#members.values()].sort((a, b) => a.node - b.node)
  }

  /** @param current members of group 0 according to its leader; used if they are not known here yet */
  admit(node: number, current: DesiredMembers): void {
    this.#recordCatalogue(current)
    this.#change(node, { admits: true })
  }

  /** Assigns the data folder to the node, and gives the node a new catalogue replica. */
  claim(node: number, folder: string, firstGroup: number | undefined): void {
    const joined = { node, folder, admits: false, removed: false, drained: false }
    this.#set({ ...joined, ...(firstGroup !== undefined && { firstGroup }) })
    const desired = this.#catalogue
    if (desired !== undefined) this.#setCatalogue(replaced(desired, node, node) ?? extended(desired, node))
  }

  /** @returns whether the node has got a new replica of the catalogue in place of this one */
  renew(place: ReplicaPlace, current: DesiredMembers): boolean {
    this.#recordCatalogue(current)
    const changed = renewed(this.#catalogue!, place)
    if (changed !== undefined) this.#setCatalogue(changed)
    return changed !== undefined
  }

  remove(node: number, current: DesiredMembers): void {
    this.#recordCatalogue(current)
    this.#change(node, { admits: false, removed: true, drained: false })
    this.#removeReplicasOn(new Set([node]))
  }

  drain(node: number, drained: boolean): void {
    this.#change(node, { removed: false, drained })
  }

  /** Removes nodes that are permanently lost. */
  forget(nodes: ReadonlySet<number>): void {
    for (const node of nodes) if (this.#members.delete(node)) this.#onChange({ type: 'member', node })
    this.#removeReplicasOn(nodes)
  }

  /** Returns to the state of a new cluster. */
  reset(): void {
    this.forget(new Set(this.#members.keys()))
    if (this.#catalogue === undefined) return
    this.#catalogue = undefined
    this.#onChange({ type: 'catalogue' })
  }

  #recordCatalogue(current: DesiredMembers): void {
    if (this.#catalogue === undefined) this.#setCatalogue(current)
  }

  #removeReplicasOn(nodes: ReadonlySet<number>): void {
    const desired = this.#catalogue
    if (desired === undefined) return
    const left = withoutNodes(desired, nodes)
    if (left !== desired) this.#setCatalogue(left)
  }

  #change(node: number, changes: Partial<CatalogueMember>): void {
    const known = this.#members.get(node) ?? { node, folder: '', admits: false, removed: false, drained: false }
    this.#set({ ...known, ...changes })
  }

  #set(member: CatalogueMember): void {
    this.#members.set(member.node, member)
    this.#onChange({ type: 'member', node: member.node })
  }

  #setCatalogue(desired: DesiredMembers): void {
    this.#catalogue = desired
    this.#onChange({ type: 'catalogue' })
  }
}
