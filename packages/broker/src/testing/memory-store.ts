/** The store of an archive in memory, with a clock and faults that a test controls. */

import type { ObjectStore, StoredObject } from '../offline/archive/stores/object-store.ts'
import { BackupError } from '../offline/backup/backup-error.ts'

export class MemoryStore implements ObjectStore {
  readonly address = 'memory://archive'
  readonly objects: Map<string, { body: Uint8Array; modifiedMs: number }> = new Map()
  nowMs: () => number = Date.now
  /** Runs before each write or deletion, which it can delay or fail. */
  before: (name: string, signal: AbortSignal) => Promise<unknown> | undefined = () => undefined
  /** Whether the answer to a write is lost. */
  losesAnswer: (name: string) => boolean = () => false
  /** The names that were written with two contents. */
  readonly overwritten: string[] = []

  async put(name: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    await this.before(name, signal)
    signal.throwIfAborted()
    if (Buffer.compare(this.objects.get(name)?.body ?? body, body) !== 0) this.overwritten.push(name)
    this.objects.set(name, { body: Buffer.from(body), modifiedMs: this.nowMs() })
    if (this.losesAnswer(name)) throw new BackupError('STORE_UNAVAILABLE', 'the answer was lost')
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    return this.objects.get(name)?.body
  }

  async *list(prefix: string): AsyncIterable<StoredObject> {
    for (const [name, { body, modifiedMs }] of [...this.objects].reverse())
      if (name.startsWith(prefix)) yield { name, bytes: body.length, modifiedMs }
  }

  async delete(name: string, signal: AbortSignal): Promise<void> {
    await this.before(name, signal)
    this.objects.delete(name)
  }
}
