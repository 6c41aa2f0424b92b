/**
 * What the client knows about the cluster: its nodes, its topics with their partitions, and the leaders of these. The
 * knowledge comes from any node that answers and from NOT_LEADER errors. It may be stale, which costs a redirect and never
 * correctness. Callers share one lookup per topic, except those of `current`.
 */
import type { DescribeTopicResponse, Partition } from '@millrace/proto'
import { ERRORS, MillraceError } from '@millrace/record'
import { toCaller } from '../base/caller-error.ts'
import { cancelled, untilAborted } from '../base/cancellation.ts'
import { runningMs } from '../base/running-clock.ts'
import { withOutcome } from '../base/with-outcome.ts'
import { lacksToken } from '../transport/client-token.ts'
import type { Connection, ConnectionPool } from '../transport/connection.ts'
import { NotProcessedError } from '../transport/not-processed-error.ts'
import { isRefusal, rpcError, type Sent } from '../transport/rpc-error.ts'
import { CallQueues } from './call-queues.ts'
import { ClusterIdentity } from './cluster-identity.ts'
import { LatestBatches } from './latest-batches.ts'
import { NodeAddresses, type NodeRoute } from './node-addresses.ts'

/** How calls find their node: leaders directly, or any given URL (behind a load balancer), where nodes pass calls on. */
export type Routing = 'leader' | 'any'

export interface TopicView {
  readonly name: string
  /** Another topic of this name has a higher one. */
  readonly id: number
  readonly partitions: number
  /** Scheduled records wait in one of the first so many. 0: the cluster takes none yet, nor records with ids. */
  readonly schedulePartitions: number
  /** Whether it has an index by key. If so, all nodes of the cluster understand conditions on keys. */
  readonly hasKeys: boolean
  /** Of the cluster. 0: the node that answered does not say, and knows less than level 12. */
  readonly featureLevel: number
  /** When it was asked for, by `runningMs`. */
  readonly at: number
  /** Base URL of each partition's leader; undefined: not known. */
  readonly leaderUrls: (string | undefined)[]
  /** Node of each partition's leader when it was asked for; 0: not known. */
  readonly leaderNodes: readonly number[]
  /** Base URLs of each partition's replicas, where the node that answered holds none and so knows nothing of a leader. */
  readonly replicaUrls: readonly (readonly string[])[]
}

export interface DirectoryOptions {
  readonly urls: readonly string[]
  readonly routing: Routing
  /** Time limit of a call to one node, in ms, before the next one is tried. */
  readonly callTimeoutMs: number
  /** Called with each answer of a node. */
  readonly answered: () => void
}

/**
 * How old a description may be. `any`: what a node knows without asking others. `recent`: the node tries to catch up with the
 * catalogue first. `current`: it has to succeed.
 */
type Freshness = 'any' | 'recent' | 'current'

export class ClusterDirectory {
  readonly lookUps: LatestBatches = new LatestBatches(({ topicId, partitions, ...question }, moreKeys, signal) =>
    this.call(
      ({ log }, call) =>
        log.latest({ ...question, topicId: BigInt(topicId), moreKeys, partitions: [...partitions] }, call),
      signal,
    ),
  )
  readonly #pool: ConnectionPool
  readonly #options: DirectoryOptions
  #addresses: NodeAddresses
  readonly #identity: ClusterIdentity
  #hasAnswered = false
  readonly #topics = new Map<string, TopicView>()
  readonly #lookups = new Map<string, Promise<TopicView>>()
  /** Ids of topics that were replaced, by name. */
  readonly #replaced = new Map<string, number>()
  /** Number of times that a replica was asked for the leader, by topic and partition. */
  readonly #turns = new Map<string, number>()
  readonly #queues = new CallQueues()
  /** A node makes up to 16 calls at once for each of these, and 256 in all by default. */
  readonly #topicQueues = new CallQueues({ partition: 8, node: 12 })
  /** URLs to ask: given ones first, then those of nodes. The one that answered last is asked first. */
  #urls: string[]
  #closed: MillraceError | undefined

  constructor(pool: ConnectionPool, options: DirectoryOptions) {
    this.#pool = pool
    this.#options = options
    this.#urls = [...options.urls]
    this.#addresses = new NodeAddresses(options.urls, runningMs)
    this.#identity = new ClusterIdentity(pool, options, () => {
      this.#topics.clear()
      this.#replaced.clear()
      this.#addresses = new NodeAddresses(options.urls, runningMs)
      this.#urls = [...options.urls]
    })
  }

  get routing(): Routing {
    return this.#options.routing
  }

  get isClosed(): boolean {
    return this.#closed !== undefined
  }

  /** What is known of a topic without asking. */
  known(topic: string): TopicView | undefined {
    return this.#topics.get(topic)
  }

  /** @throws UNKNOWN_TOPIC, UNREACHABLE, CANCELLED */
  async topic(topic: string, signal?: AbortSignal): Promise<TopicView> {
    return this.#topics.get(topic) ?? (await this.#lookUp(topic, this.#replaced.has(topic) ? 'recent' : 'any', signal))
  }

  /** Asks again, even if something is known. */
  refresh(topic: string, signal?: AbortSignal): Promise<TopicView> {
    return this.#lookUp(topic, 'recent', signal)
  }

  /** Includes every change that was acknowledged before this call. @throws as `topic` */
  current(topic: string, signal?: AbortSignal): Promise<TopicView> {
    return untilAborted(this.#describe(topic, 'current'), signal)
  }

  forget(topic: string): void {
    this.#topics.delete(topic)
  }

  /** The topic with this id was deleted; nodes that are behind may still describe it. */
  forgetReplaced(topic: string, id: number): void {
    this.#topics.delete(topic)
    this.#replaced.set(topic, id)
  }

  /**
   * The way to the leader of a partition, or to a replica that can say who leads.
   *
   * @param topicId of the topic that the caller means; 0: any
   * @throws NO_LEADER; UNKNOWN_PARTITION, or TOPIC_REPLACED if a newer topic lacks the partition; and as `topic`
   */
  async route(topic: string, partition: number, signal?: AbortSignal, topicId = 0): Promise<NodeRoute> {
    if (this.#options.routing === 'any') return { url: this.#urls[0]!, isForwarded: true }
    const known = this.#topics.get(topic)?.leaderUrls[partition]
    if (known !== undefined) return this.#addresses.routeTo(known)
    let view = await this.refresh(topic, signal)
    if (partition >= view.partitions) view = await this.current(topic, signal)
    const { leaderUrls, partitions } = view
    if (partition >= partitions) {
      if (topicId !== 0 && view.id > topicId) {
        const details = { topic, topicId, newTopicId: view.id }
        throw new MillraceError('TOPIC_REPLACED', `${topic} was deleted and created again`, { details })
      }
      throw new MillraceError('UNKNOWN_PARTITION', `${topic} has partitions 0 to ${partitions - 1}, not ${partition}`)
    }
    const url = leaderUrls[partition] ?? this.#replicaUrl(view, partition)
    if (url === undefined) throw new MillraceError('NO_LEADER', `${topic}/${partition} has no leader now`)
    return this.#addresses.routeTo(url)
  }

  /**
   * For calls that any node takes, without asking: the way to the leader where that is known, or else any node. After a
   * failure, `forgetLeader` makes it another one.
   */
  likelyRoute(topic: string, partition: number): NodeRoute {
    const leader = this.#options.routing === 'leader' ? this.knownLeader(topic, partition) : undefined
    return leader === undefined ? { url: this.#urls[0]!, isForwarded: true } : this.#addresses.routeTo(leader)
  }

  /** The URL of {@link route}. */
  async leaderUrl(topic: string, partition: number, signal?: AbortSignal, topicId = 0): Promise<string> {
    return (await this.route(topic, partition, signal, topicId)).url
  }

  /** Whether the node at `url`, to which `route` led, only passes on what the leader answers. */
  isForwarding(topic: string, partition: number, url: string): boolean {
    if (this.#options.routing === 'any') return true
    const leader = this.knownLeader(topic, partition)
    return leader !== undefined && leader !== url && this.#addresses.routeTo(leader).isForwarded
  }

  /** A different replica each time, because any of them may be down. */
  #replicaUrl({ name, replicaUrls }: TopicView, partition: number): string | undefined {
    const urls = replicaUrls[partition] ?? []
    const key = `${name}/${partition}`
    const turn = this.#turns.get(key) ?? 0
    if (urls.length > 0) this.#turns.set(key, turn + 1)
    return urls[turn % urls.length]
  }

  /** The node at `by` answered that it does not lead, and that the one that advertises `advertised` does. */
  noteLeader(topic: string, partition: number, advertised: string, by?: string): void {
    const url = this.#addresses.toCall(advertised)
    const view = this.#topics.get(topic)
    if (view !== undefined && partition < view.partitions) view.leaderUrls[partition] = url
    this.#addresses.noteAdvertised(url)
    if (by !== undefined) this.#addresses.noteOtherNode(by, url)
  }

  /** Address that the leader of a partition gives to its clients, if one is known. */
  knownLeader(topic: string, partition: number): string | undefined {
    return this.#topics.get(topic)?.leaderUrls[partition]
  }

  /** No node can be reached there. */
  noteFailure(url: string, why: string): void {
    this.#addresses.noteFailure(url, why)
  }

  /** A node answers there. */
  noteAnswer(url: string): void {
    this.#addresses.noteSuccess(url)
  }

  /** Why the address that the leader gives to its clients does not help; empty where it may. */
  whyNotDirect(topic: string, partition: number): string {
    const url = this.knownLeader(topic, partition)
    return url === undefined ? '' : this.#addresses.describe(url)
  }

  /** @see ClusterIdentity.isOurs */
  isOurs(clusterId: string): boolean {
    return this.#identity.isOurs(clusterId)
  }

  /** The node at `url` does not lead the partition, or does not answer. `why`: its error, where that was not the first one. */
  forgetLeader(topic: string, partition: number, url: string, why?: MillraceError): void {
    const view = this.#topics.get(topic)
    const isLeader = view?.leaderUrls[partition] === url
    // A leader without a leader cannot tell who may do what: it has lost touch with the rest of the cluster.
    const isCutOff = isLeader && why?.code === 'NO_LEADER'
    if (why?.code === 'UNREACHABLE' || isCutOff) this.#addresses.noteFailure(url, why.message)
    if (isLeader) view.leaderUrls[partition] = undefined
    // It may be gone, so it is tried last from now on.
    if (this.#urls[0] === url) this.#urls = [...this.#urls.slice(1), url]
  }

  /**
   * Makes a call without an effect that any node answers, on the first one that does.
   *
   * @throws the broker's error; UNREACHABLE, naming the URLs, where none answers
   */
  call<T>(make: AnyCall<T>, signal?: AbortSignal): Promise<T> {
    return this.#callAny(make, 'not-sent', signal).catch(toCaller)
  }

  /**
   * Makes a call that has an effect, and may be made twice.
   *
   * @throws as `call`; with outcome unknown where any attempt may have been processed
   */
  change<T>(make: AnyCall<T>, signal?: AbortSignal): Promise<T> {
    let isInDoubt = false
    const noted: AnyCall<T> = (connection, options) =>
      make(connection, options).catch((reason: unknown) => {
        isInDoubt ||= rpcError(reason, 'sent').outcome === 'unknown'
        throw reason
      })
    return this.#callAny(noted, 'not-sent', signal).catch((error: unknown) =>
      toCaller(isInDoubt && error instanceof MillraceError ? withOutcome(error, 'unknown') : error),
    )
  }

  /**
   * Makes a call that must not be made twice: another node is asked only if the first has not seen it.
   *
   * @throws as `call`; CONNECTION_LOST, with outcome unknown, where the call may have been processed
   */
  callOnce<T>(make: AnyCall<T>, signal?: AbortSignal): Promise<T> {
    const makeOnce: AnyCall<T> = async (connection, options) => {
      await checkAnswers(connection, options)
      return make(connection, options)
    }
    return this.#callAny(makeOnce, 'sent', signal).catch(toCaller)
  }

  /** Makes a call about one record of a partition when it is its turn. @throws what `call` throws; CANCELLED */
  inTurn<T>(topic: string, partition: number, call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const node = this.#topics.get(topic)?.leaderNodes[partition] ?? 0
    return this.#queues.run({ topic, partition, node }, call, signal).catch(toCaller)
  }

  /** As {@link inTurn}, for a call that a node passes on to all partitions of the topic. */
  inTopicTurn<T>(topic: string, call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    return this.#topicQueues.run({ topic, partition: 0, node: 0 }, call, signal).catch(toCaller)
  }

  async #callAny<T>(make: AnyCall<T>, sent: Sent, signal: AbortSignal = new AbortController().signal): Promise<T> {
    if (this.#closed !== undefined) throw this.#closed
    const tried: string[] = []
    let last: MillraceError | undefined
    // A client that has worked waits until a certificate is renewed. One that never did has something wrong.
    let retryable = this.#hasAnswered
    const urls = [...this.#urls]
    const { length } = urls
    for (const [at, url] of urls.entries()) {
      try {
        const result = await make(this.#pool.get(url), { signal, timeoutMs: this.#options.callTimeoutMs })
        this.#prefer(url)
        this.#addresses.noteSuccess(url)
        this.#answered()
        return result
      } catch (reason) {
        last = rpcError(reason, sent)
        if (signal.aborted) throw cancelled(signal, last.outcome)
        if (this.#closed !== undefined) throw withOutcome(this.#closed, last.outcome)
        if (isRefusal(last) && !lacksToken(last)) this.#answered()
        if (!ERRORS[last.code].otherNodeMayHelp) throw last
        if (sent === 'sent' && last.outcome === 'unknown') throw last
        const unprocessed = NotProcessedError.in(last)
        retryable ||= unprocessed?.isPermanent !== true
        // The node is stopping, or a proxy only ends this connection: after the others it may take the call. One that must
        // not be made twice has a certain outcome now, which another attempt could lose.
        if (unprocessed?.isRefused && sent === 'not-sent' && at < length) urls.push(url)
        tried.push(`${url} (${last.message})`)
      }
    }
    throw new MillraceError('UNREACHABLE', `no broker answers: ${[...new Set(tried)].join(', ')}`, {
      cause: last,
      retryable,
    })
  }

  /** The error of a caller whose time is over before an attempt has ended. @param limit name of the option */
  unanswered(limit: string, ms: number): MillraceError {
    return new MillraceError('UNREACHABLE', `no broker answers within ${limit} (${ms}): ${this.#urls.join(', ')}`)
  }

  #answered(): void {
    this.#hasAnswered = true
    this.#options.answered()
  }

  /** Refuses every call from now on with `reason`. */
  close(reason: MillraceError): void {
    this.#closed = reason
  }

  #prefer(url: string): void {
    if (this.#urls[0] !== url) this.#urls = [url, ...this.#urls.filter(other => other !== url)]
  }

  #lookUp(topic: string, freshness: Freshness, signal?: AbortSignal): Promise<TopicView> {
    let lookup = this.#lookups.get(topic)
    if (lookup === undefined) {
      lookup = this.#describe(topic, freshness).finally(() => this.#lookups.delete(topic))
      this.#lookups.set(topic, lookup)
    }
    return untilAborted(lookup, signal)
  }

  async #describe(name: string, freshness: Freshness): Promise<TopicView> {
    const ask: AnyCall<DescribeTopicResponse> = async ({ topics }, options) => {
      const answer = await topics.describeTopic({ name, mayLag: freshness === 'any' }, options)
      if (freshness !== 'current' || !answer.mayBeBehind) return answer
      throw new MillraceError('NO_LEADER', `the catalogue has no leader, so the partitions of ${name} are not certain`)
    }
    const [{ topic, featureLevel }] = await Promise.all([
      this.call(ask),
      // Needed in any case as long as no node is known.
      !this.#identity.isKnown && this.#options.routing === 'leader' && this.#refreshNodes(),
    ])
    if (topic === undefined) throw new MillraceError('INTERNAL', `a broker describes ${name} with nothing`)
    const id = Number(topic.id)
    // A lower id is not refused: a restore can bring an earlier topic back.
    if (id !== 0 && id === this.#replaced.get(name)) {
      throw new MillraceError(
        'REPLICA_BEHIND',
        `a node still has the topic ${name} that was deleted; another one has its name`,
      )
    }
    const partitions = topic.partitions.toSorted((a, b) => a.partition - b.partition)
    const named = partitions.flatMap(partition => nodesToAsk(partition))
    if (this.#options.routing === 'leader' && this.#addresses.needsRefresh(named)) await this.#refreshNodes()
    // A topic loses partitions only in a restore, so this answer is most likely outdated.
    const known = this.#topics.get(name)
    if (freshness !== 'current' && known?.id === id && partitions.length < known.partitions)
      return await this.#describe(name, 'current')
    const urlOf = (node: number): string | undefined => this.#addresses.urlOf(node)
    const leaderUrls = partitions.map(({ leaderNode }) => urlOf(leaderNode))
    const replicaUrls = partitions.map(partition => nodesToAsk(partition).flatMap(node => urlOf(node) ?? []))
    const view: TopicView = {
      name,
      id,
      partitions: partitions.length,
      schedulePartitions: topic.schedulePartitions,
      hasKeys: topic.config?.keys === true,
      featureLevel,
      at: runningMs(),
      leaderUrls,
      leaderNodes: partitions.map(({ leaderNode }) => leaderNode),
      replicaUrls,
    }
    this.#topics.set(name, view)
    return view
  }

  async #refreshNodes(): Promise<void> {
    const { url, answer } = await this.call(async ({ cluster, url: asked }, options) => ({
      url: asked,
      answer: await cluster.describeCluster({}, options),
    }))
    const { nodes, node } = answer
    this.#identity.noteFirst(answer)
    this.#addresses.update(nodes, { node, url })
    // Nodes that moved leave their old address behind.
    const { urls } = this.#addresses
    this.#urls = [...new Set([...this.#urls.filter(known => urls.includes(known)), ...urls])]
  }
}

/**
 * The leader where the node that answered knows one. A node that holds a replica (its term is above 0) and knows none
 * has to be asked again, because there is an election. A node without a replica only knows where the replicas are.
 */
function nodesToAsk({ leaderNode, nodes, term }: Pick<Partition, 'leaderNode' | 'nodes' | 'term'>): readonly number[] {
  if (leaderNode !== 0) return [leaderNode]
  return term === 0n ? nodes : []
}

/** A call on whichever node it is given. */
export type AnyCall<T> = (connection: Connection, options: CallLimits) => Promise<T>

interface CallLimits {
  readonly signal: AbortSignal
  readonly timeoutMs: number
}

/**
 * Asks a node something harmless before a call that must not be made twice. A connection that has broken unnoticed, or a node
 * that is about to stop, would otherwise leave open whether the call has done its work.
 */
export async function checkAnswers({ cluster }: Connection, options: CallLimits): Promise<void> {
  try {
    await cluster.describeCluster({}, options)
  } catch (reason) {
    throw rpcError(reason, 'not-sent')
  }
}
