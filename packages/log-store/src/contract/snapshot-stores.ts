/**
 * The interface between a node and the snapshots of all its Raft groups. Implementations: `openSnapshotFolder` (files)
 * and `MemorySnapshotStores` (`@millrace/log-store/memory`).
 */
import type { SnapshotStore } from './snapshot-store.ts'

export interface SnapshotStores {
  /**
   * Opens the snapshots of a Raft group. Only one user may have them open. If the group has none, no file is created
   * before the first is written.
   *
   * @throws LogError `IO`
   */
  open(group: number): Promise<SnapshotStore>
  /**
   * Moves the snapshots of a Raft group to the trash, durably. Does nothing if there are none. Nobody may use the
   * group's store any more.
   *
   * @throws LogError `IO`
   */
  drop(group: number): Promise<void>
  /**
   * Durably deletes the Raft group's snapshots in the trash. Absent in stores without files.
   * @throws LogError `IO`
   */
  purge?(group: number): Promise<void>
  /** Stops background work. Open stores must not be used any more. */
  close(): Promise<void>
}
