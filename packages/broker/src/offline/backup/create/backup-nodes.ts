/** The nodes that a backup calls. A node that has failed to answer, or is behind, is asked last from then on. */
import { Credentials, readMaterial, type TlsSources } from '@millrace/credentials'
import { MillraceError } from '@millrace/record'
import { secureUrl } from '../../../base/config/node-tls.ts'
import type { BackupSource } from './group-source.ts'

export interface NodeAccess {
  readonly urls: readonly string[]
  readonly tls?: TlsSources | undefined
  readonly token?: string | (() => string | undefined | Promise<string | undefined>) | undefined
}

/** The error of each node, in the order in which they were asked. */
export class NoNodeHelped extends Error {
  readonly errors: readonly MillraceError[]

  constructor(errors: readonly MillraceError[]) {
    // The error of a node that has answered says more than a failed connection, unless that node has no replica.
    const ofReplicas = errors.filter(({ code }) => code !== 'UNKNOWN_PARTITION')
    const telling = ofReplicas.findLast(error => !isSilence(error)) ?? ofReplicas.at(-1) ?? errors[0]
    super(telling?.message ?? 'no node has it', { cause: telling })
    this.errors = errors
  }
}

export class BackupNodes {
  /** The URLs that are asked last. */
  readonly silent: Set<string>
  readonly #access: NodeAccess
  readonly #signal: AbortSignal

  constructor(access: NodeAccess, signal: AbortSignal, silent: readonly string[] = []) {
    this.silent = new Set(silent)
    this.#access = access
    this.#signal = signal
  }

  /**
   * Calls one node after the other until one succeeds.
   *
   * @throws the reason of the signal; any error of `call` that is no MillraceError
   */
  async first<T>(urls: readonly string[], call: (source: BackupSource) => Promise<T>): Promise<T | NoNodeHelped> {
    const errors: MillraceError[] = []
    for (const waiting = new Set(urls); waiting.size > 0; ) {
      this.#signal.throwIfAborted()
      const [url = ''] = [...waiting].sort((a, b) => Number(this.silent.has(a)) - Number(this.silent.has(b)))
      waiting.delete(url)
      try {
        const result = await call(await this.source(url))
        this.silent.delete(url)
        return result
      } catch (error) {
        this.#signal.throwIfAborted()
        if (!(error instanceof MillraceError)) throw error
        if (isSilence(error) || error.code === 'REPLICA_BEHIND') this.silent.add(url)
        errors.push(error)
      }
    }
    return new NoNodeHelped(errors)
  }

  /** If all given URLs are https, upgrades advertised http URLs too, so that nothing is sent unencrypted. */
  async source(name: string): Promise<BackupSource> {
    const { urls, tls, token } = this.#access
    const isEncrypted = urls.every(given => given.startsWith('https:'))
    const current = typeof token === 'function' ? await token() : token
    const credentials = new Credentials({ ...(tls && { material: () => readMaterial(tls) }), token: () => current })
    return { name, url: isEncrypted ? secureUrl(name) : name, credentials }
  }
}

function isSilence({ code }: MillraceError): boolean {
  return code === 'UNREACHABLE' || code === 'CONNECTION_LOST' || code === 'APPEND_TIMEOUT'
}
