/**
 * Keeps the records of paused keys away from members, and lets other keys with the same hash continue.
 *
 * The queues know a key only by its hash. So a record with a paused hash blocks its queue until the leader has read its key.
 * It is then *set aside* if that key is paused, and otherwise *cleared*: it stays in the queue, and the rule lets it pass.
 * A resume puts the key's records back, in front of later ones.
 */
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { KeyId } from '../tables/paused-keys.ts'
import { PendingOffsets } from '../tables/pending-offsets.ts'
import type { Holdings } from './holdings.ts'

/** The queues of all keys, by hash. */
export interface QueuesByKey {
  /** The first records in a key's queue that are open. */
  firstQueued(key: number, countMax: number): readonly number[]
  /** Removes records from the front of a key's queue while they pass the test. */
  takeQueued(key: number, test: (offset: number) => boolean): readonly number[]
  /** Queues a record of the key. */
  requeue(offset: number, key: number): void
  offerAgain(key: number): void
}

interface PauseParts {
  readonly state: Pick<ConsumerGroupState, 'paused'>
  readonly held: Pick<Holdings, 'isOpen'>
  /** The queues ask the rules, and so are built after this object. */
  readonly queues: () => QueuesByKey
}

/** Records with a paused hash whose keys must be read. */
export interface Unread {
  readonly hash: number
  readonly offsets: readonly number[]
}

interface SetAside {
  readonly count: number
  readonly first: number | undefined
  readonly last: number | undefined
}

export class KeyPauses {
  readonly #parts: PauseParts
  /** By digest. */
  readonly #aside = new Map<string, PendingOffsets>()
  /** By hash: the records of the last read that belong to no paused key. */
  readonly #cleared = new Map<number, ReadonlySet<number>>()
  /** The hashes whose queues wait for a read, longest first. */
  readonly #unread = new Set<number>()
  #compactedBelow = 0

  constructor(parts: PauseParts) {
    this.#parts = parts
  }

  /** Whether records are set aside or wait for a read. A new dispatcher would have to read them again. */
  get hasRecords(): boolean {
    return this.#aside.size + this.#unread.size > 0
  }

  get hasUnread(): boolean {
    return this.#unread.size > 0
  }

  /** Whether the record may be handed out. If not, {@link nextUnread} returns its queue. */
  allows(key: number, offset: number): boolean {
    if (!this.#parts.state.paused.hasHash(key) || this.#cleared.get(key)?.has(offset) === true) return true
    this.#unread.add(key)
    return false
  }

  /** The records to read next. The queues take turns. */
  nextUnread(countMax: number): Unread | undefined {
    for (const hash of this.#unread) {
      const offsets = this.#parts.state.paused.hasHash(hash) ? this.#parts.queues().firstQueued(hash, countMax) : []
      this.#unread.delete(hash)
      if (offsets.length === 0) continue
      this.#unread.add(hash)
      return { hash, offsets }
    }
    return undefined
  }

  /** @param digests of the records' keys, by offset; undefined for a record that the log no longer has */
  sort(hash: number, digests: ReadonlyMap<number, string | undefined>): void {
    const { state } = this.#parts
    const queues = this.#parts.queues()
    const cleared: number[] = []
    for (const offset of queues.takeQueued(hash, each => digests.has(each))) {
      const digest = digests.get(offset)
      if (digest !== undefined && state.paused.has({ digest })) this.#setAside(digest, offset)
      else cleared.push(offset)
    }
    // The next read is due when a rule meets a record behind the cleared ones.
    if (cleared.length > 0) this.#unread.delete(hash)
    if (cleared.length > 0 && state.paused.hasHash(hash)) this.#cleared.set(hash, new Set(cleared))
    else this.#cleared.delete(hash)
    for (const offset of cleared) queues.requeue(offset, hash)
    queues.offerAgain(hash)
  }

  /** Follows an applied pause: a cleared record may belong to this key, and its queue may be ready without being asked. */
  paused({ hash }: KeyId): void {
    this.#cleared.delete(hash)
    this.#unread.add(hash)
  }

  /** Follows an applied resume. */
  resumed({ hash, digest }: KeyId): void {
    const queues = this.#parts.queues()
    const offsets = this.#aside.get(digest)
    this.#aside.delete(digest)
    this.#cleared.delete(hash)
    // The backlog must go in first. Behind a later record, it would fill the queue's list of redeliveries, which has to be short.
    const later = offsets === undefined ? [] : queues.takeQueued(hash, () => true)
    while (offsets !== undefined && offsets.length > 0) queues.requeue(offsets.shift()!, hash)
    for (const offset of later) queues.requeue(offset, hash)
    queues.offerAgain(hash)
  }

  /**
   * Has the backlogs read again if a fold may have removed their records. Removed records then pass the rule, and are
   * cancelled at their hand-out.
   */
  followFold(compactedBelow: number): void {
    if (compactedBelow === this.#compactedBelow) return
    this.#compactedBelow = compactedBelow
    for (const key of this.#parts.state.paused.all()) {
      const offsets = this.#aside.get(key.digest)
      if (offsets === undefined || offsets.length < 2 || offsets.first! >= compactedBelow) continue
      this.resumed(key)
      this.paused(key)
    }
  }

  /** The number of the key's records that are set aside, and the first and the last of them. */
  recordsOf({ digest }: Pick<KeyId, 'digest'>): SetAside {
    const offsets = this.#aside.get(digest)
    while (offsets?.first !== undefined && !this.#parts.held.isOpen(offsets.first)) offsets.shift()
    return { count: offsets?.length ?? 0, first: offsets?.first, last: offsets?.last }
  }

  /** Drops the records that no longer need a hand-out, for example because retention has removed them. */
  dropPassed(): void {
    for (const digest of this.#aside.keys()) if (this.recordsOf({ digest }).count === 0) this.#aside.delete(digest)
  }

  countAside(): number {
    let count = 0
    for (const digest of this.#aside.keys()) count += this.recordsOf({ digest }).count
    return count
  }

  #setAside(digest: string, offset: number): void {
    const own = this.#aside.get(digest) ?? new PendingOffsets()
    this.#aside.set(digest, own)
    // A record that returns before a new leader's scan has reached it is queued twice.
    if (!own.has(offset)) own.add(offset)
  }
}
