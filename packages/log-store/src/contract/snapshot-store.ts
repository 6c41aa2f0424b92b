/**
 * The interface between a Raft node and the snapshots of one Raft group. A snapshot holds a log position, the
 * configuration in force there, and state machine content that the store does not interpret.
 *
 * A snapshot exists once it is complete and durable. An unfinished one is never visible, whatever interrupted it.
 *
 * Implementations: `openSnapshotStore` (files) and `MemorySnapshotStore` (`@millrace/log-store/memory`).
 */
import type { BaseRecord } from './log-store.ts'

/** The position of the log when the snapshot was taken. A log is reset to it when the snapshot is installed. */
export type SnapshotHead = Omit<BaseRecord, 'voidBelow'>

export interface SnapshotInfo extends SnapshotHead {
  readonly contentBytes: number
  /** CRC-32 of the snapshot's content. */
  readonly contentChecksum: number
}

export interface SnapshotStore {
  /** Complete snapshots, newest first (by index, then term). Their content is verified when they are opened. */
  list(): readonly SnapshotInfo[]
  /**
   * Starts a snapshot. When it is committed, it replaces one with the same index and term.
   *
   * @throws LogError `EXISTS` while another snapshot with this index and term is being written
   */
  create(head: SnapshotHead): Promise<SnapshotSink>
  /**
   * Opens the newest snapshot whose content matches its checksum, or returns null. Damaged snapshots are reported and
   * disappear from the list.
   */
  openNewest(): Promise<SnapshotReader | null>
  /** Durably deletes the snapshots below `index`, also damaged and unfinished ones. Absent in stores without files. */
  purge?(index: number): Promise<void>
}

/**
 * A snapshot that is being written. The caller ends it with `commit` or `abort`; otherwise the next start removes it.
 */
export interface SnapshotSink {
  /**
   * Appends bytes to the snapshot. The caller waits for the promise before the next call, and may reuse `bytes`
   * afterwards.
   *
   * @throws an error with the code `ENOSPC` if the disk is full: abort, and try again later
   */
  write(bytes: Uint8Array): Promise<void>
  /**
   * Makes the snapshot durable and visible. Then removes the snapshots that are older than the retained ones.
   *
   * @throws LogError `IO`. The next start may then find the snapshot complete, or not at all
   */
  commit(): Promise<SnapshotInfo>
  /** Discards the snapshot. Does nothing after `commit`. */
  abort(): Promise<void>
}

/** An open snapshot. It can be read to its end even if it is removed in the meantime. */
export interface SnapshotReader {
  readonly info: SnapshotInfo
  /**
   * Reads up to `bytesMax` bytes of the snapshot from `position`; fewer only at its end. The caller owns the buffer.
   */
  read(position: number, bytesMax: number): Promise<Uint8Array>
  close(): Promise<void>
}

/** Sorts the newest snapshot first. */
export function compareSnapshots(a: SnapshotHead, b: SnapshotHead): number {
  return b.index - a.index || b.term - a.term
}
