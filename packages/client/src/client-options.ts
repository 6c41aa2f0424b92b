/** Client options and their defaults. A test checks the table in docs/concepts/append.md against this file. */
import { mayBeSecret } from '@millrace/credentials/secret-text'
import type { TlsSources } from '@millrace/credentials/tls-sources'
import { checkOptions, definedOnly, isInRange, MillraceError, type NumberName, rangeText } from '@millrace/record'
import { checkTracing, type Tracing } from './base/tracing.ts'
import type { Routing } from './cluster/cluster-directory.ts'
import type { Compression } from './producer/append-batch.ts'
import { checkedToken, type TokenRefusal } from './transport/client-token.ts'
import type { Dial } from './transport/connection.ts'

/** Timeouts, limits and routing of a client. */
export interface ClientOptions {
  /**
   * `leader` (default) connects to each partition's leader. `any` uses only the given URLs, as a load balancer
   * requires.
   */
  readonly routing?: Routing | undefined
  /** An append that is not acknowledged within this time rejects with APPEND_TIMEOUT. Default 10 s. */
  readonly appendTimeoutMs?: number | undefined
  /** Maximum bytes of unacknowledged appends. Further appends reject with BUFFER_FULL. Default 32 MiB. */
  readonly bufferBytesMax?: number | undefined
  /**
   * Size to which a batch may grow while the limit of in-flight batches is reached. Otherwise a batch is sent at 256
   * KiB at the latest. Default 1 MiB.
   */
  readonly batchBytesMax?: number | undefined
  /** How values are compressed. `zstd` needs Node 22.15 or newer, for readers too. Default `none`. */
  readonly compression?: Compression | undefined
  /**
   * How long `topics.ensure`, `groups.ensure`, `latest` and a read's first connection wait for a node, and a read for
   * damaged records to be repaired. A connection lost later is retried indefinitely. Default 10 s.
   */
  readonly connectTimeoutMs?: number | undefined
  /** Timeout of one attempt on one node, for appends and other calls. Default 3 s. */
  readonly attemptTimeoutMs?: number | undefined
  /** How long the client caches a topic's partition count. Default 60 s. */
  readonly topicAgeMaxMs?: number | undefined
  /** How long `close` waits for workers to stop, and then for appends to be acknowledged. Default 10 s. */
  readonly closeTimeoutMs?: number | undefined
  /**
   * The client's status becomes `stalled` when a delivery window is full and nothing is settled for this long. Default
   * 10 s.
   */
  readonly stallMs?: number | undefined
}

type FoundToken = string | undefined | PromiseLike<string | undefined>

/** Options of `connect`: the client options, plus credentials and tracing. */
export interface ConnectOptions extends ClientOptions {
  /**
   * TLS settings for `https://` URLs, as PEM text or file paths. Files are reread for each connection. `ca` replaces
   * Node's trusted CAs; `cert` and `key` supply a client certificate.
   */
  readonly tls?: TlsSources | undefined
  /**
   * Access token, for clusters that require authentication. A function is called for each request, so it can return a
   * renewed token, and receives `{ refused }` right after a node rejects a token. If its promise rejects or takes about
   * `attemptTimeoutMs`, the attempt fails with a retryable UNAUTHENTICATED. To stop the retries, reject with a
   * non-retryable `MillraceError`.
   */
  readonly token?: string | ((refusal?: TokenRefusal) => FoundToken) | (() => FoundToken) | undefined
  /** Creates spans around appends and handlers. Pass `openTelemetry()` from `millrace/opentelemetry`. */
  readonly tracing?: Tracing | undefined
}

export type ResolvedOptions = { readonly [name in keyof ClientOptions]-?: Exclude<ClientOptions[name], undefined> }

/** The default of each of the {@link ClientOptions}. */
export const CLIENT_DEFAULTS: ResolvedOptions = {
  routing: 'leader',
  appendTimeoutMs: 10_000,
  bufferBytesMax: 32 * 1_048_576,
  batchBytesMax: 1_048_576,
  compression: 'none',
  connectTimeoutMs: 10_000,
  attemptTimeoutMs: 3_000,
  topicAgeMaxMs: 60_000,
  closeTimeoutMs: 10_000,
  stallMs: 10_000,
}

/** Defaults of per-call options. */
export const CALL_DEFAULTS: {
  /** Maximum bytes of frames in one batch of a read: 256 KiB. */
  readonly readBatchBytesMax: number
  /** Maximum number of unsettled deliveries of `observe`: 1,000. */
  readonly windowCount: number
  /** Maximum bytes of unsettled deliveries of `observe`: 8 MiB. */
  readonly windowBytes: number
  /** Maximum number of keys in a `topic.table()`: 100,000. */
  readonly keysMax: number
} = {
  readBatchBytesMax: 262_144,
  windowCount: 1_000,
  windowBytes: 8 * 1_048_576,
  keysMax: 100_000,
}

/** Node URLs with an optional custom transport. */
export interface ConnectTarget {
  /** Base URLs of one or more nodes of the cluster. */
  readonly urls: readonly string[]
  /** Creates the transport for a URL. Defaults to HTTP/2 in Node and `fetch` in browsers. */
  readonly dial?: Dial | undefined
}

/** The cluster to connect to: one or more node URLs, as an array or separated by commas, or an in-process broker. */
export type Target = string | readonly string[] | { readonly url: string } | ConnectTarget

/** Finite substitute for `Infinity` (285,000 years, or 8 PiB), so that subtracting deadlines never yields NaN. */
const UNLIMITED = Number.MAX_SAFE_INTEGER

/**
 * Validates the options of `connect` and applies defaults.
 * @param target checked for misplaced options, which would otherwise be ignored
 * @throws INVALID_ARGUMENT naming the option
 */
export function resolveOptions(options: ConnectOptions, target: Target): ResolvedOptions {
  const known = [...Object.keys(CLIENT_DEFAULTS), 'tls', 'token', 'tracing']
  checkOptions('connect()', options, known)
  const misplaced = Object.keys(definedOnly(Object(target))).find(name => known.includes(name) && !(name in options))
  if (misplaced !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', `option ${misplaced}: connect() takes it in its second argument`)
  const { tls: _, token, tracing, ...others } = options
  checkTracing(tracing)
  if (token !== undefined && typeof token !== 'function') checkedToken(token)
  const given = Object.fromEntries(
    Object.entries(definedOnly(others)).map(([name, value]) => [
      name,
      value === Number.POSITIVE_INFINITY ? UNLIMITED : value,
    ]),
  )
  const resolved: ResolvedOptions = { ...CLIENT_DEFAULTS, ...given }
  for (const [name, value] of Object.entries(resolved)) {
    const rule = ruleOf(name)
    if (rule.holds(value)) continue
    throw new MillraceError('INVALID_ARGUMENT', `option ${name}: ${shown(value)} is not ${rule.text}`)
  }
  return resolved
}

interface Rule {
  readonly text: string
  holds(value: unknown): boolean
}

const CHOICES: Readonly<Record<string, readonly unknown[]>> = {
  routing: ['leader', 'any'],
  compression: ['none', 'zstd'],
}

function ruleOf(name: string): Rule {
  const choices = Object.hasOwn(CHOICES, name) ? CHOICES[name] : undefined
  if (choices !== undefined) return { text: `one of ${choices.join(', ')}`, holds: value => choices.includes(value) }
  const number = name as NumberName
  return { text: `a ${rangeText(number)}`, holds: value => isInRange(number, value) }
}

function shown(value: unknown): string {
  return typeof value === 'string' ? JSON.stringify(value) : String(value)
}

export function targetOf(target: Target): ConnectTarget {
  const { urls, dial } = asTarget(target)
  if (urls.length === 0) throw new MillraceError('INVALID_ARGUMENT', 'connect needs at least one URL')
  return { urls: urls.map(checkedUrl), ...(dial === undefined ? {} : { dial }) }
}

function asTarget(target: Target | null | undefined): ConnectTarget {
  if (target === undefined || target === null) {
    throw new MillraceError('INVALID_ARGUMENT', 'connect needs a URL like http://127.0.0.1:7070, or a broker')
  }
  if (typeof target === 'string') return { urls: listedUrls(target) }
  if ('urls' in target) return target
  return { urls: 'url' in target ? [target.url] : target }
}

/** Splits a list as in `MILLRACE_URL`. A comma that no other URL follows belongs to a path or a password. */
function listedUrls(text: string): readonly string[] {
  return text.split(/\s*,[\s,]*(?=https?:\/\/|$)/i).filter((url, at) => url !== '' || at === 0)
}

function checkedUrl(url: string): string {
  const parsed = URL.canParse(url) ? new URL(url) : undefined
  // Strip the user name and password: they are never used, and URLs appear in error messages.
  const plain = String(url).replace(/^([^/?#]*\/\/)[^/?#]*@/, '$1')
  const isHttp = parsed?.protocol === 'http:' || parsed?.protocol === 'https:'
  if (isHttp && !parsed.host.includes(',')) return plain.replace(/\/+$/, '')
  const shown = mayBeSecret(plain) ? 'the address, which is not shown,' : JSON.stringify(plain)
  throw new MillraceError('INVALID_ARGUMENT', `${shown} is not a URL like http://127.0.0.1:7070`)
}
