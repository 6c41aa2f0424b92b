/**
 * The part of a log store with which a node learns, and remembers, that its replicas have forgotten promises. See
 * docs/internals/recovery.md.
 */

/**
 * The reason why a replica with readable files must not run. `lostEntries`: its leader has committed entries that it had
 * acknowledged and lacks. `stateDiffers`: its state contradicts its log. `forked`: its log has another history than the
 * majority's. `olderFolder`: the data folder was put back from an older copy.
 */
export type UnfitCause = 'lostEntries' | 'stateDiffers' | 'forked' | 'olderFolder'

/**
 * For each peer, a number that rises while this folder changes, and the highest such number that the peer has sent. A peer
 * that has heard a higher number than the folder knows proves that the folder has gone back.
 */
export interface WitnessNumbers {
  /** The number that may be sent to a peer. It is durable, or 0 below feature level 21. */
  told(peer: number): number
  heard(peer: number): number
  /** Records a peer's number, durably within a second. */
  hear(peer: number, told: number): void
  /**
   * Compares the number that a peer has heard with this folder's. An equal one allows the next rise.
   *
   * @param adopts whether to take over a higher number, as is also done once after `acceptOlderFolder`
   */
  compare(peer: number, heard: number, adopts: boolean): 'current' | 'adopted' | 'goneBack'
}

export interface PeerRecovery {
  readonly witnesses: WitnessNumbers
  /** Starts raising the numbers. The caller must keep versions below feature level 21 from opening the folder. */
  allow(): void
  /**
   * Durably raises all numbers above those of the node's earlier folders.
   *
   * @param generation higher than that of each earlier folder
   */
  startFolder(generation: number): Promise<void>
  /** The id of the newest replica that the folder has had of a Raft group, even if it was dropped; 0 if unknown. */
  lastReplica(group: number): number
  /** Whether that replica belonged to another Raft group of the same number. See `NewReplica.origin`. */
  hasOtherOrigin(group: number, origin: number): boolean
  /** Whether the folder has begun to create a replica of a Raft group at any time. */
  hasHad(group: number): boolean
  /** Undefined unless the replica was marked as unfit. Its log can be read, but it must not run. */
  unfitCause(group: number): UnfitCause | undefined
  unfitGroups(): readonly number[]
  /** Durably marks replicas as unfit, and moves their entries out of the journal. They must not be written any more. */
  markUnfit(groups: readonly number[], cause: UnfitCause): Promise<void>
  /**
   * Lets all unfit replicas run again, in doubt about everything after their logs' ends. So is every replica that is
   * created before `caughtUp`. Takes effect when the store is next opened.
   *
   * @returns the Raft groups of the unfit replicas
   */
  acceptOlderFolder(): Promise<readonly number[]>
  /** Lets all unfit replicas run again, and forgets the peers' numbers, because the folder starts a new cluster. */
  startCluster(): Promise<void>
  /** Records that the node has created all replicas that an older folder may have lacked. */
  caughtUp(): void
  /**
   * Drops all doubts about last writes. Takes effect when the store is next opened.
   *
   * @returns the Raft groups that had one
   */
  acceptLostWrites(): Promise<readonly number[]>
}
