/**
 * Observes a whole cluster, and remembers everything that was ever committed. Checks the properties of figure 3 of the
 * Raft paper (election safety, log matching, leader completeness, state machine safety) and that reads are
 * linearizable.
 */
import type { LogIndex, ReplicaId, Term } from '../interface/ids.ts'
import type { TestCluster } from './test-cluster.ts'

export class Oracle {
  readonly #cluster: TestCluster
  readonly #leaders: Map<Term, ReplicaId> = new Map()
  /** Term and payload of every committed index. */
  readonly #committed: Map<LogIndex, string> = new Map()
  #commit: LogIndex = 0
  /** Payloads in the order of the longest state machine. */
  #applied: string[] = []
  readonly #reads: Map<number, LogIndex> = new Map()

  constructor(cluster: TestCluster) {
    this.#cluster = cluster
  }

  /** The highest index that any replica has committed. */
  get commit(): LogIndex {
    return this.#commit
  }

  /** Must be called when a read starts: its index must include everything committed so far. */
  readStarted(context: number): void {
    this.#reads.set(context, this.#commit)
  }

  check(): void {
    for (const replica of this.#cluster.replicas.values()) {
      const { id, role, term, commit, durableIndex, baseIndex } = replica.group.status()
      if (role === 'leader') {
        const other = this.#leaders.get(term)
        if (other !== undefined && other !== id) throw new Error(`term ${term} has leaders ${other} and ${id}`)
        this.#leaders.set(term, id)
      }
      // Until a snapshot or a write has ended, the disk still has the old entries.
      const known = replica.disk.base.index === baseIndex ? Math.min(commit, durableIndex) : 0
      for (const entry of replica.disk.entries) {
        if (entry.index > known) break
        this.#sawCommitted(id, entry.index, `${entry.term}:${entry.payload}`)
      }
      this.#checkState(id, replica.applied)
      for (const read of replica.reads.splice(0)) this.#checkRead(read.context, read.index, read.aborted === true)
    }
  }

  #sawCommitted(id: ReplicaId, index: LogIndex, entry: string): void {
    const known = this.#committed.get(index)
    if (known === undefined) this.#committed.set(index, entry)
    else if (known !== entry) throw new Error(`replica ${id} commits ${entry} at ${index}, another ${known}`)
    this.#commit = Math.max(this.#commit, index)
  }

  #checkState(id: ReplicaId, applied: readonly string[]): void {
    const common = Math.min(applied.length, this.#applied.length)
    for (let i = 0; i < common; i++) {
      if (applied[i] !== this.#applied[i]) {
        throw new Error(`replica ${id} applied ${applied[i]} as number ${i}, another ${this.#applied[i]}`)
      }
    }
    if (applied.length > common) this.#applied = [...applied]
  }

  #checkRead(context: number, index: LogIndex, aborted: boolean): void {
    const least = this.#reads.get(context)
    if (least === undefined) throw new Error(`there was no read ${context}`)
    if (!aborted && index < least) throw new Error(`read ${context} answers ${index}, ${least} was committed before it`)
  }
}
