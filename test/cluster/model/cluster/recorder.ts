/** Holds the history of a run. A restore ends one history, and begins the next. */
import type { SimulatedWorld } from '../../../../packages/testkit/src/world/index.ts'
import type { Attempt, Handling, History, Letter, TopicLog } from '../base/history.ts'
import type { Plan } from '../base/plan.ts'
import { cutBack, frozen } from '../rules/backups.ts'

interface GrowingHistory extends History {
  readonly topics: TopicLog[]
  readonly attempts: Attempt[]
  readonly handlings: Handling[]
  readonly letters: Letter[]
  readonly divergences: string[]
}

export class Recorder {
  readonly world: SimulatedWorld
  /** All attempts with their real answers, also those that a restore has undone. */
  readonly attempts: Attempt[] = []
  #history: GrowingHistory
  readonly #past: History[] = []

  constructor(world: SimulatedWorld, { idWindowMs, faults }: Plan) {
    const skews = faults.flatMap(fault => (fault.kind === 'skew' ? fault.skewMs : []))
    const skewMs = Math.max(0, ...skews) - Math.min(0, ...skews)
    this.world = world
    this.#history = { topics: [], attempts: [], handlings: [], letters: [], divergences: [], idWindowMs, skewMs }
  }

  get nowMs(): number {
    return this.world.nowUs / 1_000 + this.world.suspendedMs
  }

  get history(): GrowingHistory {
    return this.#history
  }

  get histories(): readonly History[] {
    return [...this.#past, this.#history]
  }

  /** The life of the topic that has not been deleted. */
  topic(name: string): TopicLog | undefined {
    return this.#history.topics.find(topic => topic.name === name && topic.deleted === undefined)
  }

  begin(attempt: Attempt): void {
    this.attempts.push(attempt)
    this.#history.attempts.push(attempt)
  }

  /** No node may run. */
  restore(backup: Attempt<'backup'>): void {
    const past = frozen(this.#history)
    const next = cutBack(past, backup)
    this.#past.push(past)
    this.#history = {
      ...next,
      topics: [...next.topics],
      attempts: [...next.attempts],
      handlings: [...next.handlings],
      letters: [...next.letters],
      divergences: [],
    }
  }
}
