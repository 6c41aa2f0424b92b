/** The ranges of a partition's log whose loss an operator has accepted. */
import { isGivenUp } from '@millrace/raft-node'
import { FrameKind } from '@millrace/record'
import { submitEntry } from '../base/leader-entries.ts'
import type { CoreReplica } from './core-replica.ts'

type Replica = Pick<CoreReplica, 'machine' | 'handle' | 'name' | 'appendRefusal' | 'readBarrier'>

export class LostRanges {
  readonly #replica: Replica

  constructor(replica: Replica) {
    this.#replica = replica
  }

  /** Whether the record is damaged, and an operator has accepted its loss. */
  async isGivenUp(offset: number): Promise<boolean> {
    const { machine, handle } = this.#replica
    if (machine.losses.ranges.some(({ firstOffset, nextOffset }) => firstOffset <= offset && offset < nextOffset))
      return true
    const hole = handle.log.holes.find(({ before, last }) => before.nextOffset <= offset && offset < last.nextOffset)
    return hole !== undefined && (await isGivenUp(handle.log, hole, machine.forgottenAt))
  }

  /**
   * Ends the hold on hand-outs, scheduled records and flows that began when a blocking range was abandoned. Leader only.
   *
   * @returns false if they were not held
   * @throws MillraceError NOT_LEADER, NO_LEADER, LEADER_STARTING; LEADERSHIP_LOST if the outcome is unknown
   */
  async resumeJobs(): Promise<boolean> {
    const replica = this.#replica
    const refusal = replica.appendRefusal()
    if (refusal !== undefined) throw refusal
    await replica.readBarrier()
    if (!replica.machine.losses.isHeld) return false
    const entry = { kind: FrameKind.resume, payload: new Uint8Array(0), effect: 'have resumed its jobs' }
    return await new Promise((resolve, reject) =>
      submitEntry(replica.handle, replica.name, entry, error => (error === undefined ? resolve(true) : reject(error))),
    )
  }
}
