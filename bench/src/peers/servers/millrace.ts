/** Three nodes of this checkout, with their defaults: durable on a majority before an acknowledgement. */
import { execFileSync } from 'node:child_process'
import type { LocalCluster } from '@millrace/cli'
import { startCluster, type TestCluster } from '@millrace/testkit'
import { builtCli } from '../../built-program.ts'
import type { Cluster, NotRun, PeerSettings } from '../cluster.ts'
import { kafkaClients } from './kafka-clients.ts'

/** Starts a cluster from the built CLI instead of the sources. */
export async function startMillraceCluster(folder: string): Promise<Cluster> {
  return await asCluster(folder, (await builtCli()).LocalCluster)
}

/** The same with TLS and permissions. */
export async function startSecureCluster(folder: string): Promise<Cluster> {
  return await asCluster(folder, (await builtCli()).LocalCluster, true)
}

/** The same as Kafka clients use it. */
export async function startKafkaPorts(folder: string, settings: PeerSettings): Promise<Cluster | NotRun> {
  const clients = kafkaClients(folder, settings)
  if ('notRun' in clients) return clients
  const { LocalCluster: processes } = await builtCli()
  const cluster = await startCluster({ dir: folder, processes, secure: false, kafka: true })
  const { config, versions, waysNotRun } = clients
  return {
    ...handlesOf(cluster),
    version: [`commit ${commit()}`, ...versions].join(', '),
    client: { system: 'kafka-port', brokers: cluster.kafka, flushes: false, ...config },
    waysNotRun,
  }
}

/** @param processes what the nodes run: the sources, or what is built */
export async function asCluster(folder: string, processes: typeof LocalCluster, secure = false): Promise<Cluster> {
  const cluster = await startCluster({ dir: folder, processes, secure })
  return {
    version: `commit ${commit()}`,
    client: { system: secure ? 'secure' : 'millrace', urls: cluster.urls, access: cluster.access },
    ...handlesOf(cluster),
  }
}

function handlesOf(cluster: TestCluster): Omit<Cluster, 'version' | 'client'> {
  return {
    pids: () => cluster.nodes.map(node => (node.running ? node.pid : 0)),
    kill: node => cluster.nodes[node - 1]!.crash(),
    restart: node => cluster.nodes[node - 1]!.restart(),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}

/** Identifies the Git commit of this checkout. */
export function commit(): string {
  const git = (...args: string[]): string =>
    execFileSync('git', args, {
      cwd: import.meta.dirname,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim()
  try {
    const changed = git('status', '--porcelain', '--untracked-files=no') === '' ? '' : ' with changes'
    return git('rev-parse', '--short', 'HEAD') + changed
  } catch {
    // An unpacked archive is as good a source, and has no commit to name.
    return 'unknown'
  }
}
