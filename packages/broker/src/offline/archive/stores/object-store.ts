/** The store of an archive. It needs no lock and no conditional write, because each object has one writer and one content. */

/** An entry of a listing. */
export interface StoredObject {
  /** Relative to the store's address, with `/` as separator. */
  readonly name: string
  readonly bytes: number
  /** When the object was written, by the store's clock, in Unix milliseconds. */
  readonly modifiedMs: number
}

/**
 * Each call retries temporary failures for a few seconds. It then throws BackupError STORE_UNAVAILABLE, after which a write
 * may or may not have happened. STORE_REFUSED means that repeating the call cannot help, as with a wrong key or bucket. A
 * cancelled call throws the reason of its signal.
 */
export interface ObjectStore {
  /** The address for messages. It contains no secret. */
  readonly address: string
  /** Stores an object durably. Readers see all of it or nothing. The caller reuses `body` after the call. */
  put(name: string, body: Uint8Array, signal: AbortSignal): Promise<void>
  /** @returns undefined if there is no such object */
  get(name: string, signal: AbortSignal): Promise<Uint8Array | undefined>
  /** Yields the objects whose names begin with `prefix`, in any order. The prefix is empty or ends with `/`. */
  list(prefix: string, signal: AbortSignal): AsyncIterable<StoredObject>
  /** Succeeds also if there is no such object. */
  delete(name: string, signal: AbortSignal): Promise<void>
}
