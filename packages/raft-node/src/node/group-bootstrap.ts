/**
 * Bootstraps a new Raft group on all its founding nodes together: each polls the others for their state of the group.
 *
 * It must never bootstrap a group that already exists, locally or on another node. A node that lost its disk has no
 * trace of its votes and acknowledgements, but the others still know the group.
 *
 *     absent ──▶ founding ── all others are founding or born ──▶ born ── all others are born ──▶ open
 *
 * A replica is created (`born`) only when every founding node is ready to create its own, and is opened only when all
 * have done so. So in a running group, a node without a replica has lost it. And a lost replica can have voted or
 * acknowledged entries only if another one was open: while no node reports the group as `live`, recreating it is safe.
 */
import type { GroupLog, LogStore } from '@millrace/log-store'
import { crc32, MillraceError } from '@millrace/record'
import type { Clock } from '../base/clock.ts'
import { birthGroup, type GroupFounding, newReplicaOf } from '../group/group-founding.ts'
import { BIRTH_INDEX } from '../group/initial-record.ts'
import type { GroupPresence, Transport } from '../peers/transport.ts'

/** Options for the wait until all founding nodes have created their replicas. */
export interface BootstrapOptions {
  /** How long to wait for all founding nodes, in milliseconds; may be Infinity. Default 60,000. */
  readonly timeoutMs?: number
  /** Aborts the bootstrap, which rejects with the signal's reason and can be resumed later. */
  readonly signal?: AbortSignal
  /** Called after each poll with the founding nodes that are still missing, at most about twenty times a second. */
  readonly waiting?: (nodes: readonly number[]) => void
}

const TIMEOUT_MS = 60_000
const BACKOFF_MIN_MS = 50
/** Maximum backoff between polls of the founding nodes. */
const BACKOFF_MAX_MS = 1_000

/**
 * Why a Raft group was not bootstrapped. `exists`: `node` already has it, and a second bootstrap would lose votes and
 * entries. `differs`: `node` has or is creating a different group with the same id. `missing`: some nodes did not
 * respond in time.
 */
export type FoundingRefusal = 'exists' | 'differs' | 'missing'

/** A Raft group could not be bootstrapped. Nothing was changed on this node. */
export class FoundingError extends MillraceError {
  /** The cause: the group `exists` already, a node's group `differs`, or the answers of nodes are `missing`. */
  readonly refusal: FoundingRefusal
  /** The node that prevents the bootstrap. Undefined if the reason is missing nodes. */
  readonly node: number | undefined

  constructor(group: number, refusal: FoundingRefusal, node: number | undefined, reason: string) {
    super('INVALID_ARGUMENT', `group ${group} cannot be founded: ${reason}`)
    this.refusal = refusal
    this.node = node
  }

  /** Overrides the inherited `instanceof` check, which accepts every MillraceError. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof MillraceError && 'refusal' in value
  }
}

export interface GroupBootstrapOptions {
  readonly nodeId: number
  readonly store: LogStore
  readonly transport: Pick<Transport, 'describeGroup'>
  readonly clock: Clock
  /** Whether a Raft group's bootstrap has completed, so that its replica may have voted even if its log is empty. */
  readonly isLive: (group: number) => boolean
}

export class GroupBootstrap {
  readonly #options: GroupBootstrapOptions
  /** Raft groups being bootstrapped, with the checksum of their bootstrap parameters. */
  readonly #founding = new Map<number, number>()
  readonly #stopped = new AbortController()
  /** Functions that cut short the backoff of waiting bootstraps. */
  readonly #pauses = new Set<() => void>()

  constructor(options: GroupBootstrapOptions) {
    this.#options = options
  }

  /** Rejects waiting bootstraps with SHUTTING_DOWN. */
  stop(): void {
    this.#stopped.abort(new MillraceError('SHUTTING_DOWN', 'the node is stopping'))
  }

  /** Called when a node connects: waiting bootstraps poll immediately and reset their backoff. */
  connected(): void {
    for (const end of [...this.#pauses]) end()
  }

  /** This node's bootstrap state for a Raft group. */
  presence(group: number): GroupPresence {
    const log = this.#log(group)
    if (log !== undefined) return { state: this.#isUnused(log) ? 'born' : 'live', birth: initialChecksumOf(log) }
    const isRefused = this.#options.store.refused().some(refused => refused.group === group)
    if (isRefused || this.#options.isLive(group)) return { state: 'live', birth: 0 }
    const checksum = this.#founding.get(group)
    return checksum === undefined ? { state: 'absent', birth: 0 } : { state: 'founding', birth: checksum }
  }

  async found(founding: Omit<GroupFounding, 'nodeId'>, options: BootstrapOptions): Promise<GroupLog> {
    const { nodeId, store, clock } = this.#options
    const { group } = founding
    const own = { ...founding, nodeId }
    const checksum = checksumOf(newReplicaOf(own).base)
    const found = this.presence(group)
    if (found.state === 'founding') throw differs(group, nodeId, 'it is being founded here already')
    if (found.state === 'live') throw exists(group, nodeId, 'this node has it already; nothing was changed')
    if (found.state === 'born' && found.birth !== checksum)
      throw differs(group, nodeId, 'this node has a different group with that id')
    const signals = options.signal === undefined ? [] : [options.signal]
    const wait: Wait = {
      untilMs: clock.monotonicMs() + (options.timeoutMs ?? TIMEOUT_MS),
      signal: AbortSignal.any([this.#stopped.signal, ...signals]),
      report: options.waiting ?? (() => undefined),
    }
    this.#founding.set(group, checksum)
    try {
      if (found.state === 'born') await this.#others(own, checksum, wait, ['founding', 'born', 'live'])
      else await this.#others(own, checksum, wait, ['founding', 'born'])
      const log = this.#log(group) ?? (await birthGroup(store, own))
      await this.#others(own, checksum, wait, ['born', 'live'])
      return log
    } finally {
      this.#founding.delete(group)
    }
  }

  #log(group: number): GroupLog | undefined {
    return this.#options.store.groups().find(log => log.group === group)
  }

  #isUnused({ group, recovered, end }: GroupLog): boolean {
    if (this.#options.isLive(group)) return false
    return recovered.base.index === BIRTH_INDEX && end.index === BIRTH_INDEX && recovered.ballot.term === 0
  }

  /**
   * Polls the other founding nodes until all are in one of `states` in the same poll, or one is already running the
   * Raft group.
   */
  async #others(
    { group, nodes, nodeId }: GroupFounding,
    checksum: number,
    { untilMs, signal, report }: Wait,
    states: readonly GroupPresence['state'][],
  ): Promise<void> {
    const { clock } = this.#options
    const others = nodes.filter(node => node !== nodeId)
    for (let pauseMs = BACKOFF_MIN_MS; ; ) {
      signal.throwIfAborted()
      const asked = await Promise.all(others.map(async node => ({ node, presence: await this.#ask(node, group) })))
      signal.throwIfAborted()
      for (const { node, presence } of asked) {
        if (presence !== undefined) checkOther(group, node, presence, checksum, states)
      }
      // A node opens a Raft group only after all its replicas were created, so the bootstrap is complete.
      if (asked.some(({ presence }) => presence?.state === 'live')) return
      const missing = asked.filter(({ presence }) => !states.includes(presence?.state ?? 'absent'))
      if (missing.length === 0) return
      const names = missing.map(({ node }) => node)
      if (clock.monotonicMs() >= untilMs) {
        throw new FoundingError(
          group,
          'missing',
          undefined,
          `nodes ${names.join(', ')} did not join the bootstrap in time`,
        )
      }
      report(names)
      const cutShort = await this.#pause(pauseMs, signal)
      pauseMs = cutShort ? BACKOFF_MIN_MS : Math.min(pauseMs * 1.5, BACKOFF_MAX_MS)
    }
  }

  /**
   * Sleeps for `ms`, or until the signal fires or a node connects.
   * @returns whether the sleep was cut short
   */
  #pause(ms: number, signal: AbortSignal): Promise<boolean> {
    return new Promise(resolve => {
      const end = (cutShort: boolean): void => {
        timer.cancel()
        signal.removeEventListener('abort', cut)
        this.#pauses.delete(cut)
        resolve(cutShort)
      }
      const cut = (): void => end(true)
      const timer = this.#options.clock.setTimer(ms, () => end(false))
      signal.addEventListener('abort', cut)
      this.#pauses.add(cut)
    })
  }

  /** Requests a node's bootstrap state. Returns undefined if the node does not respond. */
  async #ask(node: number, group: number): Promise<GroupPresence | undefined> {
    try {
      return await this.#options.transport.describeGroup(node, group)
    } catch {
      // The node is not up yet, or its response was lost. It is polled again, and reported if it stays missing.
      return undefined
    }
  }
}

interface Wait {
  readonly untilMs: number
  readonly signal: AbortSignal
  readonly report: (nodes: readonly number[]) => void
}

/** @throws FoundingError if the node's state conflicts with this bootstrap */
function checkOther(
  group: number,
  node: number,
  { state, birth: other }: GroupPresence,
  checksum: number,
  states: readonly GroupPresence['state'][],
): void {
  if (state === 'live' && !states.includes('live')) {
    const advice = 'a node that lost its disk, or comes later, joins it under a new replica id'
    throw exists(group, node, `node ${node} has it already: ${advice}. Nothing was changed`)
  }
  // A replica that has trimmed its log can no longer report the checksum of its bootstrap parameters.
  const unknown = state === 'absent' || (state === 'live' && other === 0)
  if (!unknown && other !== checksum) {
    throw differs(
      group,
      node,
      `node ${node} has or is creating a different group with that id: check the node list and cluster id`,
    )
  }
}

const exists = (group: number, node: number, reason: string): FoundingError =>
  new FoundingError(group, 'exists', node, reason)

const differs = (group: number, node: number, reason: string): FoundingError =>
  new FoundingError(group, 'differs', node, reason)

/** The checksum of a Raft group's bootstrap parameters, or 0 if its log has been trimmed. */
function initialChecksumOf({ recovered: { base } }: GroupLog): number {
  return base.index === BIRTH_INDEX ? checksumOf(base) : 0
}

/**
 * Checksum of a new Raft group's base and configuration: the same on every founding node, and different for every other
 * group.
 */
function checksumOf({ chain, configuration }: GroupLog['base']): number {
  const bytes = new Uint8Array(configuration.length + 4)
  new DataView(bytes.buffer).setUint32(0, chain)
  bytes.set(configuration, 4)
  return crc32(bytes)
}
