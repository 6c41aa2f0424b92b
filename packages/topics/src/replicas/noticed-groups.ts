/**
 * Persists the Raft group id up to which this data folder has created all its founding replicas. A founding replica of
 * a later group must be created even if the catalogue has since moved it away, because no other node can start the
 * group in its place.
 *
 * The id must be durable before a replica is removed: a recreated replica would have forgotten its votes.
 */
import type { NodeEvent } from '@millrace/raft-node'
import type { NotesFile } from '../time/record-ages.ts'

export class NoticedGroups {
  readonly #file: NotesFile | undefined
  readonly #log: (event: NodeEvent) => void
  #next: number
  /** The first Raft group id that this data folder has not seen. May not be persisted yet. */
  #wanted: number
  #isSaving = false

  private constructor(file: NotesFile | undefined, log: (event: NodeEvent) => void, next: number) {
    this.#file = file
    this.#log = log
    this.#next = next
    this.#wanted = next
  }

  /** @param file undefined disables persistence */
  static async open(file: NotesFile | undefined, log: (event: NodeEvent) => void): Promise<NoticedGroups> {
    const next = Number((await file?.load()) ?? Number.NaN)
    // If the file is missing or invalid, assume that this node has already created its replicas of all existing Raft
    // groups. Creating one twice would lose its votes.
    return new NoticedGroups(file, log, Number.isSafeInteger(next) ? next : Number.POSITIVE_INFINITY)
  }

  /** The first Raft group that this data folder has not seen yet; Infinity if unknown. */
  get next(): number {
    return this.#next
  }

  /**
   * Whether it is durably recorded that this node has created any initial replica of the Raft group. Only then may the
   * replica be removed, or a restart would recreate it without its votes.
   */
  has(group: number): boolean {
    return this.#next !== Number.POSITIVE_INFINITY && group < this.#next
  }

  /** Records that the local replicas of all Raft groups below `next` have been created. */
  note(next: number): void {
    if (next <= this.#wanted && this.#wanted !== Number.POSITIVE_INFINITY) return
    this.#wanted = next
    if (!this.#isSaving) void this.#save()
  }

  async #save(): Promise<void> {
    this.#isSaving = true
    while (this.#next !== this.#wanted) {
      const next = this.#wanted
      try {
        await this.#file?.save(String(next))
        this.#next = next
      } catch (error) {
        // The next change of the catalogue tries again; until then no replica is removed.
        this.#wanted = this.#next
        this.#log({
          level: 'warn',
          message: `the data folder's list of Raft groups could not be saved: ${String(error)}`,
        })
      }
    }
    this.#isSaving = false
  }
}
