/** Verifies each kept file of a node once a day, so that damage is found while other replicas can still repair it. */

import type { Clock, NodeEvent } from '@millrace/raft-node'
import { fileName, type KeptFile } from './files/manifest.ts'
import type { CompactedReplica } from './replica/compacted-replica.ts'
import type { Compactor } from './replica/compactor.ts'

const ROUND_MS = 86_400_000
/**
 * Delay before a new kept file is first verified. Busy partitions replace their files sooner, and each fold verifies
 * what it reads.
 */
const FIRST_CHECK_MS = 60_000

export class Scrubber {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #bytesPerSecondMax: number
  readonly #log: (event: NodeEvent) => void
  readonly #dueMs = new WeakMap<KeptFile, number>()
  #idleUntilMs = 0

  /** @param bytesPerSecondMax 0 turns the verification of kept files off */
  constructor(clock: Pick<Clock, 'monotonicMs'>, bytesPerSecondMax: number, log: (event: NodeEvent) => void) {
    this.#clock = clock
    this.#bytesPerSecondMax = bytesPerSecondMax
    this.#log = log
  }

  /** Starts to check one file of the replica, if one is due and the rate allows it. */
  offer(replica: CompactedReplica, compactor: Compactor): void {
    const { files } = replica.kept.manifest
    if (files.length === 0 || this.#bytesPerSecondMax === 0) return
    const nowMs = this.#clock.monotonicMs()
    if (nowMs < this.#idleUntilMs) return
    for (const file of files) if (!this.#dueMs.has(file)) this.#dueMs.set(file, nowMs + FIRST_CHECK_MS)
    const due = files.find(file => this.#dueMs.get(file)! <= nowMs)
    if (due === undefined) return
    this.#dueMs.set(due, nowMs + ROUND_MS)
    void this.#check(replica, compactor, due)
  }

  async #check(replica: CompactedReplica, compactor: Compactor, file: KeptFile): Promise<void> {
    this.#idleUntilMs = Number.POSITIVE_INFINITY
    try {
      if (!(await compactor.isIntact(file))) replica.kept.damaged.add(file)
    } catch (error) {
      const message = `partition ${replica.name}: the kept file ${fileName(file)} was not checked: ${String(error)}`
      if (replica.usable) this.#log({ level: 'warn', group: replica.group, message })
    } finally {
      this.#idleUntilMs = this.#clock.monotonicMs() + (1_000 * file.bytes) / this.#bytesPerSecondMax
    }
  }
}
