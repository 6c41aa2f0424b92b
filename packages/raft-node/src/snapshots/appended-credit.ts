/**
 * Exempts from the rate limit as many bytes as were appended since the last change of members. A learner then gets the
 * log at the limit plus the rate of appends, so its backlog shrinks at the limit however busy the Raft group is.
 *
 * Exempting the new entries themselves would not do: the learner would fall behind until it reaches them, retention
 * could overtake it, and it would then get all of them in one burst.
 */
import type { ReplicaId } from '@millrace/raft-core'

export class AppendedCredit {
  #appendedBytes = 0
  readonly #spentBytes = new Map<ReplicaId, number>()

  appended(bytes: number): void {
    this.#appendedBytes += bytes
  }

  /** Called for each configuration entry. All entries before it are old data for a learner that it adds. */
  reset(): void {
    this.#appendedBytes = 0
    this.#spentBytes.clear()
  }

  /** @returns whether the learner's credit covers all of `bytes`. If not, nothing is spent */
  spend(learner: ReplicaId, bytes: number): boolean {
    const spentBytes = (this.#spentBytes.get(learner) ?? 0) + bytes
    if (spentBytes > this.#appendedBytes) return false
    this.#spentBytes.set(learner, spentBytes)
    return true
  }
}
