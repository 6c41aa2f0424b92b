/** Finds the link that the appends of one partition take: to its leader, or to a node that passes them on. */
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

/** How often it is tried to reach a leader directly while another node passes appends on. */
const REVIEW_MS = 10_000

export class LeaderSearch {
  readonly #context: LeaderSearchContext
  readonly #topic: string
  readonly #partition: number
  /** When to look for a direct way; Infinity: there is one, or none is wanted. */
  #reviewAt = Number.POSITIVE_INFINITY
  #whyForwarded = ''

  constructor(context: LeaderSearchContext, topic: string, partition: number) {
    this.#context = context
    this.#topic = topic
    this.#partition = partition
  }

  /** @throws MillraceError naming the addresses that do not work */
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

  /** For errors: why another node passes appends on; empty where none does. */
  get whyForwarded(): string {
    return this.#whyForwarded
  }

  /** Takes from a refusal what it says about the leader. */
  learn(failure: Failure, link: AppendLink): void {
    const { directory } = this.#context
    const topic = this.#topic
    const partition = this.#partition
    if (failure.code === 'UNKNOWN_TOPIC') directory.forget(topic)
    if (failure.leaderUrl !== undefined) directory.noteLeader(topic, partition, failure.leaderUrl, link.url)
    else if (failure.retryable) directory.forgetLeader(topic, partition, link.url)
    if (failure.isConnectionFailure) directory.noteFailure(link.url, failure.message)
  }

  /** Whether it is time for {@link isDirect}: seldom, and only while another node passes appends on. */
  get isReviewDue(): boolean {
    return this.#reviewAt !== Number.POSITIVE_INFINITY && this.#context.now() >= this.#reviewAt
  }

  /** Whether the leader can be reached directly by now. */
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
