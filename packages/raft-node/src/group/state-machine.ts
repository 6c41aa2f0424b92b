/**
 * The interface of a replicated state machine. One instance per Raft group; all calls come from the node's turn loop,
 * in log order, never concurrently.
 */
import type { Frame, FrameBody } from '@millrace/record'
import type { Losses } from './losses.ts'
import type { AppliedPosition, MachineSnapshots } from './machine-snapshots.ts'

/**
 * Classifies an entry for admission to a nearly full disk:
 * - `data`: user data, refused below the disk reserve.
 * - `copies`: stored data, rewritten so that the original can be removed. May use the reserve, except its last part.
 * - `control`: small entries, which may free space. Always accepted.
 */
export type EntryContent = 'data' | 'copies' | 'control'

/** A state machine that applies a Raft group's frames. {@link Fsm} is the simpler interface, which applies commands. */
export interface StateMachine {
  /**
   * The position that the state covers when the Raft group is opened; entries up to here are not applied again. A state
   * machine without a checkpoint reports { index: 0, term: 0 } and gets everything from the log's base on.
   */
  readonly applied: AppliedPosition

  /** Snapshot support. If absent, other replicas build their state from the log, which must then never be trimmed. */
  readonly snapshots?: MachineSnapshots

  /**
   * Applies committed frames of every kind, including `noop` and `configuration`, so that indexes have no gaps. Must
   * fail only deterministically: a throw halts the replica. If `passLost` is implemented, the replica continues to vote
   * and store entries, and `applied` must then be the entry before the failed one.
   *
   * @returns one result per frame for the proposers, or undefined if no frame has a result
   */
  apply(frames: readonly Frame[]): readonly unknown[] | undefined

  /**
   * Skips the entries up to `last`, which an operator has abandoned with the entry at `givenUpAt`. That entry is
   * applied later, in log order. Called once the preceding entry is applied, including after `apply` has failed at
   * `last`. If absent, the state machine cannot tolerate missing entries, and none are ever abandoned.
   */
  passLost?(last: AppliedPosition & { readonly nextOffset: number }, givenUpAt: number): void

  /**
   * The ranges that the applied `lostRange` entries have abandoned. If present, the replica closes their holes with
   * `filler` frames, which `apply` must treat like `passLost`.
   *
   * @internal
   */
  readonly losses?: Losses

  /**
   * Classifies an entry while the disk is nearly full. By default record sets are `data`, and all other entries
   * `control`.
   */
  contentOf?(entry: FrameBody): EntryContent

  /** Called when this replica has become leader and applied the first entry of its term, and when it stops leading. */
  leadership(event: LeadershipEvent): void

  /** Durably writes a checkpoint of the applied state. Called periodically and at shutdown. */
  checkpoint(): Promise<AppliedPosition>

  /** Releases the state machine's resources when its replica stops. */
  close(): Promise<void>
}

/** Tells a state machine that its replica has started or stopped leading. */
export type LeadershipEvent =
  /**
   * The leader has applied all entries of earlier terms and accepts proposals. `nextOffset` is the log's end offset.
   */
  | { readonly type: 'started'; readonly term: number; readonly nextOffset: number }
  /**
   * Leadership has ended. Accepted proposals may or may not commit, so the state machine drops its speculative state.
   */
  | { readonly type: 'stopped' }
