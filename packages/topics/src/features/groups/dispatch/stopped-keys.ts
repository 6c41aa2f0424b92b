/**
 * Keeps the records of *stopped* keys away from members, and lets other keys with the same hash continue. A key is stopped
 * while it is paused, or while a parked record blocks it. Only an operator ends either.
 *
 * The queues know a key only by its hash. So a record with a stopped hash blocks its queue until the leader has read its key.
 * It is then *set aside* if that key is stopped, and otherwise *cleared*: it stays in the queue, and the rule lets it pass.
 * When the key may continue, its records are put back in front of later ones.
 *
 * The reads of all hashes together follow the order of the log, so each frame is read about once.
 */
import type { ConsumerOrder } from '../../../catalogue/group-settings.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { LowestFirst, type QueuedItem } from '../tables/lowest-first.ts'
import type { KeyId } from '../tables/paused-keys.ts'
import { PendingOffsets } from '../tables/pending-offsets.ts'
import type { Holdings } from './holdings.ts'
import { isBehindParked, ParkedKeys } from './parked-keys.ts'

/** The queues of all keys, by hash. */
export interface QueuesByKey {
  /** The lowest open record in a key's queue. */
  firstQueued(key: number): number | undefined
  /** The open records in a key's queue that lie below an offset. */
  queuedBelow(key: number, end: number): readonly number[]
  /** Removes records from the front of a key's queue while they pass the test. */
  takeQueued(key: number, test: (offset: number) => boolean): readonly number[]
  /** Queues a record of the key. */
  requeue(offset: number, key: number): void
  offerAgain(key: number): void
}

interface StoppedParts {
  readonly state: Pick<ConsumerGroupState, 'paused' | 'blocking'>
  readonly held: Pick<Holdings, 'isOpen'>
  /** The queues ask the rules, and so are built after this object. */
  readonly queues: () => QueuesByKey
}

/** Records with stopped hashes whose keys must be read. */
export interface Unread {
  readonly hashes: readonly number[]
  /** Ascending. */
  readonly offsets: readonly number[]
}

/** The key of a record, as the leader has read it from the log. */
export interface ReadKey {
  readonly offset: number
  readonly digest: string
  /** The key's bytes as Latin-1 text, if it is short. Lists then need no read. */
  readonly text?: string | undefined
  readonly timeMs?: number | undefined
}

/** The records of one key that are set aside. */
export interface SetAside {
  readonly count: number
  readonly first: number | undefined
  readonly last: number | undefined
  /** The record that was set aside first, for a paused key. */
  readonly sample?: ReadKey | undefined
}

export class StoppedKeys {
  readonly parked: ParkedKeys
  readonly #parts: StoppedParts
  /** The records of paused keys, by digest. */
  readonly #aside = new Map<string, { readonly offsets: PendingOffsets; readonly sample: ReadKey }>()
  /** By hash: the records of the last read that belong to no stopped key. */
  readonly #cleared = new Map<number, ReadonlySet<number>>()
  /** The hashes whose queues wait for a read, by a lower bound of their first offsets. */
  readonly #unreadOrder = new LowestFirst()
  readonly #unread = new Map<number, QueuedItem>()
  #order: ConsumerOrder = 'key'
  #compactedBelow = 0

  constructor(parts: StoppedParts) {
    this.#parts = parts
    this.parked = new ParkedKeys(parts.state)
  }

  /** Number of keys whose records are set aside. */
  get size(): number {
    return this.#aside.size + this.parked.met.size
  }

  /** Whether records are set aside or wait for a read. A new dispatcher would have to read them again. */
  get hasRecords(): boolean {
    return this.size + this.#unread.size > 0
  }

  /** Whether the group has one lock for all keys, so that a parked record blocks its whole queue. */
  get isWholePartition(): boolean {
    return this.#order === 'partition'
  }

  /** Follows the group's settings and its parked records. Must precede each round of hand-outs. */
  follow(order: ConsumerOrder, passesParked: boolean): void {
    this.#order = order
    const changed = this.parked.takeChanged(passesParked)
    if (changed !== undefined) for (const [lock, { aside }] of changed) this.#putBack(lock, aside)
  }

  /** Whether the record may be handed out. If not, {@link nextUnread} returns its queue. */
  allows(key: number, offset: number): boolean {
    const parked = this.parked.meet(key, offset)
    if (parked === undefined && !this.#parts.state.paused.hasHash(key)) return true
    if (this.isWholePartition) return false
    const isKnown = parked === undefined || parked.digests !== undefined
    if (isKnown && this.#cleared.get(key)?.has(offset) === true) return true
    this.#markUnread(key)
    return false
  }

  /**
   * The records to read next. They remain unread until {@link sort} gets them.
   *
   * @param span how many consecutive offsets the queued ones may cover
   * @param end the first offset that cannot be read yet
   */
  nextUnread(span: number, end: number): Unread | undefined {
    const from = this.isWholePartition ? undefined : this.#firstUnread()
    if (from === undefined || from >= end) return undefined
    const below = Math.min(from + span, end)
    const hashes: number[] = []
    while ((this.#firstUnread() ?? below) < below) {
      const hash = this.#unreadOrder.first!.item
      hashes.push(hash)
      this.#forgetUnread(hash)
    }
    const offsets: number[] = []
    for (const hash of hashes) {
      this.#markUnread(hash)
      const queued = this.#parts.queues().queuedBelow(hash, below)
      for (const offset of queued) offsets.push(offset)
      const parked = this.parked.meet(hash, queued.at(-1)!)
      if (parked?.digests === undefined) for (const offset of parked?.offsets ?? []) offsets.push(offset)
    }
    return { hashes, offsets: offsets.sort((a, b) => a - b) }
  }

  /** @param keys by offset; undefined for a record that the log no longer has */
  sort({ hashes }: Unread, keys: ReadonlyMap<number, ReadKey | undefined>): void {
    for (const hash of hashes) this.#sortQueue(hash, keys)
  }

  /** Follows an applied pause: a cleared record may belong to this key, and its queue may be ready without being asked. */
  paused({ hash }: KeyId): void {
    this.#cleared.delete(hash)
    this.#markUnread(hash)
  }

  /** Follows an applied resume. */
  resumed({ hash, digest }: KeyId): void {
    const offsets = this.#aside.get(digest)?.offsets
    this.#aside.delete(digest)
    this.#putBack(hash, offsets)
  }

  /**
   * Has the backlogs of paused keys read again if a fold may have removed their records. Removed records then pass the
   * rule, and are cancelled at their hand-out.
   */
  followFold(compactedBelow: number): void {
    if (compactedBelow === this.#compactedBelow) return
    this.#compactedBelow = compactedBelow
    for (const key of this.#parts.state.paused.all()) {
      const offsets = this.#aside.get(key.digest)?.offsets
      if (offsets === undefined || offsets.length < 2 || offsets.first! >= compactedBelow) continue
      this.resumed(key)
      this.paused(key)
    }
  }

  recordsOfPaused({ digest }: Pick<KeyId, 'digest'>): SetAside {
    const aside = this.#aside.get(digest)
    return { ...this.#openOf(aside?.offsets), sample: aside?.sample }
  }

  recordsBehindParked(lock: number): SetAside {
    return this.#openOf(this.parked.met.get(lock)?.aside)
  }

  /** Drops the records that no longer need a hand-out, for example because retention has removed them. */
  dropPassed(): void {
    for (const [digest, { offsets }] of this.#aside) if (this.#openOf(offsets).count === 0) this.#aside.delete(digest)
  }

  countAside(): number {
    let count = 0
    for (const { offsets } of this.#aside.values()) count += this.#openOf(offsets).count
    for (const { aside } of this.parked.met.values()) count += this.#openOf(aside).count
    return count
  }

  #sortQueue(hash: number, keys: ReadonlyMap<number, ReadKey | undefined>): void {
    const { state } = this.#parts
    const queues = this.#parts.queues()
    const parked = this.parked.meet(hash, Number.POSITIVE_INFINITY)
    if (parked?.offsets.every(offset => keys.has(offset)))
      parked.digests = parked.offsets.map(at => keys.get(at)?.digest)
    // A record that was parked during the read needs another one.
    const unknownFrom = parked?.digests === undefined ? parked?.offsets[0] : undefined
    const isRead = (offset: number): boolean => keys.has(offset) && offset < (unknownFrom ?? Number.POSITIVE_INFINITY)
    const cleared: number[] = []
    for (const offset of queues.takeQueued(hash, isRead)) {
      const key = keys.get(offset)
      if (key !== undefined && state.paused.has(key)) this.#setAside(key)
      else if (key !== undefined && parked !== undefined && isBehindParked(parked, offset, key.digest))
        addOnce(parked.aside, offset)
      else cleared.push(offset)
    }
    // The next read is due when a rule meets a record behind the cleared ones.
    if (cleared.length > 0) this.#forgetUnread(hash)
    if (cleared.length > 0 && this.#isStopped(hash)) this.#cleared.set(hash, new Set(cleared))
    else this.#cleared.delete(hash)
    for (const offset of cleared) queues.requeue(offset, hash)
    queues.offerAgain(hash)
  }

  #setAside(key: ReadKey): void {
    const own = this.#aside.get(key.digest) ?? { offsets: new PendingOffsets(), sample: key }
    this.#aside.set(key.digest, own)
    addOnce(own.offsets, key.offset)
  }

  #putBack(hash: number, offsets: PendingOffsets | undefined): void {
    const queues = this.#parts.queues()
    this.#cleared.delete(hash)
    this.#forgetUnread(hash)
    // The backlog must go in first. Behind a later record, it would fill the queue's list of redeliveries, which has to be short.
    const later = offsets?.first === undefined ? [] : queues.takeQueued(hash, () => true)
    while (offsets !== undefined && offsets.length > 0) queues.requeue(offsets.shift()!, hash)
    for (const offset of later) queues.requeue(offset, hash)
    queues.offerAgain(hash)
  }

  #isStopped(hash: number): boolean {
    return this.#parts.state.paused.hasHash(hash) || this.parked.has(hash)
  }

  #markUnread(hash: number): void {
    if (!this.#unread.has(hash)) this.#unread.set(hash, this.#unreadOrder.add(0, hash))
  }

  #forgetUnread(hash: number): void {
    const item = this.#unread.get(hash)
    if (item !== undefined) this.#unreadOrder.remove(item)
    this.#unread.delete(hash)
  }

  /** The lowest offset that waits for a read. Its hash is then the first of `#unreadOrder`. */
  #firstUnread(): number | undefined {
    for (let { first } = this.#unreadOrder; first !== undefined; { first } = this.#unreadOrder) {
      const offset = this.#isStopped(first.item) ? this.#parts.queues().firstQueued(first.item) : undefined
      if (offset === undefined) this.#forgetUnread(first.item)
      else if (offset > first.at) this.#unreadOrder.raise(first, offset)
      else return offset
    }
    return undefined
  }

  #openOf(offsets: PendingOffsets | undefined): SetAside {
    while (offsets?.first !== undefined && !this.#parts.held.isOpen(offsets.first)) offsets.shift()
    return { count: offsets?.length ?? 0, first: offsets?.first, last: offsets?.last }
  }
}

/** A record that returns before a new leader's scan has reached it is queued twice. */
function addOnce(offsets: PendingOffsets, offset: number): void {
  if (!offsets.has(offset)) offsets.add(offset)
}
