/**
 * Decides whether a node is ready for clients. To become ready the first time, its catalogue and every replica that is
 * making progress must catch up. After that only node-wide problems count: one leaderless partition must not disconnect
 * the readers of all others.
 */
import { performance, sleep } from '@millrace/record/real-timers'
import type { Topics } from '@millrace/topics'
import { within } from '../../base/support/timing.ts'
import { NO_LEADER, type PartitionProblem, StartingReplicas } from './starting-replicas.ts'

const CATCH_UP_TIMEOUT_MS = 1_000
const RETRY_MS = 50
/** Polling interval for stalled replicas that readiness no longer waits for. */
const GIVEN_UP_RETRY_MS = 1_000

export interface ReadinessOptions {
  readonly nodeId: number
  readonly topics: Topics
  readonly stopping: AbortSignal
  /** Other nodes that this one cannot reach, with the reason: often the cause of a missing leader. Default: none. */
  readonly unreachable?: () => readonly string[]
  /** Raft groups whose local replica cannot run. Default: none. */
  readonly failedGroups?: () => readonly number[]
  /** Whether the catalogue says that this node was removed. Default: no. */
  readonly isRemoved?: () => boolean
  /** Whether this node refuses tokens because it may have missed a revocation. Default: no. */
  readonly isOutOfTouch?: (() => boolean) | undefined
  /** Called if the node becomes ready while some of its partitions are unavailable. */
  readonly warn?: (message: string) => void
}

export class Readiness {
  readonly #options: ReadinessOptions
  readonly #startedMs = performance.now()
  #watching: Promise<void> | undefined
  #caughtUp = false
  #starting: StartingReplicas | undefined
  #wasReady = false
  /** Reasons why the node is not ready. Each is removed when the work that it describes has ended. */
  readonly #waiting = new Set<string>()

  constructor(options: ReadinessOptions) {
    this.#options = options
  }

  /** Resolves when the catalogue has caught up with its leader once, or the node stops. Never rejects. */
  watch(): Promise<void> {
    this.#watching ??= this.#watch()
    return this.#watching
  }

  async #watch(): Promise<void> {
    const { nodeId, topics, stopping, failedGroups = () => [] } = this.#options
    while (!this.#caughtUp && !stopping.aborted) {
      this.#caughtUp = await within(CATCH_UP_TIMEOUT_MS, topics.waitCatalogue())
      if (!this.#caughtUp) await sleep(RETRY_MS, stopping)
    }
    const starting = new StartingReplicas(topics, { nodeId, nowMs: this.#startedMs }, failedGroups)
    starting.poll(performance.now())
    this.#starting = starting
    void this.#follow(starting)
  }

  async #follow(starting: StartingReplicas): Promise<void> {
    const { stopping } = this.#options
    while (!starting.areCaughtUp && !stopping.aborted) {
      await sleep(starting.waiting(performance.now()).length > 0 ? RETRY_MS : GIVEN_UP_RETRY_MS, stopping)
      starting.poll(performance.now())
    }
  }

  /** The node is not ready until `done` is settled. */
  waitFor(reason: string, done: Promise<unknown>): void {
    this.#waiting.add(reason)
    const end = (): void => void this.#waiting.delete(reason)
    done.then(end, end)
  }

  /**
   * Why the node is not ready; empty if it is ready.
   *
   * @param mayKnow whether the reasons may name a topic
   */
  reasons(mayKnow: (topic: string) => boolean = () => true): readonly string[] {
    const { topics, stopping, unreachable, isRemoved, isOutOfTouch } = this.#options
    if (stopping.aborted) return ['the node is stopping']
    if (isRemoved?.() === true) return ['the node is being removed from its cluster, or was removed']
    if (!this.#wasReady) this.#starting?.poll(performance.now())
    const reasons: string[] = []
    if (topics.catalogue.leaderNode === 0) {
      reasons.push('the catalogue has no leader that this node knows', ...(unreachable?.() ?? []))
    } else if (this.#starting === undefined) reasons.push('the catalogue here is not up to date yet')
    else if (isOutOfTouch?.() === true) reasons.push('the catalogue here is not up to date: its leader does not answer')
    if (!this.#wasReady) reasons.push(...described(this.#starting?.waiting(performance.now()) ?? [], mayKnow))
    reasons.push(...this.#waiting)
    if (!this.#wasReady && reasons.length === 0) this.#firstReady()
    return reasons
  }

  #firstReady(): void {
    this.#wasReady = true
    const warnings = this.warnings()
    if (warnings.length > 0) this.#options.warn?.(`the node is ready for all other partitions: ${warnings.join(', ')}`)
  }

  /** Describes the local partitions that are leaderless or stalled. They do not prevent readiness. */
  warnings(mayKnow: (topic: string) => boolean = () => true): readonly string[] {
    const leaderless = this.#options.topics.replicas().flatMap(({ topic, partition, handle }) => {
      return topic === '' || handle.leaderNode !== 0 ? [] : [{ topic, partition, what: NO_LEADER }]
    })
    const behind = this.#starting?.givenUp(performance.now()).filter(({ what }) => what !== NO_LEADER) ?? []
    return described([...leaderless, ...behind], mayKnow)
  }
}

function described(problems: readonly PartitionProblem[], mayKnow: (topic: string) => boolean): readonly string[] {
  const known = problems.filter(({ topic }) => mayKnow(topic))
  const named = known.map(({ topic, partition, what }) => `${topic}/${partition} ${what}`)
  const others = problems.length - known.length
  return others === 0 ? named : [...named, `partitions of topics that you may not see are not served yet: ${others}`]
}
