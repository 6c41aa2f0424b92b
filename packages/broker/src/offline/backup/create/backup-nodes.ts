/** The nodes that a backup calls. A node that has failed to answer, or is behind, is asked last from then on. */
import { Credentials, readMaterial, type TlsSources } from '@millrace/credentials'
import { MillraceError } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import { secureUrl } from '../../../base/config/node-tls.ts'
import type { BackupSource } from './group-source.ts'

export interface NodeAccess {
  readonly urls: readonly string[]
  readonly tls?: TlsSources | undefined
  readonly token?: string | (() => string | undefined | Promise<string | undefined>) | undefined
}

/** How long a backup waits for a leader, or for a node that is busy with other backups. */
export const PATIENCE_MS = 300_000
const BUSY_PAUSE_MS_MAX = 500
/** The time for a node's first answer while other nodes remain to be asked. */
const HURRIED_MS = 5_000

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

  /** Whether an election may help. */
  get isLeaderless(): boolean {
    return this.errors.some(({ code }) => code === 'NO_LEADER' || code === 'LEADER_STARTING' || code === 'NOT_LEADER')
  }

  /** Whether another attempt would get the same answers. */
  get isRefusal(): boolean {
    return this.errors.length > 0 && this.errors.every(isRefusal)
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
   * Calls one node after the other until one succeeds. Those that are busy or slow are asked again.
   *
   * @throws the reason of the signal; any error of `call` that is no MillraceError
   */
  async first<T>(urls: readonly string[], call: (source: BackupSource) => Promise<T>): Promise<T | NoNodeHelped> {
    const errors = new Map<string, MillraceError>()
    const endMs = performance.now() + PATIENCE_MS
    for (const waiting = new Set(urls); waiting.size > 0; ) {
      this.#signal.throwIfAborted()
      const [url = ''] = [...waiting].sort((a, b) => Number(this.silent.has(a)) - Number(this.silent.has(b)))
      waiting.delete(url)
      const isHurried = waiting.size > 0 && !this.silent.has(url)
      const startedMs = performance.now()
      const outcome = await this.#ask(url, source => call(isHurried ? { ...source, answerMs: HURRIED_MS } : source))
      if (!(outcome instanceof MillraceError)) return outcome.result
      errors.set(url, outcome)
      // A node that was hurried gets its full time after the others.
      if (isHurried && isSilence(outcome) && performance.now() - startedMs > HURRIED_MS / 2) waiting.add(url)
      if (waiting.size > 0 || performance.now() > endMs) continue
      for (const [busy, { code }] of errors) if (code === 'THROTTLED') waiting.add(busy)
      if (waiting.size > 0) await sleep(Math.random() * BUSY_PAUSE_MS_MAX, this.#signal)
    }
    return new NoNodeHelped([...errors.values()])
  }

  async #ask<T>(url: string, call: (source: BackupSource) => Promise<T>): Promise<{ result: T } | MillraceError> {
    try {
      const result = await call(await this.source(url))
      this.silent.delete(url)
      return { result }
    } catch (error) {
      this.#signal.throwIfAborted()
      if (!(error instanceof MillraceError)) throw error
      if (isSilence(error) || error.code === 'REPLICA_BEHIND') this.silent.add(url)
      return error
    }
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

/** Whether an error, or its cause, says that a node does not accept the call. */
export function isRefusal(error: unknown): boolean {
  if (!(error instanceof MillraceError)) return error instanceof Error && isRefusal(error.cause)
  return ['UNAUTHENTICATED', 'PERMISSION_DENIED', 'INVALID_ARGUMENT', 'UNSUPPORTED'].includes(error.code)
}
