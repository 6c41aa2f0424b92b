/**
 * One node's part in the cut of a backup: its leaders stop committing for about one round trip. See
 * docs/internals/backup-cut.md.
 *
 * The checks in `release` give safety. The hold only makes them succeed, so it may expire at any time.
 */
import type { Clock, CommitHold, GroupHandle } from '@millrace/raft-node'
import { invariants, MillraceError } from '@millrace/record'

/** The commit index of a Raft group according to a leader. */
export interface HeldCommit {
  readonly group: number
  readonly term: number
  readonly index: number
}

const HOLD_MS_MAX = 1_000
/** The time in which a node commits freely between two holds. */
const PAUSE_MS = 1_000

interface Hold {
  readonly cut: number
  readonly groups: readonly { readonly handle: GroupHandle; readonly hold: CommitHold }[]
  /** Lets the leaders commit again. */
  resume(): void
}

export class CommitHolds {
  readonly #clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  #current: Hold | undefined
  #freeAtMs = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'setTimer' | 'monotonicMs'>) {
    this.#clock = clock
  }

  /**
   * Holds those of the replicas that lead.
   *
   * @param cut identifies the attempt
   * @throws MillraceError THROTTLED during and shortly after another hold
   */
  hold(cut: number, handles: readonly GroupHandle[], holdMs: number): readonly HeldCommit[] {
    const clock = this.#clock
    if (clock.monotonicMs() < this.#freeAtMs) throw new MillraceError('THROTTLED', 'a cut was taken just now')
    const groups = handles.flatMap(handle => {
      const hold = handle.holdCommit()
      return hold === undefined ? [] : { handle, hold }
    })
    let isHeld = true
    const resume = (): void => {
      if (!isHeld) return
      isHeld = false
      timer.cancel()
      this.#freeAtMs = clock.monotonicMs() + PAUSE_MS
      for (const { hold } of groups) hold.resume()
    }
    const expiresMs = invariants?.sometimes('a hold expires at once') ? 0 : Math.min(holdMs, HOLD_MS_MAX)
    const timer = clock.setTimer(expiresMs, resume)
    this.#freeAtMs = Number.POSITIVE_INFINITY
    this.#current = { cut, groups, resume }
    return groups.map(({ handle: { group }, hold: { term, index } }) => ({ group, term, index }))
  }

  /** @returns the Raft groups that have committed nothing since the hold, on this node or under a later leader */
  async release(cut: number): Promise<readonly number[]> {
    const current = this.#current
    if (current?.cut !== cut) return []
    this.#current = undefined
    const unchanged = current.groups.filter(({ handle, hold }) => handle.status().commit === hold.index)
    current.resume()
    const confirmed = await Promise.all(unchanged.map(({ handle, hold }) => stillLeads(handle, hold.term)))
    return unchanged.filter((_, at) => confirmed[at]).map(({ handle }) => handle.group)
  }
}

/** Whether a majority confirms that the replica's term is still the newest. */
function stillLeads(handle: GroupHandle, term: number): Promise<boolean> {
  return handle.verifyLeader().then(
    leader => leader.term === term,
    () => false,
  )
}
