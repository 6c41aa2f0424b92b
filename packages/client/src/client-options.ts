/** Options of a client, with their defaults; docs/concepts/append.md has a table of them, checked against this. */
import { mayBeSecret } from '@millrace/credentials/secret-text'
import type { TlsSources } from '@millrace/credentials/tls-sources'
import { checkOptions, definedOnly, isInRange, MillraceError, type NumberName, rangeText } from '@millrace/record'
import { checkTracing, type Tracing } from './base/tracing.ts'
import type { Routing } from './cluster/cluster-directory.ts'
import type { Compression } from './producer/append-batch.ts'
import { checkedToken, type TokenRefusal } from './transport/client-token.ts'
import type { Dial } from './transport/connection.ts'

export interface ClientOptions {
  /** `leader`: go to each partition's leader. `any`: the given URLs only, as through a load balancer. */
  readonly routing?: Routing | undefined
  /** An append without an acknowledgement after this time is rejected with APPEND_TIMEOUT. */
  readonly appendTimeoutMs?: number | undefined
  /** Bytes of appends that may be unacknowledged; above that they are refused with BUFFER_FULL. */
  readonly bufferBytesMax?: number | undefined
  /** Bytes to which a batch may grow while as many as possible are in flight; before, 256 KiB are sent as they are. */
  readonly batchBytesMax?: number | undefined
  /** How values are compressed. `zstd` needs Node 22.15 or newer, for readers too. */
  readonly compression?: Compression | undefined
  /**
   * How long `latest` may take, and a read may wait for the repair of damaged records or look for its first connection; one
   * that is lost later is retried indefinitely.
   */
  readonly connectTimeoutMs?: number | undefined
  /** Time limit of one attempt at one node, for appends and calls. */
  readonly attemptTimeoutMs?: number | undefined
  /** Age at which the client asks again how many partitions a topic has. */
  readonly topicAgeMaxMs?: number | undefined
  /** How long `close` waits for appends to be acknowledged. */
  readonly closeTimeoutMs?: number | undefined
  /** Time without a settlement after which a full window of deliveries is reported as stalled. */
  readonly stallMs?: number | undefined
}

type FoundToken = string | undefined | PromiseLike<string | undefined>

/** What `connect` takes: the options that have a default, and who the client is. */
export interface ConnectOptions extends ClientOptions {
  /**
   * For `https://` URLs: PEM text or paths of files, which are read again for each connection. `ca`: the CAs to trust
   * instead of those of Node. `cert` and `key`: a client certificate.
   */
  readonly tls?: TlsSources | undefined
  /**
   * Who the client is, in clusters that ask. A function is asked at each call, so that a renewed token counts, and with
   * `{ refused }` right after a node has refused a token. If it returns a promise that is rejected, or takes about
   * `attemptTimeoutMs`, the attempt fails with a retryable UNAUTHENTICATED. To give up instead, reject with a `MillraceError`
   * that is not retryable.
   */
  readonly token?: string | ((refusal?: TokenRefusal) => FoundToken) | (() => FoundToken) | undefined
  /** Spans around appends and handlers: `openTelemetry()` of `millrace/opentelemetry`. */
  readonly tracing?: Tracing | undefined
}

export type ResolvedOptions = { readonly [name in keyof ClientOptions]-?: Exclude<ClientOptions[name], undefined> }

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

/** Defaults of single calls. */
export const CALL_DEFAULTS: {
  readonly readBatchBytesMax: number
  readonly windowCount: number
  readonly windowBytes: number
  readonly keysMax: number
} = {
  /** Bytes of frames per batch of a read. */
  readBatchBytesMax: 262_144,
  /** Unsettled deliveries of an observed topic, by number and bytes. */
  windowCount: 1_000,
  windowBytes: 8 * 1_048_576,
  /** Keys of a table. */
  keysMax: 100_000,
}

/** Nodes and how to reach them, for transports of one's own. */
export interface ConnectTarget {
  readonly urls: readonly string[]
  /** Default: HTTP/2 in Node, fetch in browsers. */
  readonly dial?: Dial | undefined
}

/** Where to connect to: URLs of any nodes (more than one: any may be down), or a broker in this process. */
export type Target = string | readonly string[] | { readonly url: string } | ConnectTarget

/** Stands for infinity: 285,000 years, or 8 PiB. Differences of times remain numbers. */
const UNLIMITED = Number.MAX_SAFE_INTEGER

/**
 * @param target may be any object with a URL, and must not hold options that would go unnoticed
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
  if (typeof target === 'string') return { urls: [target] }
  if ('urls' in target) return target
  return { urls: 'url' in target ? [target.url] : target }
}

function checkedUrl(url: string): string {
  const parsed = URL.canParse(url) ? new URL(url) : undefined
  // Messages show addresses, so the user and password that some have are left out. They count nowhere.
  const plain = String(url).replace(/^([^/?#]*\/\/)[^/?#]*@/, '$1')
  if (parsed?.protocol === 'http:' || parsed?.protocol === 'https:') return plain.replace(/\/+$/, '')
  const shown = mayBeSecret(plain) ? 'the address, which is not shown,' : JSON.stringify(plain)
  throw new MillraceError('INVALID_ARGUMENT', `${shown} is no URL like http://127.0.0.1:7070`)
}
