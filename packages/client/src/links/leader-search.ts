/** Finds the connection for a partition's appends: to its leader, or to a node that forwards them. */
import { MillraceError } from '@millrace/record'
import type { ClusterDirectory } from '../cluster/cluster-directory.ts'
import type { Failure } from '../lane/answer.ts'
import { isRefusal, rpcError } from '../transport/rpc-error.ts'
import type { AppendLink } from './append-link.ts'
import type { LinkPool } from './link-pool.ts'

export interface LeaderSearchContext {
  readonly directory: ClusterDirectory
  readonly links: LinkPool
  readonly now: () => number
}

/** Interval between attempts to reach the leader directly while appends are being forwarded. */
const REVIEW_MS = 10_000

export class LeaderSearch {
  readonly #context: LeaderSearchContext
  readonly #topic: string
  readonly #partition: number
  /** When to try a direct connection to the leader again. `Infinity` if the route is direct or `routing` is `any`. */
  #reviewAt = Number.POSITIVE_INFINITY
  #whyForwarded = ''

  constructor(context: LeaderSearchContext, topic: string, partition: number) {
    this.#context = context
    this.#topic = topic
    this.#partition = partition
  }

  /**
   * Opens an append connection towards the partition's leader.
   * @throws MillraceError naming the unreachable addresses
   */
  async find(topicId: number): Promise<AppendLink> {
    const { directory, links, now } = this.#context
    const route = await directory.route(this.#topic, this.#partition, undefined, topicId)
    try {
      const link = await links.open(route)
      const isDetour = route.isForwarded && directory.routing === 'leader'
      this.#reviewAt = isDetour ? now() + REVIEW_MS : Number.POSITIVE_INFINITY
      this.#whyForwarded = isDetour ? directory.whyNotDirect(this.#topic, this.#partition) : ''
      return link
    } catch (reason) {
      const error = rpcError(reason, 'not-sent')
      if (isRefusal(error)) throw error
      directory.noteFailure(route.url, error.message)
      const why = directory.whyNotDirect(this.#topic, this.#partition)
      directory.forgetLeader(this.#topic, this.#partition, route.url)
      throw why === '' ? error : new MillraceError(error.code, why, { cause: error, outcome: error.outcome })
    }
  }

  /** Why appends are being forwarded, for error messages. Empty if they are not. */
  get whyForwarded(): string {
    return this.#whyForwarded
  }

  /** Updates the cached leader from a batch's failure. */
  learn(failure: Failure, link: AppendLink): void {
    const { directory } = this.#context
    const topic = this.#topic
    const partition = this.#partition
    if (failure.code === 'UNKNOWN_TOPIC') directory.forget(topic)
    if (failure.leaderUrl !== undefined) directory.noteLeader(topic, partition, failure.leaderUrl, link.url)
    else if (failure.retryable) directory.forgetLeader(topic, partition, link.url)
    else if (failure.isConnectionFailure) this.#leave(link)
    if (failure.isConnectionFailure) directory.noteFailure(link.url, failure.message)
  }

  /** Handles an overdue response. A stream ends if its node is silent; unary calls cannot tell, so they try another node. */
  suspect(link: AppendLink): void {
    if (link.suspect === undefined) this.#leave(link)
    else link.suspect()
  }

  /** Demotes a silent node, unless it forwards to an unreachable leader: its URL may be the only one that works. */
  #leave({ url }: AppendLink): void {
    if (this.#reviewAt === Number.POSITIVE_INFINITY)
      this.#context.directory.forgetLeader(this.#topic, this.#partition, url)
  }

  /** Whether appends are being forwarded and it is time to call {@link isDirect} again. */
  get isReviewDue(): boolean {
    return this.#reviewAt !== Number.POSITIVE_INFINITY && this.#context.now() >= this.#reviewAt
  }

  /** Checks whether the leader has become directly reachable. */
  async isDirect(): Promise<boolean> {
    const { directory, links, now } = this.#context
    this.#reviewAt = now() + REVIEW_MS
    const url = directory.knownLeader(this.#topic, this.#partition)
    if (url === undefined) return false
    try {
      await links.open({ url, isForwarded: false })
      directory.noteAnswer(url)
      return true
    } catch (reason) {
      const error = rpcError(reason, 'not-sent')
      if (!isRefusal(error)) directory.noteFailure(url, error.message)
      return false
    }
  }
}
