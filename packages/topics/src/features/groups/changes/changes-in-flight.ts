/** The changes of a consumer group that are proposed, and neither applied nor refused, with what is needed to undo them. */
import type { SkippedOffsets } from '../dispatch/skipped-offsets.ts'
import type { HandOutStart, Letter, Release } from '../state/consumer-change.ts'
import type { Unlocks } from './cancel-locks.ts'
import type { ExclusiveChange } from './exclusive-requests.ts'
import type { JobResults } from './job-results.ts'
import type { Member, ProposedDeadlines } from './member-table.ts'
import type { Settlements } from './settlements.ts'
import type { TakeBack } from './take-backs.ts'

/** Returns the dead letters to propose. It is called in the turn that proposes them, since an erasure may come first. */
export type TakeLetters = () => readonly Letter[]

export interface Proposed {
  readonly settlements?: Settlements
  readonly results?: readonly JobResults[]
  readonly releases?: readonly Release[]
  readonly letters?: readonly TakeLetters[]
  readonly takeBacks?: readonly TakeBack[]
  readonly starts?: readonly HandOutStart[]
  readonly unlocks?: Unlocks
  readonly deadlines?: ProposedDeadlines
  /** Lost members whose records the proposed entry takes back. */
  readonly lost?: ReadonlyMap<number, Member>
  /** Key locks of the records that the proposal returns for redelivery. */
  readonly returning?: ReadonlySet<number>
  /** Whether a handler pauses a key, or postpones one of an unordered group. Nothing is handed out until that is applied. */
  readonly holdsKey?: boolean
  /** Stream control records and compaction gaps that the proposal settles. */
  readonly skipped?: SkippedOffsets
  /**
   * Whether the proposal hands out nothing because the scan for deliverable records waits for skipped offsets to be
   * settled.
   */
  readonly interruptsSearch?: boolean
  /** Set if nothing else may be proposed for the consumer group until this proposal is applied. */
  readonly exclusive?: ExclusiveChange
}

export class ChangesInFlight {
  /** Oldest first. */
  readonly #changes: Proposed[] = []

  get isEmpty(): boolean {
    return this.#changes.length === 0
  }

  get isExclusive(): boolean {
    return this.#changes[0]?.exclusive !== undefined
  }

  get interruptsSearch(): boolean {
    return this.#changes.at(-1)?.interruptsSearch === true
  }

  get holdsKey(): boolean {
    return this.#changes.some(({ holdsKey }) => holdsKey)
  }

  get settlements(): readonly Settlements[] {
    return this.#changes.flatMap(({ settlements }) => settlements ?? [])
  }

  /** Adds the key locks that these changes return for redelivery. */
  withReturning(locks: ReadonlySet<number>): ReadonlySet<number> {
    return this.#changes.reduce((all, { returning }) => (returning?.size ? all.union(returning) : all), locks)
  }

  /** @param known the member's entry in the member table, which a reconnect replaces */
  takesBack(member: number, known: Member): boolean {
    return this.#changes.some(({ lost }) => lost?.get(member) === known)
  }

  unlocks(offset: number): boolean {
    return this.#changes.some(({ unlocks }) => unlocks?.has(offset))
  }

  add(change: Proposed): void {
    this.#changes.push(change)
  }

  /** Removes the change that was applied. */
  takeOldest(): Proposed {
    return this.#changes.shift() ?? {}
  }

  /** Removes the change that was refused. */
  takeNewest(): Proposed {
    return this.#changes.pop() ?? {}
  }
}
