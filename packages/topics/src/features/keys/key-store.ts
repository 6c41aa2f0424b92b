/**
 * Storage for key index tables, on disk or in memory. Tables are never synced, may be deleted at any time, and are
 * rebuilt from the log.
 */
import type { HashSeed } from './key-hash.ts'

export interface KeyStore {
  readonly seed: HashSeed
  /** Names and sizes of a Raft group's key index files, including those that a crash has left incomplete. */
  list(group: number): Promise<ReadonlyMap<string, number>>
  /** @throws Error if the key index table no longer has these bytes */
  read(group: number, name: string, at: number, length: number): Promise<Uint8Array>
  /**
   * Writes a key index table, leaving no file behind on failure.
   *
   * @param parts each chunk is valid until the next one is requested
   * @returns the table's size in bytes
   */
  write(group: number, name: string, parts: AsyncIterable<Uint8Array>): Promise<number>
  remove(group: number, name: string): Promise<void>
  /** Removes all key index tables of a Raft group. */
  drop(group: number): Promise<void>
  close(): Promise<void>
}
