/** The cluster of a meeting, and the ways in which programs, events and questions call it. */
import { readFileSync } from 'node:fs'
import { type Client, type ConnectOptions, MillraceError } from '@millrace/client'
import { Kafka, type LoggerEntryContent, logLevel } from 'kafkajs'
import { currentWorld } from '../../../../packages/testkit/src/world/index.ts'
import {
  ClusterUser,
  type HttpOptions,
  type NodeProcess,
  runMillrace,
  type TestCluster,
  waitFor,
} from '../../../end-to-end/base/testkit.ts'
import '../../../runner/kafkajs-timer.ts'
import { WAIT_MS } from './records.ts'

export const NODES = [1, 2, 3] as const
/** OpenSSL checks certificates by the real clock, which is years ahead of the simulated one. */
export const VALID_DAYS = 36_500

export function until<T>(
  what: string,
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  everyMs = 100,
): Promise<T> {
  return waitFor(ask, { what, timeoutMs: WAIT_MS, everyMs })
}

/** Adds a line to the log of a simulated run. */
export function log(line: string): void {
  currentWorld()?.log(line)
}

export interface Request extends Omit<HttpOptions, 'body'> {
  /** Sent as JSON, by default with POST. */
  readonly json?: unknown
  /** Default: that of the administrator. */
  readonly token?: string
}

export class Stage implements AsyncDisposable {
  readonly cluster: TestCluster
  /** For events, questions and checks. Each program has a client of its own. */
  readonly client: Client
  /** The topics of the programs. */
  readonly topics = new Map<string, { readonly partitions: number; readonly keys: boolean }>()
  /** The node that the next event disturbs, if it disturbs only one. */
  victim: NodeProcess
  /** The node that is about to stop, or stops. */
  stopping: NodeProcess | undefined
  /** When the topics of the programs were last deleted. */
  deletedMs = 0
  /** How far the clock of a node may have been off. */
  skewMs = 0
  /** The chance that a worker parks a job instead of handling it. */
  parkingChance = 0
  /** The jobs that were parked, and have not come again. */
  readonly parked = new Set<string>()
  /** The nodes whose files were damaged or put back. No other may rebuild a replica. */
  readonly harmed = new Set<NodeProcess>()
  /** Multiplies the work of the workloads. */
  readonly load: number
  /** Ends clients and other things that last as long as the meeting. */
  readonly resources = new AsyncDisposableStack()
  readonly #users: readonly ClusterUser[]

  constructor(cluster: TestCluster, load = 1) {
    this.load = load
    this.cluster = cluster
    this.victim = cluster.nodes.at(-1)!
    this.client = this.connect()
    this.#users = cluster.urls.map(url => new ClusterUser([url], cluster.access))
  }

  /** The nodes beside the victim. */
  get others(): NodeProcess[] {
    return this.cluster.nodes.filter(node => node !== this.victim)
  }

  /** @throws Error with the end of a node's log, if that node has exited */
  async assertNodesRun(): Promise<void> {
    for (const node of this.cluster.nodes) if (!node.running) throw new Error(await node.describeEnd())
  }

  /** The client waits out every outage, so each error that it reports is a finding. */
  connect(options: ConnectOptions = {}): Client {
    const limits = { appendTimeoutMs: WAIT_MS, connectTimeoutMs: WAIT_MS, topicAgeMaxMs: 1_000 }
    return this.resources.use(this.cluster.connect({ ...limits, ...options }))
  }

  kafka(token: string = String(this.cluster.access.token), onError?: (entry: LoggerEntryContent) => void): Kafka {
    const caFile = this.victim.layout.tls.ca
    return new Kafka({
      brokers: [...this.cluster.kafka],
      ssl: {
        // Read for each connection, since a restored cluster has a new CA.
        get ca() {
          return readFileSync(caFile, 'utf8')
        },
      },
      sasl: { mechanism: 'plain', username: 'x', password: token },
      connectionTimeout: 5_000,
      requestTimeout: 5_000,
      retry: { initialRetryTime: 100, maxRetryTime: 500, retries: 20 },
      logLevel: logLevel.ERROR,
      logCreator:
        () =>
        ({ log }) =>
          onError?.(log),
    })
  }

  /**
   * Sends one request, and never repeats it.
   *
   * @returns the lines of the answer, parsed as JSON
   * @throws MillraceError with the node's code and outcome; an error of the connection
   */
  async http<T>(node: number, path: string, { json, token, ...options }: Request = {}): Promise<T[]> {
    const response = await this.#users[node - 1]!.fetch(path, {
      ...(json !== undefined && { method: 'POST', body: JSON.stringify(json) }),
      signal: AbortSignal.timeout(WAIT_MS),
      ...options,
      headers: { 'content-type': 'application/json', ...(token !== undefined && { authorization: `Bearer ${token}` }) },
    })
    const text = await response.text()
    const lines = text.split('\n').flatMap(line => (line === '' ? [] : [JSON.parse(line)]))
    // A read that fails after its first record has the error in its last line.
    const error: MillraceError | undefined = lines.at(-1)?.error
    if (error !== undefined) throw new MillraceError(error.code, error.message, error)
    if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`)
    return lines
  }

  /** Waits until a group has no job left. A new leader may wait 45 s for a worker that was killed. */
  async untilSettled(topic: string, group: string): Promise<void> {
    const isSettled = async (): Promise<true> => {
      const { partitions } = await this.client.groups.describe(topic, group)
      if (partitions.every(({ leaderNode, unsettled }) => leaderNode !== 0 && unsettled === 0)) return true
      throw new Error(JSON.stringify(partitions))
    }
    await until(`the jobs of ${topic}`, isSettled, 1_000)
  }

  /** The value of a metric without labels of its own. */
  async metric(node: NodeProcess, name: string): Promise<number> {
    const text = await (await this.cluster.fetch(`${node.layout.adminUrl}/metrics`)).text()
    return Number(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'm').exec(text)?.[1])
  }

  /** Runs the command as the administrator. @returns its output */
  async millrace(...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await runMillrace(args, { env: this.cluster.env })
    if (exitCode !== 0) throw new Error(`millrace ${args.join(' ')} ended with ${exitCode}: ${stderr || stdout}`)
    return stdout
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync()
  }
}
