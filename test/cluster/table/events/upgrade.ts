/** A cluster of an earlier version gets this one, node by node. */
import { EarlierVersion, hasCommit } from '../../../end-to-end/base/earlier-version.ts'
import {
  type ClusterOptions,
  configureCluster,
  runMillrace,
  TestCluster,
  temporaryFolder,
} from '../../../end-to-end/base/testkit.ts'
import type { ClusterEvent } from '../base/parts.ts'
import { until } from '../base/stage.ts'

/** It has all features but compaction and erasing, at feature level 13. */
const EARLIER = '81f12d35'

export const EARLIER_IS_MISSING = hasCommit(EARLIER) ? undefined : `commit ${EARLIER}`

/** Its nodes run the earlier version. */
class EarlierCluster extends TestCluster {
  earlierNodes: readonly AsyncDisposable[] = []
  /** The nodes with ids up to this one run the current version. */
  lastUpgraded = 0
}

export function runsEarlierVersion(cluster: TestCluster, node: number): boolean {
  return cluster instanceof EarlierCluster && node > cluster.lastUpgraded
}

export async function startEarlierCluster(options: ClusterOptions): Promise<TestCluster> {
  await using resources = new AsyncDisposableStack()
  const folder = resources.use(temporaryFolder('cluster'))
  const earlier = resources.use(new EarlierVersion(EARLIER))
  const processes = await configureCluster({ ...options, dir: folder.path })
  const access = { tls: { ca: processes.layouts[0]!.tls.ca }, token: (await processes.found())! }
  resources.defer(() => processes.crash())
  const earlierNodes = processes.layouts.map(({ configFile }) => resources.use(earlier.serve(configFile)))
  const cluster = new EarlierCluster(processes, access, () => owned.disposeAsync())
  cluster.earlierNodes = earlierNodes
  for (const url of cluster.urls)
    await until('the earlier version', async () => (await cluster.fetch(`${url}/v1/topics`)).ok)
  await until('its feature level', async () => {
    const { stdout } = await runMillrace(['cluster', 'upgrade', '--dry-run', '--json'], { env: cluster.env })
    return /"featureLevel": ?13\b/.test(stdout)
  })
  const owned = resources.move()
  return cluster
}

/** The programs run with one and with two new nodes, and then at the new feature level. */
export const upgrade: ClusterEvent = async ({ cluster }, programs) => {
  if (!(cluster instanceof EarlierCluster)) throw new Error('the nodes do not run the earlier version')
  for (const [at, earlierNode] of cluster.earlierNodes.entries()) {
    await earlierNode[Symbol.asyncDispose]()
    cluster.lastUpgraded = at + 1
    await cluster.nodes[at]!.restart()
    await programs.progress()
    if (at === 0) await programs.ask()
  }
}
