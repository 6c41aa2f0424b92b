/**
 * Serves the kept files of a replica to other replicas and to backups. Each read renews a lease, which postpones their
 * replacement.
 */

import type { Clock } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'
import type { KeptBackup } from '../../../backup/group-backup.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { writeArchive } from '../files/archive.ts'
import { DamagedRange } from '../files/file-reader.ts'
import { chunksOf, type KeptRequest, type KeptStore } from '../files/kept-store.ts'
import { encodeManifest, fileName, KeptDamage, type KeptFile } from '../files/manifest.ts'
import type { KeptView } from './kept-view.ts'

export class FileSource {
  readonly #view: KeptView
  readonly #store: KeptStore
  readonly #group: number
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #leaseEndMs = 0

  constructor(view: KeptView, store: KeptStore, group: number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#view = view
    this.#store = store
    this.#group = group
    this.#clock = clock
  }

  /** Remaining time of the read lease; zero or negative if no peer or backup is reading the files. */
  get leaseLeftMs(): number {
    return this.#leaseEndMs - this.#clock.monotonicMs()
  }

  /** @throws MillraceError CHANGE_IN_PROGRESS if the replica does not have the file; INVALID_ARGUMENT, RANGE_DAMAGED */
  async answer({ file: name, position, length }: KeptRequest): Promise<Uint8Array> {
    const { manifest } = this.#view
    if (name === '') return encodeManifest(manifest)
    const file = manifest.files.find(each => fileName(each) === name)
    if (file === undefined) throw this.#replaced(name)
    if (length > COMPACTION_LIMITS.chunkBytes || position + length > file.bytes)
      throw new MillraceError('INVALID_ARGUMENT', `${name} has no chunk of ${length} bytes at ${position}`)
    return await this.#read(file, position, length)
  }

  /**
   * The kept files that currently precede the log; undefined if there are none.
   * @throws MillraceError REPLICA_BEHIND
   */
  backup(): KeptBackup | undefined {
    const { manifest } = this.#view
    this.#view.assertComplete()
    if (manifest.end === 0) return undefined
    this.#renewLease()
    return {
      content: () => writeArchive(manifest, file => chunksOf(file, (at, length) => this.#read(file, at, length))),
      renewLease: () => this.#renewLease(),
    }
  }

  async #read(file: KeptFile, position: number, length: number): Promise<Uint8Array> {
    this.#renewLease()
    try {
      return await this.#store.read(this.#group, fileName(file), position, length)
    } catch (error) {
      if (!this.#view.manifest.files.includes(file)) throw this.#replaced(fileName(file))
      throw this.#view.readError(error instanceof KeptDamage ? new DamagedRange(error.message, file) : error)
    }
  }

  #renewLease(): void {
    this.#leaseEndMs = this.#clock.monotonicMs() + COMPACTION_LIMITS.leaseMs
  }

  #replaced(name: string): MillraceError {
    return new MillraceError('CHANGE_IN_PROGRESS', `this replica of group ${this.#group} has no kept file ${name}`)
  }
}
