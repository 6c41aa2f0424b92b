/**
 * Accounts for the memory that feature state occupies in all replicas of the node, followers included.
 *
 * Only a leader checks the account, before it proposes. `apply` and startup never check it, so accepted state always
 * loads.
 *
 * A full account must not block the work that frees memory:
 * - New state is refused at the limit ({@link MemoryAccount.take}).
 * - State that open flows need in order to finish may use a reserve above the limit.
 * - An early step of those flows can exhaust the reserve. Later steps then get an overdraft, a few flows at a time.
 * - Readers and consumers continue unless their kind of state exceeds its share ({@link MemoryAccount.isOverShare}).
 *
 * With the reserve and all shares, usage stays below twice the limit.
 */
import type { Clock } from '@millrace/raft-node'
import { invariants, MillraceError } from '@millrace/record'
import type { MemoryLevel, PeerMemory } from './peer-memory.ts'

/** Memory usage is measured on demand, at most once per this interval. */
const MEASURE_MS = 250
const RESERVE_PER_LIMIT = 1 / 4
/** Requests that running flows need in order to finish may exceed the memory limit by this fraction in total. */
const OVERDRAFT_PER_LIMIT = 1 / 2
/**
 * The last accepted request may exceed the memory limit by this fraction. Otherwise a node would refuse just below its
 * limit and never report that it is full.
 */
const EXCESS_PER_LIMIT = 1 / 16
const SHARE_PER_LIMIT = 1 / 8
const SETTING = 'limits.stateBytesMax'

/** The advice in a refusal, by the kind of data that takes the most memory. */
const REMEDIES: Readonly<Record<string, string>> = {
  scheduledRecords: 'cancel scheduled records',
  recordIds: 'shorten idWindowMs',
  flowJobs: 'start the missing workers, or cancel flows',
  waitingFlows: 'start the missing workers, or cancel flows',
  endedFlows: 'they are kept for a day, so give the nodes more memory',
  groups: 'delete unused consumer groups',
  openRecords: 'retry or drop parked records',
  deferredRecords: 'resume the blocked keys of consumer groups, or retry or drop their parked records',
  keyIndexes: 'shorten the retention of topics with keys, or give the nodes more memory',
}

export interface MemoryRequest {
  readonly bytes: number
  /** Names the request in the error message, such as `new flows`. */
  readonly what: string
  readonly code: 'SCHEDULE_FULL' | 'THROTTLED'
  readonly mayUseReserve?: boolean
  /**
   * Whether the request may exceed both the memory limit and the reserve above it. Called only if it would be refused
   * otherwise.
   */
  readonly mayOverdraw?: () => boolean
}

/** Ends a memory reservation. Must be called once, when the entry is applied or has failed. */
export type EndRequest = () => void

/** Reserves memory for state that all replicas of one partition will hold. See {@link MemoryAccount.take}. */
export type TakeMemory = (request: MemoryRequest) => EndRequest

export class MemoryAccount {
  readonly bytesMax: number
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #peers: Pick<PeerMemory, 'levelOf'> | undefined
  readonly #measures = new Map<string, () => number>()
  readonly #byKind = new Map<string, number>()
  #measuredMs = Number.NEGATIVE_INFINITY
  /** The last measured memory use, plus the bytes that were reserved for entries which may have been applied since. */
  #keptBytes = 0
  /** Bytes reserved for entries that are not applied yet, and so are not measured. */
  #pendingBytes = 0

  /** @param bytesMax the memory limit; by default there is none */
  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    bytesMax: number = Number.POSITIVE_INFINITY,
    peers?: Pick<PeerMemory, 'levelOf'>,
  ) {
    this.#clock = clock
    this.bytesMax = bytesMax
    this.#peers = peers
  }

  /**
   * Counts a kind of state towards the node's memory limit.
   * @param measure returns its bytes on this node, without iterating over it
   */
  count(kind: string, measure: () => number): void {
    this.#measures.set(kind, measure)
  }

  /** The current memory use of each kind of state, in bytes. */
  measure(): ReadonlyMap<string, number> {
    this.#keptBytes = 0
    for (const [kind, measure] of this.#measures) {
      const bytes = measure()
      this.#byKind.set(kind, bytes)
      this.#keptBytes += bytes
    }
    this.#measuredMs = this.#clock.monotonicMs()
    return this.#byKind
  }

  get level(): MemoryLevel {
    const bytes = this.#usedBytes()
    if (bytes < this.bytesMax) return 'free'
    return bytes < this.#reserveEnd ? 'full' : 'exhausted'
  }

  /**
   * Reserves memory for state that is about to be proposed.
   *
   * @param nodes all nodes that will hold the state
   * @throws MillraceError with the request's code if this node or one of `nodes` lacks the memory
   */
  take(request: MemoryRequest, nodes: readonly number[]): EndRequest {
    const { bytes } = request
    if (bytes <= 0) return () => undefined
    const refusal = this.#refusalOf(request, nodes)
    if (refusal !== undefined && !this.#allowsOverdraft(request)) throw refusal
    this.#pendingBytes += bytes
    return () => {
      this.#pendingBytes -= bytes
      invariants?.check(this.#pendingBytes >= 0, 'a request for memory ends once')
      this.#keptBytes += bytes
    }
  }

  /** Whether the node is at its memory limit and this kind of state exceeds its share, so that it must not grow. */
  isOverShare(kind: string): boolean {
    return this.level !== 'free' && this.exceedsShare(kind)
  }

  /**
   * Whether this kind of replica state exceeds its share of the node's memory limit, even if the node is below that
   * limit. Used for evictable data.
   * @param fraction compares with this part of the share
   */
  exceedsShare(kind: string, fraction = 1): boolean {
    return this.#usedBytes() > 0 && this.#byKind.get(kind)! > this.bytesMax * SHARE_PER_LIMIT * fraction
  }

  /** Counts memory that a leader has just taken without a proposal, until the next measurement includes it. */
  noteGrowth(kind: string, bytes: number): void {
    this.#keptBytes += bytes
    this.#byKind.set(kind, (this.#byKind.get(kind) ?? 0) + bytes)
  }

  /** Whether the node is at its memory limit although the given kind of replica state is within its share. */
  isCrowdedOut(kind: string): boolean {
    return this.level !== 'free' && !this.isOverShare(kind)
  }

  /**
   * The error for something that this node has no memory for. It names the limit, the kind of state that uses the most
   * memory, and the remedy.
   */
  refusal(what: string, code: MemoryRequest['code'] = 'THROTTLED'): MillraceError {
    const [largest] = [...this.#byKind].sort(([, a], [, b]) => b - a)
    const kind = largest?.[0] ?? ''
    const remedy = REMEDIES[kind] ?? 'give the nodes more memory'
    const kept = `it keeps ${this.#usedBytes()} of ${this.bytesMax} bytes (${SETTING}), most for ${kind}: ${remedy}`
    const details = { limit: SETTING, max: this.bytesMax }
    return new MillraceError(code, `this node has no memory for ${what}: ${kept}`, { details })
  }

  #refusalOf(
    { bytes, what, code, mayUseReserve = false }: MemoryRequest,
    nodes: readonly number[],
  ): MillraceError | undefined {
    if (!this.#fits(bytes, mayUseReserve)) return this.refusal(what, code)
    for (const node of nodes) {
      const level = this.#peers?.levelOf(node) ?? 'free'
      if (level === 'free' || (level === 'full' && mayUseReserve)) continue
      const message = `node ${node}, which has a replica, has no memory for ${what}: it has reached its ${SETTING}`
      return new MillraceError(code, message, { details: { limit: SETTING, node } })
    }
    return undefined
  }

  /**
   * Whether a request that is entitled to exceed the node's state memory limit may do so now. The excess is measured
   * only locally, because followers report no byte counts. So the request is refused if only a follower is full.
   */
  #allowsOverdraft({ bytes, mayOverdraw }: MemoryRequest): boolean {
    const fits = this.#usedBytes() + bytes <= this.bytesMax * (1 + OVERDRAFT_PER_LIMIT)
    return fits && this.level !== 'free' && mayOverdraw?.() === true
  }

  get #reserveEnd(): number {
    return this.bytesMax * (1 + RESERVE_PER_LIMIT)
  }

  #fits(bytes: number, withReserve: boolean): boolean {
    const used = this.#usedBytes()
    if (withReserve) return used + bytes <= this.#reserveEnd
    return used < this.bytesMax && used + bytes <= this.bytesMax * (1 + EXCESS_PER_LIMIT)
  }

  #usedBytes(): number {
    if (this.bytesMax === Number.POSITIVE_INFINITY) return 0
    if (this.#clock.monotonicMs() - this.#measuredMs > MEASURE_MS) this.measure()
    return this.#keptBytes + this.#pendingBytes
  }
}
