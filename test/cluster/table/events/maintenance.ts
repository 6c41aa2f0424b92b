/** An operator's commands on five nodes, of which the last is silent or has a full disk. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { runMillrace, temporaryFolder } from '../../../end-to-end/base/testkit.ts'
import type { ClusterEvent } from '../base/parts.ts'
import { log, type Stage, until } from '../base/stage.ts'
import { hostOf } from './machines.ts'
import { addNode } from './replicas.ts'

const TROUBLED = 5
const DRAINED = 3
const REMOVED = 4
const HEALTHY = 1
/** The free space at which the node's followers store no records either. */
const FULL_FREE_BYTES = 2 ** 20
/** One wait for a silent node takes 30 s. */
const ONE_SILENCE_MS = 45_000
const NO_SILENCE_MS = 10_000

export const besideSilentNode: ClusterEvent = async stage => {
  const node = stage.cluster.nodes[TROUBLED - 1]!
  await assertMayStop(stage, DRAINED)
  node.kill('SIGSTOP')
  await Promise.all([backUp(stage, ONE_SILENCE_MS), maintain(stage)])
  node.kill('SIGCONT')
  await finish(stage)
}

export const besideFullDisk: ClusterEvent = async (stage, programs) => {
  const node = stage.cluster.nodes[TROUBLED - 1]!
  const host = hostOf(node)
  const { freeBytes } = host
  await assertMayStop(stage, DRAINED)
  host.freeBytes = FULL_FREE_BYTES
  await until('a full disk', async () => (await stage.metric(node, 'millrace_accepts_appends')) === 0)
  await programs.progress(1)
  await Promise.all([backUp(stage, NO_SILENCE_MS), maintain(stage)])
  host.freeBytes = freeBytes
  await finish(stage)
}

async function maintain(stage: Stage): Promise<void> {
  const { client } = stage
  const before = await partitionsOn(stage, TROUBLED)
  const assertAvoided = async (step: string): Promise<void> => {
    const added = (await partitionsOn(stage, TROUBLED)).filter(name => !before.includes(name))
    assert.deepEqual(added, [], `${step} has placed replicas on node ${TROUBLED}`)
    log(`${step} is done`)
  }

  await client.topics.create('placed', { partitions: 3, replication: 2 })
  await client.topics.alter('placed', { partitions: 4, replication: 3 })
  await assertAvoided('a new topic')
  await client.topics.create('everywhere', { partitions: 1, replication: 5 })
  assert.ok((await partitionsOn(stage, TROUBLED)).includes('everywhere/0'))
  await client.topics.delete('everywhere')

  await Promise.all([assertMayStop(stage, TROUBLED), assertNeeded(stage, DRAINED)])

  // The new topic has left the troubled node with the fewest replicas.
  await stage.millrace('cluster', 'balance', '--no-wait')
  await assertAvoided('balance')
  await stage.millrace('cluster', 'remove-node', `${REMOVED}`)
  await assertAvoided('remove-node')
  await stage.cluster.nodes[REMOVED - 1]!.stop()

  // Only two healthy nodes remain for three replicas.
  await stage.millrace('cluster', 'drain-node', `${DRAINED}`, '--no-wait')
  assert.deepEqual(await partitionsOn(stage, DRAINED), [])
  assert.deepEqual(await partitionsOn(stage, TROUBLED), await partitionsOn(stage, HEALTHY))
  await assertNeeded(stage, DRAINED)
}

/** The drain ends once the troubled node stores again. */
async function finish(stage: Stage): Promise<void> {
  const { nodes } = stage.cluster
  await stage.millrace('cluster', 'drain-node', `${DRAINED}`)
  await assertMayStop(stage, DRAINED)
  await addNode(stage, nodes[REMOVED - 1]!, nodes[DRAINED - 1]!)
}

/** The command is given the troubled node's address first. */
async function backUp(stage: Stage, msMax: number): Promise<void> {
  using folder = temporaryFolder('backup')
  const out = join(folder.path, 'backup')
  const startedMs = Date.now()
  const urls = stage.cluster.urls.toReversed().join(',')
  const { cutAt, leftOut } = JSON.parse(await stage.millrace('backup', 'create', '--out', out, '--url', urls, '--json'))
  const tookMs = Date.now() - startedMs
  log(`the backup took ${tookMs} ms`)
  assert.ok(tookMs < msMax, `the backup took ${tookMs} ms`)
  assert.ok(Date.parse(cutAt) >= startedMs, `the cut is at ${cutAt}`)
  const { whole, mismatches, lostForks } = JSON.parse(await stage.millrace('backup', 'verify', out, '--json'))
  assert.deepEqual(
    { whole, leftOut, mismatches, lostForks },
    { whole: true, leftOut: [], mismatches: [], lostForks: [] },
  )
}

async function assertMayStop(stage: Stage, node: number): Promise<void> {
  await until(`node ${node} to be dispensable`, () => stage.millrace('cluster', 'may-stop', `${node}`), 500)
}

async function assertNeeded({ cluster }: Stage, node: number): Promise<void> {
  const { exitCode, stdout } = await runMillrace(['cluster', 'may-stop', `${node}`], { env: cluster.env })
  log(stdout)
  assert.match(stdout, new RegExp(`may not stop: .* would lose its majority .*node ${TROUBLED}`))
  assert.equal(exitCode, 1)
}

/** The partitions that the catalogue places on a node. */
async function partitionsOn({ client }: Stage, node: number): Promise<string[]> {
  const topics = await Promise.all((await client.topics.list()).map(({ name }) => client.topics.describe(name)))
  return topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partition, nodes }) => (nodes.includes(node) ? `${name}/${partition}` : [])),
  )
}
