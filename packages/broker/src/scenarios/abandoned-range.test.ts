// @module-tag slow
/** Tests held jobs, backups, new replicas and skipped replicas after an operator has abandoned a range. */

import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ClusterService, type GiveUpRangeResponse } from '@millrace/proto'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeProblems } from '../core/problems/node-problems.ts'
import type { RunningNode } from '../node/running-node.ts'
import { createBackup } from '../offline/backup/create/create-backup.ts'
import { restoreBackup } from '../offline/backup/restore-backup.ts'
import { type DurableCluster, durableCluster } from '../testing/durable-cluster.ts'
import { JobNode } from '../testing/job-node.ts'
import { purgeKey } from '../testing/purge-key.ts'
import { expectHashes, freshFolders, startAll } from '../testing/restored-cluster.ts'
import { stateHashes } from '../testing/stored-groups.ts'
import { temporaryFolder } from '../testing/temporary-folder.ts'

const POLL = { interval: 20, timeout: 20_000 }

async function started(count: number): Promise<DurableCluster> {
  const cluster = await durableCluster(count, { 'raft.heartbeatMs': 50, 'raft.electionTimeoutMinMs': 500 })
  onTestFinished(() => cluster.close())
  const nodes = await Promise.all(cluster.configs.map((_, at) => cluster.start(at + 1)))
  for (const { url } of nodes) await expect.poll(async () => (await fetch(`${url}/readyz`)).status, POLL).toBe(200)
  return cluster
}

/** Flips a bit of a text in the log of the first topic on a stopped node. */
function damage({ configs }: DurableCluster, node: number, text: string): void {
  for (const path of globSync(join(configs[node - 1]!.dataDir, 'log/groups/1/*.log'))) {
    const bytes = readFileSync(path)
    if (bytes.includes(text)) bytes[bytes.indexOf(text)]! ^= 1
    writeFileSync(path, bytes)
  }
}

/** A record that bypasses the journal, and so proves that the rounds before it were durable. */
const LARGE = 'large'.repeat(20_000)

function giveUp({ context }: RunningNode, request: object): Promise<GiveUpRangeResponse> {
  return vi.waitFor(() => context.call(ClusterService.method.giveUpRange, { topic: 'jobs', ...request }), POLL)
}

async function textAt({ url }: RunningNode, path: string): Promise<string> {
  return await (await fetch(`${url}/v1/topics/jobs/${path}`)).text()
}

async function backUpAndRestore(cluster: DurableCluster, source: RunningNode): Promise<readonly RunningNode[]> {
  const out = join(temporaryFolder(), 'backup')
  const manifest = await createBackup({ urls: [source.url], out })
  for (const { node } of cluster.configs) await cluster.stop(node!)
  const configs = freshFolders(cluster.configs)
  for (const config of configs) await restoreBackup(out, config, { clusterId: 'restored' })
  const restored = await startAll(configs)
  onTestFinished(async () => void (await Promise.all(restored.map(node => node.close()))))
  for (const node of restored) await expectHashes(node, manifest)
  return restored
}

test('a range that blocked a partition holds its jobs, schedules and flows, also in a backup', async () => {
  const cluster = await started(1)
  let jobs = new JobNode(cluster.nodes[0]!)
  await jobs.createTopics('jobs', 'rows')
  await jobs.call('POST', '/jobs/records', 'first')
  await jobs.doJob('jobs')
  await jobs.call('POST', '/jobs/records?id=flow&after=rows/work:jobs=1', 'last of the flow')
  for (const value of ['DAMAGED', 'done']) await jobs.call('POST', '/jobs/records', value)
  for (let job = 0; job < 2; job++) await jobs.doJob('jobs')
  await jobs.call('POST', '/jobs/records', LARGE)
  await cluster.stop(1)
  damage(cluster, 1, 'DAMAGED')
  rmSync(join(cluster.configs[0]!.dataDir, 'state'), { recursive: true })

  const source = await cluster.start(1)
  expect(await giveUp(source, { acceptDataLoss: true })).toMatchObject({
    firstOffset: 1n,
    nextOffset: 2n,
    held: { groups: [{ name: 'work', offset: 1n }], waitingFlows: 1n },
  })
  const [node] = (await backUpAndRestore(cluster, source)) as [RunningNode]
  jobs = new JobNode(node)
  const problem = { code: 'JOBS_HELD', message: expect.stringContaining('lost-range jobs 0 --resume') }
  expect(nodeProblems(node.context)).toEqual([problem])
  expect(await textAt(node, 'records?from=1')).toContain('abandoned the records from offset 1 to before 2')
  await jobs.call('POST', '/jobs/groups/work/seek', { to: 3 })
  await jobs.call('POST', '/jobs/records?id=soon&delayMs=1', 'scheduled')
  await jobs.call('POST', '/rows/records?partOf=jobs/flow', 'row')
  await jobs.doJob('rows')
  expect(await jobs.call('POST', '/jobs/groups/work/take?waitMs=500')).toMatchObject({ records: [] })
  expect(jobs.records('jobs')).toBe(4)

  expect((await giveUp(node, { resume: true })).held).toMatchObject({ scheduledRecords: 1n })
  await expect.poll(() => jobs.records('jobs'), POLL).toBe(6)
  expect(await jobs.call('POST', '/jobs/groups/work/take?max=1&waitMs=10000')).toMatchObject({
    records: [{ offset: 3 }],
  })
  expect([nodeProblems(node.context), (await giveUp(node, { resume: true })).held]).toEqual([[], undefined])
}, 60_000)

test('an applied range holds nothing: a replay, keys, schedules and compaction get past it', async () => {
  const cluster = await started(1)
  const jobs = new JobNode(cluster.nodes[0]!)
  await jobs.call('POST', '', { name: 'jobs', partitions: 1, keys: true })
  await jobs.call('POST', '/jobs/records?key=ann', 'old')
  await jobs.doJob('jobs')
  await jobs.call('POST', '/jobs/records?key=ann', 'DAMAGED')
  await jobs.call('POST', '/jobs/records?id=later&delayMs=3600000', 'SCHEDULED')
  await jobs.call('POST', '/jobs/records?key=bob', LARGE)
  for (let job = 0; job < 2; job++) await jobs.doJob('jobs')
  await cluster.stop(1)
  for (const text of ['DAMAGED', 'SCHEDULED']) damage(cluster, 1, text)

  let node = await cluster.start(1)
  const { log } = await vi.waitUntil(
    () => node.context.topics.replicas().find(({ topic }) => topic === 'jobs')?.handle,
    POLL,
  )
  while (log.holes.length > 0) expect((await giveUp(node, { acceptDataLoss: true })).held).toBeUndefined()
  await expect.poll(async () => JSON.parse(await textAt(node, 'schedules')), POLL).toEqual({ schedules: [] })
  await expect.poll(() => textAt(node, 'latest?key=ann'), POLL).toContain('old')
  expect(nodeProblems(node.context)).toEqual([])

  // A replica that is built from the log must not have the group at the range.
  const hash = stateHashes(node).get(1)
  await cluster.stop(1)
  rmSync(join(cluster.configs[0]!.dataDir, 'state'), { recursive: true })
  node = await cluster.start(1)
  await expect.poll(() => stateHashes(node).get(1), POLL).toBe(hash)
  await purgeKey(node.url, 'jobs', 'bob')
  expect(await textAt(node, 'latest?key=ann')).toContain('old')
}, 60_000)

test('a replica that was skipped is rebuilt from the fillers, but not its namesake in a restored cluster', async () => {
  const cluster = await started(3)
  const jobs = new JobNode(cluster.nodes[0]!)
  await jobs.createTopics('jobs')
  for (const value of ['first', 'DAMAGED', LARGE]) await jobs.call('POST', '/jobs/records', value)
  await expect.poll(() => cluster.nodes.map(node => new JobNode(node!).records('jobs')), POLL).toEqual([3, 3, 3])
  for (const node of [1, 2, 3]) await cluster.stop(node)
  for (const node of [1, 2]) damage(cluster, node, 'DAMAGED')

  const [first] = await Promise.all([cluster.start(1), cluster.start(2)])
  await giveUp(first, { acceptDataLoss: true, without: [3] })
  const third = await cluster.start(3)
  const codesOf = ({ context }: RunningNode): string[] => nodeProblems(context).map(({ code }) => code)
  await expect.poll(() => codesOf(third), POLL).toEqual(['FORK_SET_ASIDE'])
  const readAt = async ({ context }: RunningNode): Promise<unknown> =>
    await context.topics
      .partition('jobs', 0)
      ?.core.read(1, 1)
      .catch((error: unknown) => error)
  const abandoned = { code: 'RANGE_DAMAGED', details: { firstOffset: 1, nextOffset: 2 } }
  for (const node of cluster.nodes) await expect.poll(() => readAt(node!), POLL).toMatchObject(abandoned)
  await expect.poll(() => new Set(cluster.nodes.map(node => stateHashes(node!).get(1))).size, POLL).toBe(1)

  const restored = await backUpAndRestore(cluster, first)
  await expect.poll(() => restored.flatMap(codesOf), POLL).toEqual([])
}, 90_000)
