/**
 * A cluster of real node processes for a test, on free ports and in a folder of its own. Nodes can be killed, stopped
 * and started again. Only processes that were started here get signals, and none outlives the process of the test.
 *
 * With the variable `SECURE=1` the nodes use TLS and ask who calls.
 */
import {
  type ClusterAccess,
  createSecurity,
  type ExtraSettings,
  LocalCluster,
  type NodeProcess,
  waitFor,
  writeTlsFiles,
} from '@millrace/cli'
import { freePorts } from '@millrace/raft-node/testing'
import { ClusterUser } from './cluster-user.ts'
import { temporaryFolder } from './temporary-folder.ts'

export interface ConfigureOptions {
  /** Default: 3. */
  readonly nodes?: number
  /** Each node has a folder of its own in it. */
  readonly dir: string
  /** Settings for all nodes, by dotted name: `{ 'storage.segmentBytesMax': '1MiB' }`. */
  readonly settings?: ExtraSettings
  /** Whether the nodes use TLS and authentication. Default: with `SECURE=1`. */
  readonly secure?: boolean
  /** Whether Kafka clients may connect, to `cluster.kafka`. Default: no. */
  readonly kafka?: boolean
  /** How long the certificates are valid. Default: 90 days; nodes warn of those that end within 30. */
  readonly validDays?: number
  /** `LocalCluster` of another build of `@millrace/cli`, so that the nodes run that build. Default: this build. */
  readonly processes?: typeof LocalCluster
}

export interface ClusterOptions extends Omit<ConfigureOptions, 'dir'> {
  /** Data folder, kept afterwards. Default: a temporary folder that is removed when the cluster is disposed of. */
  readonly dir?: string
}

/** The id of clusters with certificates, which have to name it before it is founded. */
export const CLUSTER_ID = 'test'

const VALID_DAYS = 90

/** A running cluster, called by its first administrator if it asks who calls. */
export class TestCluster extends ClusterUser implements AsyncDisposable {
  readonly processes: LocalCluster
  readonly #access: ClusterAccess
  readonly #dispose: () => Promise<void>

  constructor(processes: LocalCluster, access: ClusterAccess, dispose: () => Promise<void>) {
    super(processes.urls, access)
    this.processes = processes
    this.#access = access
    this.#dispose = dispose
  }

  /** Node n is at index n - 1. */
  get nodes(): readonly NodeProcess[] {
    return this.processes.nodes
  }

  /** Addresses for Kafka clients, `host:port`, of the nodes in their order. */
  get kafka(): readonly string[] {
    return this.processes.layouts.flatMap(({ ports }) =>
      ports.kafka === undefined ? [] : [`127.0.0.1:${ports.kafka}`],
    )
  }

  /** Waits until every partition of a topic has a leader. @returns the leading node of each partition */
  leaders(topic: string): Promise<number[]> {
    return findLeaders(this.processes, topic, false)
  }

  /** Waits until different nodes lead the partitions of a topic. @returns the leading node of each partition */
  spreadLeaders(topic: string): Promise<number[]> {
    return findLeaders(this.processes, topic, true)
  }

  /** Certificates name the id of the cluster: if the nodes have any, replaces them by those for another id. */
  async certify(clusterId: string, validDays: number = VALID_DAYS): Promise<void> {
    if (this.#access.tls === undefined) return
    const security = await createSecurity(this.nodes.length, clusterId, validDays)
    for (const layout of this.processes.layouts) writeTlsFiles(layout, security)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#dispose()
  }
}

/** Creates a cluster in empty folders, starts it and waits until every node serves. */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const temporary = options.dir === undefined ? temporaryFolder('cluster') : undefined
  const processes = await configureCluster({ ...options, dir: options.dir ?? temporary?.path ?? '' })
  let token: string | undefined
  try {
    token = await processes.found()
    await processes.start()
  } catch (error) {
    await processes.crash()
    throw error
  }
  const { ca } = processes.layouts[0]!.tls
  return new TestCluster(processes, token === undefined ? {} : { tls: { ca }, token }, async () => {
    await processes.crash()
    temporary?.[Symbol.dispose]()
  })
}

/** Writes the configuration of a cluster on free ports. Founds and starts nothing. */
export async function configureCluster(options: ConfigureOptions): Promise<LocalCluster> {
  const {
    nodes = 3,
    dir: folder,
    settings = {},
    secure = process.env.SECURE === '1',
    kafka,
    validDays = VALID_DAYS,
  } = options
  const free = await freePorts(nodes * 4)
  const ports = Array.from({ length: nodes }, (_, at) => ({
    client: free[at]!,
    peer: free[nodes + at]!,
    admin: free[2 * nodes + at]!,
    ...(kafka === true && { kafka: free[3 * nodes + at]! }),
  }))
  const security = secure ? { security: await createSecurity(nodes, CLUSTER_ID, validDays) } : {}
  const cluster = new (options.processes ?? LocalCluster)({ folder, ports, settings, ...security })
  cluster.configure()
  return cluster
}

function findLeaders(cluster: LocalCluster, topic: string, spread: boolean): Promise<number[]> {
  const find = async (): Promise<number[] | false> => {
    const { partitions } = await cluster.summary()
    const leaders = partitions.filter(partition => partition.topic === topic).map(partition => partition.leader)
    const wanted = spread ? Math.min(leaders.length, cluster.nodes.length) : 1
    return leaders.length > 0 && !leaders.includes(0) && new Set(leaders).size >= wanted && leaders
  }
  // A node whose disk has been slow once gets no leadership back for a minute.
  const timeoutMs = spread ? 120_000 : 60_000
  return waitFor(find, { what: `leaders of ${topic}${spread ? ' to spread' : ''}`, timeoutMs })
}
