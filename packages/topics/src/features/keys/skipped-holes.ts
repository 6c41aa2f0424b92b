/** Decides which damaged ranges of the log the index by key may skip, and remembers the ones that it has skipped. */
import type { GroupLog, Hole } from '@millrace/log-store'
import { isGivenUp } from '@millrace/raft-node'
import type { CoreMachine } from '../../partition/core-machine.ts'

interface DamagedLog {
  readonly log: GroupLog
  readonly machine: Pick<CoreMachine, 'forgottenAt'>
  readonly logStartOffset: () => number
}

/** The log holes that one key index has skipped. */
export class SkippedHoles {
  readonly #partition: DamagedLog
  readonly #skipped: Hole[] = []
  /**
   * The log hole that blocks the key index build. Cached so that each build attempt does not search the log again for
   * an entry that abandons the hole.
   */
  #awaited: Hole | undefined

  constructor(partition: DamagedLog) {
    this.#partition = partition
  }

  /** Whether any part of a skipped log hole has been repaired, so that the key index lacks records of the log. */
  get isAnyRepaired(): boolean {
    const { log } = this.#partition
    return this.#skipped.some(({ before, last }) => {
      const from = Math.max(before.index, log.base.index)
      return last.index > from && !log.holes.some(hole => hole.before.index <= from && hole.last.index >= last.index)
    })
  }

  /** Unreadable records count as absent only if an operator has accepted their loss or has removed them. */
  async maySkip(hole: Hole, fromOffset: number): Promise<boolean> {
    const { log, machine, logStartOffset } = this.#partition
    const { before, last } = hole
    if (!(before.nextOffset <= fromOffset && fromOffset < last.nextOffset)) return false
    if (last.nextOffset <= logStartOffset()) return true
    if (before.index === this.#awaited?.before.index && last.index === this.#awaited.last.index) return false
    const isLost = await isGivenUp(log, hole, machine.forgottenAt)
    if (!isLost) this.#awaited = hole
    return isLost
  }

  add(hole: Hole): void {
    this.#skipped.push(hole)
  }
}
