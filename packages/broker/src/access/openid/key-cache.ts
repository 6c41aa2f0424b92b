/** Caches each provider's signing keys in the data folder, for a node that starts during a provider outage. */
import type { NotesFile } from '@millrace/topics'
import type { Logger } from 'pino'
import { type SigningKey, signingKeysIn } from './signing-key.ts'

export class KeyCache {
  readonly #file: NotesFile
  readonly #log: Pick<Logger, 'warn'>
  /** Key sets by issuer, as stored once all queued writes have finished. Never rejects. */
  #kept: Promise<ReadonlyMap<string, unknown>>

  constructor(file: NotesFile, log: Pick<Logger, 'warn'>) {
    this.#file = file
    this.#log = log
    this.#kept = this.#load()
  }

  /** The cached keys of an issuer; empty if there are none or they are unusable. Never rejects. */
  async of(issuer: string): Promise<readonly SigningKey[]> {
    const keySet = (await this.#kept).get(issuer)
    try {
      return keySet === undefined ? [] : signingKeysIn(keySet)
    } catch (error) {
      this.#log.warn({ issuer, reason: String(error) }, 'the cached keys of an OpenID provider cannot be used')
      return []
    }
  }

  /**
   * Saves an OpenID provider's signing keys in the background if they changed. A failed write is retried on the next
   * call.
   */
  keep(issuer: string, keys: readonly SigningKey[]): void {
    const keySet = { keys: keys.map(({ jwk }) => jwk) }
    this.#kept = this.#kept.then(async before => {
      if (JSON.stringify(before.get(issuer)) === JSON.stringify(keySet)) return before
      const after = new Map(before).set(issuer, keySet)
      try {
        await this.#file.save(JSON.stringify(Object.fromEntries(after)))
        return after
      } catch (error) {
        this.#log.warn(
          { issuer, reason: String(error) },
          'the keys of an OpenID provider cannot be written to the data folder',
        )
        return before
      }
    })
  }

  /** Resolves when all queued writes to the key cache have finished. */
  async settled(): Promise<void> {
    await this.#kept
  }

  async #load(): Promise<ReadonlyMap<string, unknown>> {
    try {
      return new Map(Object.entries(JSON.parse((await this.#file.load()) || '{}')))
    } catch (error) {
      this.#log.warn({ reason: String(error) }, 'the cached keys of OpenID providers cannot be read')
      return new Map()
    }
  }
}
