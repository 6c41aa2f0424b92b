/** Copies Raft groups from running nodes through BackUpGroup calls, holding one chunk in memory at a time. */

import { create } from '@bufbuild/protobuf'
import type { Credentials } from '@millrace/credentials'
import type { BaseRecord, LogPosition } from '@millrace/log-store'
import {
  BackUpGroupRequestSchema,
  type BackUpGroupResponse,
  type BackupHead,
  type BackupPosition,
  decodeLogPosition,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import { backupClient, clusterClient, resultClient } from '../../../core/cluster/single-calls.ts'
import type { Receivers } from './copy-order.ts'

/** A call is cancelled after this time without a message. */
const SILENCE_MS = 30_000

/** A Raft group's backup data, as streamed by one node. */
export interface GroupCopy {
  readonly clusterId: string
  readonly version: string
  readonly base: BaseRecord
  /** Undefined if only later frames were requested. */
  readonly point: LogPosition | undefined
  readonly stateHash: number
  /**
   * The replica's serialised state. `state`, `kept` and `frames` share one RPC stream and must be read to their ends in
   * this order.
   */
  readonly state: AsyncIterable<Uint8Array>
  /** The kept files. Undefined unless the partition is compacted. */
  readonly kept: AsyncIterable<Uint8Array> | undefined
  readonly frames: AsyncIterable<Uint8Array>
}

export interface ClusterAddresses {
  readonly clusterId: string
  readonly nodes: readonly { readonly node: number; readonly url: string; readonly reachable: boolean }[]
  /**
   * The node that described the cluster, and the URL at which it responded. Behind a port-forward, that differs from
   * its advertised URL.
   */
  readonly asked: { readonly node: number; readonly url: string }
}

/** A node's URL and the credentials for calling it. */
export interface BackupSource {
  /** The URL as it was given or advertised. */
  readonly name: string
  readonly url: string
  readonly credentials: Credentials
  /** A shorter time limit for a first answer that needs little work. */
  readonly answerMs?: number
}

export async function clusterAddresses(
  { name, url, credentials, answerMs = SILENCE_MS }: BackupSource,
  signal: AbortSignal,
): Promise<ClusterAddresses> {
  try {
    const { clusterId, node, nodes } = await clusterClient(url, credentials).describeCluster(
      {},
      { signal, timeoutMs: answerMs },
    )
    const addresses = nodes.map(({ node, clientUrl, reachable }) => ({ node, url: clientUrl, reachable }))
    return { clusterId, nodes: addresses, asked: { node, url: name } }
  } catch (error) {
    throw toMillraceError(error)
  }
}

/**
 * Fetches the dependencies between topics, stopping at the first failure (an older cluster, for example). They only
 * improve the copy order, and a leaderless partition is reported when it is copied.
 */
export async function receiversOf(
  { url, credentials }: BackupSource,
  topics: readonly { readonly id: number; readonly name: string }[],
  signal: AbortSignal,
): Promise<Receivers> {
  const client = resultClient(url, credentials)
  const found = new Map<number, readonly number[]>()
  for (const { id, name } of topics) {
    try {
      const request = { topic: name, withReceivers: true }
      const { receivers } = await client.describeOutbox(request, { signal, timeoutMs: SILENCE_MS })
      found.set(id, receivers.map(Number))
    } catch (error) {
      signal.throwIfAborted()
      if (toMillraceError(error).code !== 'UNKNOWN_TOPIC') break
    }
  }
  return found
}

export interface CutEntry {
  readonly index: number
  readonly term: number
}

/** The last committed entry of each Raft group at one instant. */
export interface Cut {
  readonly timeMs: number
  readonly commits: ReadonlyMap<number, CutEntry>
}

/** Makes one attempt. @param topics undefined for all @throws MillraceError */
export async function takeCut(
  { url, credentials, answerMs = SILENCE_MS }: BackupSource,
  topics: ReadonlySet<number> | undefined,
  holdMs: number,
  signal: AbortSignal,
): Promise<Cut> {
  try {
    const request = { topicIds: Array.from(topics ?? [], BigInt), holdMs }
    const { time, commits } = await backupClient(url, credentials).takeCut(request, { signal, timeoutMs: answerMs })
    const entries = commits.map(
      ({ group, index, term }) => [Number(group), { index: Number(index), term: Number(term) }] as const,
    )
    return { timeMs: Number(time), commits: new Map(entries) }
  } catch (error) {
    throw toMillraceError(error)
  }
}

/** @throws MillraceError */
export async function recordBackup(
  { url, credentials }: BackupSource,
  timeMs: number,
  signal: AbortSignal,
): Promise<void> {
  try {
    await backupClient(url, credentials).recordBackup({ time: BigInt(timeMs) }, { signal, timeoutMs: SILENCE_MS })
  } catch (error) {
    throw toMillraceError(error)
  }
}

/** The entries after one index, up to another or to the last applied one. */
export interface FrameRange {
  readonly after: number
  readonly until: number | undefined
}

export interface CopyRequest {
  readonly group: number
  /** Undefined for a whole copy. */
  readonly range: FrameRange | undefined
  /** Unless 0, the node retains the entries that it has not sent yet. */
  readonly lease: number
  /** Whether the lease outlasts a range with an end. */
  readonly keepLease: boolean
  readonly onBytes: (bytes: number) => void
}

/**
 * Opens the backup stream of a Raft group, passes it to `use`, and ends the call.
 *
 * @throws MillraceError UNREACHABLE, CONNECTION_LOST, and the node's errors
 */
export async function withGroupCopy<T>(
  { url, credentials, answerMs = SILENCE_MS }: BackupSource,
  { group, range, lease, keepLease, onBytes }: CopyRequest,
  signal: AbortSignal,
  use: (copy: GroupCopy) => Promise<T>,
): Promise<T> {
  const silence = new SilenceTimer()
  const over = new AbortController()
  const request = create(BackUpGroupRequestSchema, {
    group: BigInt(group),
    withKept: true,
    lease,
    keepLease,
    ...(range && { after: BigInt(range.after) }),
    ...(range?.until !== undefined && { until: BigInt(range.until) }),
  })
  const options = { signal: AbortSignal.any([signal, silence.signal, over.signal]) }
  const responses = clusterClient(url, credentials).backUpGroup(request, options)[Symbol.asyncIterator]()
  const parts = new Parts(responses, silence, url, onBytes)
  try {
    return await use(await openCopy(parts, url, range === undefined ? SILENCE_MS : answerMs))
  } finally {
    silence.end()
    over.abort()
  }
}

async function openCopy(parts: Parts, url: string, answerMs: number): Promise<GroupCopy> {
  const first = await parts.take(answerMs)
  if (first?.case !== 'head') throw new MillraceError('INTERNAL', `${url} did not begin a backup with its head`)
  const head = first.value
  return {
    clusterId: head.clusterId,
    version: head.version,
    base: baseOf(head),
    point: head.point && decodeLogPosition(head.point),
    stateHash: head.stateHash,
    state: parts.while('state'),
    kept: head.hasKept ? parts.while('kept') : undefined,
    frames: parts.while('frames'),
  }
}

type Part = BackUpGroupResponse['part']

class Parts {
  readonly #responses: AsyncIterator<BackUpGroupResponse>
  readonly #silence: SilenceTimer
  readonly #url: string
  readonly #onBytes: (bytes: number) => void
  /** A backup message that was read ahead and belongs to the next section: state, kept files or frames. */
  #held: Part | undefined

  constructor(
    responses: AsyncIterator<BackUpGroupResponse>,
    silence: SilenceTimer,
    url: string,
    onBytes: (bytes: number) => void,
  ) {
    this.#onBytes = onBytes
    this.#responses = responses
    this.#silence = silence
    this.#url = url
  }

  async take(limitMs: number = SILENCE_MS): Promise<Part | undefined> {
    const held = this.#held
    this.#held = undefined
    if (held !== undefined) return held
    this.#silence.begin(limitMs)
    try {
      const result = await this.#responses.next()
      return result.done === true ? undefined : result.value.part
    } catch (error) {
      if (!this.#silence.signal.aborted) throw toMillraceError(error)
      throw new MillraceError('CONNECTION_LOST', `${this.#url} sent nothing for ${limitMs / 1000} s`, {
        cause: error,
      })
    } finally {
      this.#silence.end()
    }
  }

  async *while(kind: 'state' | 'kept' | 'frames'): AsyncGenerator<Uint8Array> {
    for (;;) {
      const part = await this.take()
      if (part === undefined) return
      if (part.case !== kind) {
        this.#held = part
        return
      }
      this.#onBytes(part.value.length)
      yield part.value
    }
  }
}

/** Idle timeout that runs only while waiting for a message, since writing the previous one to disk may be slow. */
class SilenceTimer {
  readonly #controller = new AbortController()
  #timer: NodeJS.Timeout | undefined

  get signal(): AbortSignal {
    return this.#controller.signal
  }

  begin(limitMs: number): void {
    this.#timer = setTimeout(() => this.#controller.abort(), limitMs)
  }

  end(): void {
    clearTimeout(this.#timer)
  }
}

function baseOf(head: BackupHead): BaseRecord {
  return {
    ...positionOf(head.base),
    configuration: head.baseConfiguration,
    configurationIndex: Number(head.baseConfigurationIndex),
    voidBelow: 0,
  }
}

function positionOf(position: BackupPosition | undefined): LogPosition {
  if (position === undefined) throw new MillraceError('INTERNAL', 'a backup began without its base')
  return decodeLogPosition(position)
}
