/**
 * The seam to a replicated state machine. One instance per group; all calls come from the node's turn loop, in log
 * order, never concurrently.
 */
import type { Frame, FrameBody } from '@millrace/record'
import type { MachineSnapshots } from './machine-snapshots.ts'

export interface AppliedPosition {
  readonly index: number
  readonly term: number
}

/**
 * What an entry brings to a disk that is nearly full:
 * - `data`: of users. Refused below the disk reserve.
 * - `copies`: of data that is stored already, so that its old place can be removed. They may use the reserve, but not the last
 *   part of it.
 * - `control`: little, and perhaps what frees space. Always taken.
 */
export type EntryContent = 'data' | 'copies' | 'control'

export interface StateMachine {
  /**
   * What the state already holds when the group is opened: entries up to here are not handed to `apply` again. A
   * state machine without a checkpoint answers { index: 0, term: 0 } and gets everything from the log's base on.
   */
  readonly applied: AppliedPosition

  /** How its state reaches other replicas as a whole. Absent: they build it from the log, which must reach back to its first entry. */
  readonly snapshots?: MachineSnapshots

  /**
   * Applies committed frames of every kind (`noop` and `configuration` included, so that `applied` is dense). Must not
   * fail for a reason that another replica would not have too: a throw halts the replica. With `passLost` it goes on voting
   * and storing, and `applied` must then be the entry before the one that failed.
   *
   * @returns one result per frame for the waiters of these frames, or nothing where no frame has one
   */
  apply(frames: readonly Frame[]): readonly unknown[] | undefined

  /**
   * The entries up to `last` count as applied and will never be seen: an operator has given them up, by the entry at
   * `givenUpAt`, which is applied in its turn. Called when the entry before them is applied, also after `apply` has failed
   * at `last`. Absent: a state that lacks an entry is of no use, and nothing is ever given up.
   */
  passLost?(last: AppliedPosition & { readonly nextOffset: number }, givenUpAt: number): void

  /** Asked only while the disk is nearly full. Absent: record sets are data, and all else is control. */
  contentOf?(entry: FrameBody): EntryContent

  /** This replica became leader and has applied the first entry of its term, or stopped being leader. */
  leadership(event: LeadershipEvent): void

  /** Writes a checkpoint of what is applied, durably. Called periodically and at shutdown. */
  checkpoint(): Promise<AppliedPosition>

  close(): Promise<void>
}

export type LeadershipEvent =
  /** Proposals are possible: everything before the term has been applied. `nextOffset`: the end of the log. */
  | { readonly type: 'started'; readonly term: number; readonly nextOffset: number }
  /** Accepted proposals may or may not commit; the state machine drops what it expected of them. */
  | { readonly type: 'stopped' }
