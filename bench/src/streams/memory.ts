/**
 * What idle sessions, leases and open readers cost the nodes of a cluster of three: memory after a collection, and processor time while
 * nothing happens. Each figure is the difference to the same process before, when it had already done a little of the same work.
 */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, text } from '@millrace/client'
import type { TestCluster } from '@millrace/testkit'
import { figure } from '../catch-up/promises.ts'
import { cpuMsOf } from '../peers/process-figures.ts'
import type { Probes } from '../profile/probes.ts'
import { grouped } from '../statistics.ts'
import { callEach, unlessAborted } from './calls.ts'
import type { StreamOptions } from './options.ts'
import { installProbes, scratchFolder } from './scratch.ts'
import { SessionReader } from './session-reader.ts'
import { type NodeServer, nodesOf, PATH, startNodes, TOPIC } from './systems/millrace.ts'
import { ProtocolWriter } from './systems/protocol-writer.ts'

/** `forgottenMs`: after so long a leader has dropped a stream that nobody uses from its memory. */
const SIZES = {
  full: { sessions: 100_000, readers: 10_000, leases: 10_000, warmUp: 1_000, quietMs: 15_000, forgottenMs: 65_000 },
  quick: { sessions: 2_000, readers: 500, leases: 100, warmUp: 100, quietMs: 1_000, forgottenMs: 1_000 },
}
type Size = (typeof SIZES)[keyof typeof SIZES]

const IN_FLIGHT = 128
/** Connections that a node needs beside those of the readers. */
const SPARE_CONNECTIONS = 20
const SETTINGS = { 'limits.readStreamsMax': 20_000, 'limits.connectionsMax': 20_000 }

/** The leader and one follower of a topic with one partition. */
class WatchedNodes {
  readonly leader: NodeServer
  readonly follower: NodeServer
  readonly #cluster: TestCluster
  readonly #probes: Probes
  readonly #signal: AbortSignal
  readonly #before = new Map<NodeServer, NodeJS.MemoryUsage>()

  private constructor(cluster: TestCluster, nodes: readonly NodeServer[], probes: Probes, signal: AbortSignal) {
    this.leader = nodes.find(node => node.leads)!
    this.follower = nodes.find(node => !node.leads)!
    this.#cluster = cluster
    this.#probes = probes
    this.#signal = signal
  }

  static async start(options: StreamOptions, stack: AsyncDisposableStack, signal: AbortSignal): Promise<WatchedNodes> {
    const folder = scratchFolder(options.dir, stack)
    const probes = installProbes(stack)
    const cluster = stack.use(await startNodes(folder, 3, 1, SETTINGS))
    return new WatchedNodes(cluster, await nodesOf(cluster), probes, signal)
  }

  /** Later figures of memory count from here. The leader forgets its sessions first, or that would be taken off them. */
  async mark({ forgottenMs, quietMs }: Size): Promise<void> {
    await sleep(forgottenMs - quietMs, undefined, { signal: this.#signal })
    await this.printQuietCost('before', quietMs)
    for (const node of [this.leader, this.follower])
      this.#before.set(node, await this.#probes.ask(node.pid, { type: 'memory' }))
  }

  /** Prints by how much the nodes have grown for each of `count` things. */
  async printGrowth(when: string, count: number): Promise<void> {
    for (const [node, before] of this.#before) {
      const now = await this.#probes.ask(node.pid, { type: 'memory' })
      const each = (kind: keyof NodeJS.MemoryUsage): string => `${grouped((now[kind] - before[kind]) / count)} B`
      const growth = `heap ${each('heapUsed')}, external ${each('external')}, resident ${each('rss')}`
      figure(`${when}, ${roleOf(node)}`, `${growth} each; ${grouped(now.rss / 1e6)} MB resident in all`)
    }
    const leader = (await nodesOf(this.#cluster)).find(node => node.leads)
    if (leader?.pid !== this.leader.pid) figure('disturbed', 'the leader has changed during the measurement')
  }

  /** Does nothing for `ms`, and prints the processor time of the nodes meanwhile. */
  async printQuietCost(when: string, ms: number): Promise<void> {
    const nodes = [this.leader, this.follower].map(node => ({ node, beforeMs: cpuMsOf([node.pid]) }))
    await sleep(ms, undefined, { signal: this.#signal })
    const shares = nodes.map(
      ({ node, beforeMs }) => `${roleOf(node)} ${((100 * (cpuMsOf([node.pid]) - beforeMs)) / ms).toFixed(1)} %`,
    )
    figure(`quiet, ${when}`, `${shares.join(', ')} of a core`)
  }
}

function roleOf(node: NodeServer): string {
  return node.leads ? 'leader' : 'follower'
}

/** Makes one thing with this name at the leader. */
type Make = (name: string) => Promise<unknown>

/** Sessions that are created and left alone; then, in a new cluster, as many ordinary records with a key each. */
export async function measureIdleSessions(options: StreamOptions, signal: AbortSignal): Promise<void> {
  const size = SIZES[options.quick ? 'quick' : 'full']
  const measure = async (what: string, maker: (url: string, stack: AsyncDisposableStack) => Make): Promise<void> => {
    process.stdout.write(`\nsessions: ${grouped(size.sessions)} ${what}\n`)
    await using stack = new AsyncDisposableStack()
    const nodes = await WatchedNodes.start(options, stack, signal)
    const make = maker(nodes.leader.url, stack)
    const makeAll = (prefix: string, count: number): Promise<void> =>
      unlessAborted(
        callEach(count, IN_FLIGHT, number => make(`${prefix}-${number}`)),
        signal,
      )
    await makeAll('warm-up', size.warmUp)
    await nodes.mark(size)
    await makeAll('chat', size.sessions)
    await nodes.printGrowth('at once', size.sessions)
    await sleep(size.forgottenMs - size.quietMs, undefined, { signal })
    await nodes.printQuietCost('with them', size.quietMs)
    await nodes.printGrowth(`after ${size.forgottenMs / 1_000} s`, size.sessions)
  }

  await measure('idle sessions', (url, stack) => {
    const writer = stack.use(new ProtocolWriter([url], PATH))
    return name => writer.create(name)
  })
  await measure('ordinary records with a key each, for comparison', (url, stack) => {
    const client = stack.adopt(connect(url), opened => opened.close())
    const topic = client.topic(TOPIC, { value: text })
    return key => topic.append({ key, value: '{}' })
  })
}

/** Silent writers of one client. @throws Error if the log grows meanwhile, as it does when a lease ends */
export async function measureLeases(options: StreamOptions, signal: AbortSignal): Promise<void> {
  const { leases, quietMs, forgottenMs } = SIZES[options.quick ? 'quick' : 'full']
  process.stdout.write(`\nleases: ${grouped(leases)} silent streams of one partition\n`)
  await using stack = new AsyncDisposableStack()
  const nodes = await WatchedNodes.start(options, stack, signal)
  const client = stack.use(connect(nodes.leader.url))
  const topic = client.topic(TOPIC, { value: text })
  await sleep(quietMs, undefined, { signal })
  await nodes.printQuietCost('before', quietMs)
  const create = (number: number): Promise<unknown> => topic.stream(`chat-${number}`).create({ leaseMs: 10_000 })
  await unlessAborted(callEach(leases, IN_FLIGHT, create), signal)
  await sleep(forgottenMs, undefined, { signal })
  await nodes.printQuietCost('with them', 2 * quietMs)
  const { highWatermark } = (await client.topics.describe(TOPIC)).partitions[0]!
  if (highWatermark !== leases) throw new Error(`${leases} silent streams have ${highWatermark} records`)
}

/** Readers that wait at one follower, each for a session of its own. */
export async function measureOpenReaders(options: StreamOptions, interrupted: AbortSignal): Promise<void> {
  const size = SIZES[options.quick ? 'quick' : 'full']
  const count = size.readers
  const connected = Math.min(count, connectionsMax() - SPARE_CONNECTIONS)
  const sharing =
    connected < count ? `; ${grouped(count - connected)} share a connection, since \`ulimit -n\` is too low` : ''
  process.stdout.write(`\nreaders: ${grouped(count)} open SSE readers at one follower${sharing}\n`)
  await using stack = new AsyncDisposableStack()
  const failure = new AbortController()
  const signal = AbortSignal.any([interrupted, failure.signal])
  const nodes = await WatchedNodes.start(options, stack, signal)
  {
    using writer = new ProtocolWriter([nodes.leader.url], PATH)
    await unlessAborted(
      callEach(count, IN_FLIGHT, number => writer.create(`chat-${number}`)),
      signal,
    )
  }

  const openReaders = async (readers: number, owner: AsyncDisposableStack): Promise<void> => {
    const unexpected = (what: string) => (): void => failure.abort(new Error(`an idle session ${what}`))
    const events = {
      onChunk: unexpected('had a chunk'),
      onClosed: unexpected('was closed'),
      onError: (error: Error) => failure.abort(error),
    }
    const open = (number: number): Promise<void> =>
      owner.use(new SessionReader(`${nodes.follower.url}${PATH}/chat-${number}`, events)).opened
    await unlessAborted(callEach(readers, IN_FLIGHT, open), signal)
  }
  {
    await using warmUp = new AsyncDisposableStack()
    await openReaders(Math.min(size.warmUp, connected), warmUp)
  }
  await nodes.mark(size)
  await openReaders(connected, stack)
  if (connected < count) {
    const session = stack.adopt(connectHttp2(nodes.follower.url), opened => opened.destroy())
    session.on('error', error => failure.abort(error))
    for (let number = connected; number < count; number++) {
      const read = session.request({ ':path': `${PATH}/chat-${number}?offset=-1&live=sse` }).resume()
      const [{ ':status': status }] = await once(read, 'response', { signal })
      if (status !== 200) throw new Error(`a reader over HTTP/2 got the status ${status}`)
    }
  }
  await nodes.printQuietCost('with them', size.quietMs)
  await nodes.printGrowth('open', count)
  signal.throwIfAborted()
}

/** A node gives half of the files that it may have open to its clients, and has the limits of this process. */
function connectionsMax(): number {
  const files = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]
  return files === undefined ? Number.POSITIVE_INFINITY : Math.floor(Number(files) / 2)
}
