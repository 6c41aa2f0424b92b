/**
 * The client's metadata cache: nodes, topics, partitions and leaders. It is filled from any responding node and from
 * NOT_LEADER errors. Stale metadata costs a redirect, never correctness. Concurrent callers share one lookup per topic;
 * in `current`, only one that has not started.
 */
import type { DescribeTopicResponse } from '@millrace/proto'
import { ERRORS, MillraceError } from '@millrace/record'
import { toCaller } from '../base/caller-error.ts'
import { cancelled, untilAborted } from '../base/cancellation.ts'
import { runningMs, within } from '../base/running-clock.ts'
import { withOutcome } from '../base/with-outcome.ts'
import { lacksToken } from '../transport/client-token.ts'
import type { Connection, ConnectionPool } from '../transport/connection.ts'
import { NotProcessedError } from '../transport/not-processed-error.ts'
import { isRefusal, rpcError, type Sent } from '../transport/rpc-error.ts'
import { type AnyCall, type CallLimits, probeNode } from './any-call.ts'
import { CallQueues } from './call-queues.ts'
import { ClusterIdentity } from './cluster-identity.ts'
import { LatestBatches } from './latest-batches.ts'
import { LookupQueue } from './lookup-queue.ts'
import { NodeAddresses, type NodeRoute } from './node-addresses.ts'
import { retryUnreachable } from './retry.ts'
import { nodesToAsk, type TopicView, topicView } from './topic-view.ts'

/**
 * `leader` sends calls directly to partition leaders. `any` sends them to a given URL, and the node there forwards
 * them.
 */
export type Routing = 'leader' | 'any'

export interface DirectoryOptions {
  readonly urls: readonly string[]
  readonly routing: Routing
  /** Timeout of a call to one node, after which the next node is tried. */
  readonly callTimeoutMs: number
  /** How long `ensure` waits for a node to respond. Default 0. */
  readonly connectTimeoutMs?: number
  /** Called whenever a node responds. */
  readonly answered: () => void
}

/**
 * Required freshness of topic metadata. `any`: the node responds from local state. `recent`: it first tries to catch up
 * with the catalogue. `current`: it must catch up.
 */
type Freshness = 'any' | 'recent' | 'current'

/** A topic's description, and the URL of the node that gave it. */
interface Described {
  readonly url: string
  readonly answer: DescribeTopicResponse
}

/** How long a description that may be behind waits for a node that is up to date. */
const SEARCH_WAIT_MS = 1_000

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
  readonly #lookupQueue = new LookupQueue<Described>(
    ({ answer }) => !answer.topic?.partitions.some(({ leaderNode }) => leaderNode === 0),
  )
  /** The request for the node list that is in flight. */
  #nodesLookup: Promise<void> | undefined
  /** The search for a better informed node that is in flight. */
  #search: Promise<void> | undefined
  /** Ids of deleted topics whose names were reused, by name. */
  readonly #replaced = new Map<string, number>()
  /** Round-robin counters, by topic and partition, that choose which replica to ask for the leader. */
  readonly #turns = new Map<string, number>()
  readonly #queues = new CallQueues()
  /** Limits topic-wide calls. A node fans each out to up to 16 concurrent calls, and allows 256 in total by default. */
  readonly #topicQueues = new CallQueues({ partition: 8, node: 12 })
  /** URLs to try: configured ones, then advertised ones. The URL that last responded moves to the front. */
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

  get connectTimeoutMs(): number {
    return this.#options.connectTimeoutMs ?? 0
  }

  get isClosed(): boolean {
    return this.#closed !== undefined
  }

  /** Returns a topic's cached metadata without a request. */
  known(topic: string): TopicView | undefined {
    return this.#topics.get(topic)
  }

  /**
   * Returns a topic's metadata, fetching it unless cached.
   * @throws UNKNOWN_TOPIC, UNREACHABLE, CANCELLED
   */
  async topic(topic: string, signal?: AbortSignal): Promise<TopicView> {
    return this.#topics.get(topic) ?? (await this.#lookUp(topic, this.#replaced.has(topic) ? 'recent' : 'any', signal))
  }

  /** Fetches a topic's metadata even if it is cached. */
  refresh(topic: string, signal?: AbortSignal): Promise<TopicView> {
    return this.#lookUp(topic, 'recent', signal)
  }

  /** Fetches topic metadata that includes every change acknowledged before this call. */
  current(topic: string, signal?: AbortSignal): Promise<TopicView> {
    return untilAborted(this.#describe(topic, 'current'), signal)
  }

  /** Fetches a topic's description, from an up-to-date node if one responds in time. */
  async describeTopic(name: string, signal?: AbortSignal): Promise<DescribeTopicResponse> {
    const { answer: first } = await this.#ask(name, 'recent', signal)
    if (!first.mayBeBehind || this.#search === undefined) return first
    const isFound = within(SEARCH_WAIT_MS, this.#search, () => uncertain(name)).then(
      () => true,
      () => false,
    )
    return (await untilAborted(isFound, signal)) ? (await this.#ask(name, 'recent', signal)).answer : first
  }

  forget(topic: string): void {
    this.#topics.delete(topic)
  }

  /** Records that the topic with this id was deleted, since lagging nodes may still describe it. */
  forgetReplaced(topic: string, id: number): void {
    this.#topics.delete(topic)
    this.#replaced.set(topic, id)
  }

  /**
   * Returns a route to a partition's leader, or to a replica that can name the leader.
   *
   * @param topicId the expected topic id, or 0 for any
   * @throws NO_LEADER; UNKNOWN_PARTITION, or TOPIC_REPLACED if a recreated topic lacks the partition; the errors of
   * {@link topic}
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
    if (url !== undefined) return this.#addresses.routeTo(url)
    this.#searchFor(view.describedBy, (node, options) => this.#askForLeader(node, topic, partition, options))
    throw noLeader(topic, partition)
  }

  /**
   * Returns a route to the cached leader, or else to any node, for calls that every node accepts. Sends no request.
   * After a failure, call `forgetLeader` to get a different route.
   */
  likelyRoute(topic: string, partition: number): NodeRoute {
    const leader = this.#options.routing === 'leader' ? this.knownLeader(topic, partition) : undefined
    return leader === undefined ? { url: this.#urls[0]!, isForwarded: true } : this.#addresses.routeTo(leader)
  }

  async leaderUrl(topic: string, partition: number, signal?: AbortSignal, topicId = 0): Promise<string> {
    return (await this.route(topic, partition, signal, topicId)).url
  }

  /** Whether the node at `url`, as returned by `route`, only forwards calls to the leader. */
  isForwarding(topic: string, partition: number, url: string): boolean {
    if (this.#options.routing === 'any') return true
    const leader = this.knownLeader(topic, partition)
    return leader !== undefined && leader !== url && this.#addresses.routeTo(leader).isForwarded
  }

  /** Picks a replica round-robin, because any replica may be down. */
  #replicaUrl({ name, replicaUrls }: TopicView, partition: number): string | undefined {
    const urls = replicaUrls[partition] ?? []
    const key = `${name}/${partition}`
    const turn = this.#turns.get(key) ?? 0
    if (urls.length > 0) this.#turns.set(key, turn + 1)
    return urls[turn % urls.length]
  }

  /** Records a redirect from the node at `by` to the leader at `advertised`. */
  noteLeader(topic: string, partition: number, advertised: string, by?: string): void {
    const url = this.#addresses.toCall(advertised)
    const view = this.#topics.get(topic)
    if (view !== undefined && partition < view.partitions) view.leaderUrls[partition] = url
    this.#addresses.noteAdvertised(url)
    if (by !== undefined) this.#addresses.noteOtherNode(by, url)
  }

  /** The advertised URL of a partition's leader, if cached. */
  knownLeader(topic: string, partition: number): string | undefined {
    return this.#topics.get(topic)?.leaderUrls[partition]
  }

  /** Marks a URL as unreachable. */
  noteFailure(url: string, why: string): void {
    this.#addresses.noteFailure(url, why)
  }

  /** Marks a URL as reachable. */
  noteAnswer(url: string): void {
    this.#addresses.noteSuccess(url)
  }

  /** Explains why the leader's advertised URL is unreachable. Empty if no failure is known. */
  whyNotDirect(topic: string, partition: number): string {
    const url = this.knownLeader(topic, partition)
    return url === undefined ? '' : this.#addresses.describe(url)
  }

  isOurs(clusterId: string): boolean {
    return this.#identity.isOurs(clusterId)
  }

  /**
   * Records that the node at `url` is not the partition's leader or does not respond.
   * @param why the node's error; omit it on the first failure
   */
  forgetLeader(topic: string, partition: number, url: string, why?: MillraceError): void {
    const view = this.#topics.get(topic)
    const isLeader = view?.leaderUrls[partition] === url
    // A partition leader that responds with NO_LEADER cannot reach the catalogue to check permissions, so it is cut
    // off.
    const isCutOff = isLeader && why?.code === 'NO_LEADER'
    if (why?.code === 'UNREACHABLE' || isCutOff) this.#addresses.noteFailure(url, why.message)
    if (isLeader) view.leaderUrls[partition] = undefined
    // The node may be down, so try it last from now on.
    if (this.#urls[0] === url) this.#urls = [...this.#urls.slice(1), url]
  }

  /**
   * Makes a read-only call, trying each node until one responds.
   *
   * @throws the broker's error; UNREACHABLE, naming the URLs, if no node responds
   */
  call<T>(make: AnyCall<T>, signal?: AbortSignal): Promise<T> {
    return this.#callAny(make, 'not-sent', signal).catch(toCaller)
  }

  /**
   * Makes an idempotent write, trying each node until one responds.
   *
   * @param waitMs how long to start over while no node responds
   * @throws the errors of {@link call}, with outcome `unknown` if any attempt may have been processed
   */
  change<T>(make: AnyCall<T>, signal?: AbortSignal, waitMs = 0): Promise<T> {
    let isInDoubt = false
    const noted: AnyCall<T> = (connection, options) =>
      make(connection, options).catch((reason: unknown) => {
        isInDoubt ||= rpcError(reason, 'sent').outcome === 'unknown'
        throw reason
      })
    const attempt = (): Promise<T> => this.#callAny(noted, 'not-sent', signal)
    return (waitMs === 0 ? attempt() : retryUnreachable(waitMs, signal, attempt)).catch((error: unknown) =>
      toCaller(isInDoubt && error instanceof MillraceError ? withOutcome(error, 'unknown') : error),
    )
  }

  /** Like {@link change}, for the calls with which a service starts, perhaps before its broker. */
  ensure<T>(make: AnyCall<T>, signal?: AbortSignal): Promise<T> {
    return this.change(make, signal, this.connectTimeoutMs)
  }

  /**
   * Makes a non-idempotent call. Tries another node only if the previous node certainly did not process it.
   *
   * @throws the errors of {@link call}; CONNECTION_LOST with outcome `unknown` if the call may have been processed
   */
  callOnce<T>(make: AnyCall<T>, signal?: AbortSignal): Promise<T> {
    const makeOnce: AnyCall<T> = async (connection, options) => {
      await probeNode(connection, options)
      return make(connection, options)
    }
    return this.#callAny(makeOnce, 'sent', signal).catch(toCaller)
  }

  /**
   * Runs a per-record call within the concurrency limits of its partition and leader.
   * @throws CANCELLED
   */
  runQueued<T>(topic: string, partition: number, call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const node = this.#topics.get(topic)?.leaderNodes[partition] ?? 0
    return this.#queues.run({ topic, partition, node }, call, signal).catch(toCaller)
  }

  /** Runs a call that the node fans out to all partitions, within the topic's concurrency limit. */
  runQueuedForTopic<T>(topic: string, call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    return this.#topicQueues.run({ topic, partition: 0, node: 0 }, call, signal).catch(toCaller)
  }

  async #callAny<T>(make: AnyCall<T>, sent: Sent, signal: AbortSignal = new AbortController().signal): Promise<T> {
    if (this.#closed !== undefined) throw this.#closed
    const tried: string[] = []
    let last: MillraceError | undefined
    // Certificate errors are retryable if the client has connected before (a renewal may be pending). Otherwise they
    // indicate misconfiguration.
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
        // A refused request may only mean that a proxy closed this connection, so retry the URL after the others.
        // Non-idempotent calls are exempt: another attempt could turn their known outcome into an unknown one.
        if (unprocessed?.isRefused && sent === 'not-sent' && at < length) urls.push(url)
        tried.push(`${url} (${last.message})`)
      }
    }
    throw new MillraceError('UNREACHABLE', `no broker answers: ${[...new Set(tried)].join(', ')}`, {
      cause: last,
      retryable,
    })
  }

  /**
   * Creates the error for a call that times out before any attempt has ended.
   * @param limit name of the timeout option
   */
  unanswered(limit: string, ms: number): MillraceError {
    return new MillraceError('UNREACHABLE', `no broker answers within ${limit} (${ms}): ${this.#urls.join(', ')}`)
  }

  #answered(): void {
    this.#hasAnswered = true
    this.#options.answered()
  }

  /** Rejects all further calls with `reason`. */
  close(reason: MillraceError): void {
    this.#closed = reason
  }

  #prefer(url: string): void {
    if (this.#urls[0] !== url) this.#urls = [url, ...this.#urls.filter(other => other !== url)]
  }

  async #ask(name: string, freshness: Freshness, signal?: AbortSignal): Promise<Described> {
    const described = await this.call(
      async (node, options) => ({ url: node.url, answer: await describeOn(node, name, freshness, options) }),
      signal,
    )
    if (described.answer.mayBeBehind)
      this.#searchFor(described.url, (node, options) => checkUpToDate(node, name, options))
    return described
  }

  /**
   * Moves the first other node that passes `check` to the front. The node at `url` keeps its place otherwise: it may be
   * cut off or removed, but it may also be the only one that responds. The search runs in the background, so that a
   * silent node delays no call.
   */
  #searchFor(url: string, check: AnyCall<void>): void {
    if (this.#search !== undefined) return
    this.#search = this.call(async (node, options) => {
      if (node.url === url) throw new MillraceError('NO_LEADER', 'this node has answered already')
      await check(node, options)
    })
    const end = (): void => {
      this.#search = undefined
    }
    this.#search.then(end, end)
  }

  /**
   * Caches the leader that a node names. Another node may know none only because its link to that leader is broken.
   * @throws NO_LEADER
   */
  async #askForLeader(node: Connection, name: string, partition: number, options: CallLimits): Promise<void> {
    const { topic } = await describeOn(node, name, 'any', options)
    const url = this.#addresses.urlOf(topic?.partitions.find(one => one.partition === partition)?.leaderNode ?? 0)
    if (url === undefined) throw noLeader(name, partition)
    const view = this.#topics.get(name)
    if (view?.id === Number(topic?.id)) view.leaderUrls[partition] ??= url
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
    const { url, answer } = await this.#lookupQueue.run(`${freshness} ${name}`, async () => {
      const [described] = await Promise.all([
        this.#ask(name, freshness),
        // The first lookup also needs the node list, so fetch it in parallel.
        !this.#identity.isKnown && this.#options.routing === 'leader' && this.#refreshNodes(),
      ])
      return described
    })
    const { topic, featureLevel } = answer
    if (topic === undefined) throw new MillraceError('INTERNAL', `the broker returned no description of ${name}`)
    const id = Number(topic.id)
    // Reject only the deleted topic's id, not lower ids: a restore can bring an earlier topic back.
    if (id !== 0 && id === this.#replaced.get(name)) {
      throw new MillraceError(
        'REPLICA_BEHIND',
        `a node still has the topic ${name} that was deleted; another one has its name`,
      )
    }
    const { partitions } = topic
    const named = partitions.flatMap(partition => nodesToAsk(partition, true))
    if (this.#options.routing === 'leader' && this.#addresses.needsRefresh(named)) await this.#refreshNodes()
    // Only a restore reduces the partition count, so a response with fewer partitions is probably stale.
    const known = this.#topics.get(name)
    if (freshness !== 'current' && known?.id === id && partitions.length < known.partitions)
      return await this.#describe(name, 'current')
    const view = topicView(topic, featureLevel, url, this.#addresses)
    this.#topics.set(name, view)
    return view
  }

  #refreshNodes(): Promise<void> {
    this.#nodesLookup ??= this.#fetchNodes().finally(() => {
      this.#nodesLookup = undefined
    })
    return this.#nodesLookup
  }

  async #fetchNodes(): Promise<void> {
    const { url, answer } = await this.call(async ({ cluster, url: asked }, options) => ({
      url: asked,
      answer: await cluster.describeCluster({}, options),
    }))
    const { nodes, node } = answer
    this.#identity.noteFirst(answer)
    this.#addresses.update(nodes, { node, url })
    // Drop URLs that nodes no longer advertise.
    const { urls } = this.#addresses
    this.#urls = [...new Set([...this.#urls.filter(known => urls.includes(known)), ...urls])]
  }
}

async function describeOn(
  { topics }: Connection,
  name: string,
  freshness: Freshness,
  options: CallLimits,
): Promise<DescribeTopicResponse> {
  const answer = await topics.describeTopic({ name, mayLag: freshness === 'any' }, options)
  if (freshness === 'current' && answer.mayBeBehind) throw uncertain(name)
  return answer
}

/** @throws NO_LEADER if the node cannot catch up with the catalogue */
async function checkUpToDate(node: Connection, name: string, options: CallLimits): Promise<void> {
  await describeOn(node, name, 'current', options).catch((reason: unknown) => {
    // A node catches up before it says that a topic does not exist.
    if (rpcError(reason, 'not-sent').code !== 'UNKNOWN_TOPIC') throw reason
  })
}

function noLeader(topic: string, partition: number): MillraceError {
  return new MillraceError('NO_LEADER', `${topic}/${partition} has no leader now`)
}

function uncertain(topic: string): MillraceError {
  return new MillraceError('NO_LEADER', `the catalogue has no leader, so the partitions of ${topic} are not certain`)
}
