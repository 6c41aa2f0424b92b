/** An account that is revoked with the command, on three nodes. Each test goes on from the one before. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { text } from '@millrace/client'
import { TestProvider } from '@millrace/test-provider'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  appendOne,
  ClusterUser,
  createTopic,
  runMillrace,
  startCluster,
  type TestCluster,
  temporaryFolder,
} from '../base/testkit.ts'

const NODES = [1, 2, 3]
/** Each node leads one of them, so each serves a read and a worker of its own. */
const TOPICS = ['orders', 'invoices', 'mails']
const SNAPSHOTS = { 'snapshots.entries': 10, 'snapshots.trailingEntriesMax': 2, 'snapshots.retained': 1 }

let provider: TestProvider
let cluster: TestCluster

beforeAll(async () => {
  provider = await TestProvider.start()
  const permissions = [{ when: { sub: ['ann', 'bob', 'eve'] }, allow: ['read:*', 'consume:*'] }]
  const openid = { issuer: provider.issuer, audience: 'millrace', permissions }
  cluster = await startCluster({ secure: true, settings: { 'auth.openid': openid, readIdleMs: 200, ...SNAPSHOTS } })
  for (const name of TOPICS) await createTopic(cluster, name, 1)
}, 120_000)
afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]()
  await provider?.close()
})

async function millrace(...args: readonly string[]): Promise<string> {
  const result = await runMillrace(args, { env: cluster.env })
  expect(result, result.stderr).toMatchObject({ exitCode: 0 })
  return result.stdout
}

/** With a token that is issued now. */
const user = (sub: string): ClusterUser =>
  new ClusterUser(cluster.urls, { ...cluster.access, token: provider.token({ sub }) })

/** Waits until every node answers so. */
async function expectStatus(caller: ClusterUser, status: number): Promise<void> {
  for (const node of NODES)
    await expect.poll(async () => (await caller.via(node).fetch('/v1/topics/orders')).status).toBe(status)
}

test('reads and workers of the account end on every node, later tokens are refused, and others go on', async () => {
  const leaders = async (): Promise<number[]> => (await Promise.all(TOPICS.map(name => cluster.leaders(name)))).flat()
  await expect.poll(async () => (await leaders()).toSorted()).toEqual(NODES)
  await using ann = user('ann').connect()
  await using bob = user('bob').connect()
  const seen = { ann: [] as string[], bob: [] as string[] }
  const calls = TOPICS.flatMap(name => {
    const topic = ann.topic(name, { value: text })
    const read = async (): Promise<void> => {
      for await (const { records } of topic.read({ from: 'earliest', live: true }))
        seen.ann.push(...records.map(({ value }) => value))
    }
    return [read(), topic.consume({ group: 'billing' }).run(({ value }) => void seen.ann.push(value)).finished]
  })
  const ends = Promise.allSettled(calls)
  const ofBob = TOPICS.map(name => bob.topic(name, { value: text }))
  await using _worker = bob.consume(ofBob, { group: 'mail' }).run(({ value }) => void seen.bob.push(value))
  for (const name of TOPICS) await appendOne(cluster, name, 'before')
  await expect.poll(() => [seen.ann.length, seen.bob.length]).toEqual([6, 3])

  await millrace('tokens', 'revoke', provider.account('ann'))
  const reason = { code: 'UNAUTHENTICATED', message: expect.stringContaining('revoked') }
  expect(await ends).toMatchObject(calls.map(() => ({ status: 'rejected', reason })))
  await expectStatus(user('ann'), 401)
  for (const name of TOPICS) await appendOne(cluster, name, 'after')
  await expect.poll(() => seen.bob.filter(value => value === 'after')).toHaveLength(3)
})

test('a node that was away learns from a snapshot who was revoked and readmitted', async () => {
  const earlier = user('ann')
  const third = cluster.nodes[2]!
  await third.stop()
  await millrace('tokens', 'revoke', provider.account('eve'))
  await millrace('tokens', 'readmit', provider.account('ann'))
  // Only the catalogue gets entries, until the others have trimmed those that node 3 lacks.
  const revokeAgain = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ name: provider.account('eve') }),
  }
  for (let i = 0; i < 50; i++)
    expect((await cluster.fetch('/millrace.v1alpha1.AccessService/RevokeIdentity', revokeAgain)).status).toBe(200)
  await third.start()
  await third.ready()
  await expectStatus(user('eve'), 401)
  await expectStatus(earlier, 200)
  const metrics = async (): Promise<string> => (await cluster.fetch(`${third.layout.adminUrl}/metrics`)).text()
  await expect.poll(metrics).toMatch(/^millrace_snapshots_installed_total\S* [1-9]/m)
})

test('an account stays revoked after a crash of all nodes, and in a cluster that is restored from a backup', async () => {
  const list = async (): Promise<unknown> => JSON.parse(await millrace('tokens', 'list', '--revoked', '--json'))
  const revoked = await list()
  expect(revoked).toMatchObject([{ name: provider.account('eve') }])
  await cluster.processes.crash()
  await cluster.processes.start()
  await expectStatus(user('ann'), 200)
  await expectStatus(user('eve'), 401)

  using folder = temporaryFolder('revoked-account')
  const backup = join(folder.path, 'backup')
  await millrace('backup', 'create', '--out', backup)
  await cluster.processes.crash()
  for (const { layout } of cluster.nodes) {
    rmSync(layout.dataDir, { recursive: true })
    await millrace('backup', 'restore', backup, '--config', layout.configFile, '--cluster-id', 'restored')
  }
  await cluster.certify('restored')
  await cluster.processes.start()
  await expectStatus(user('ann'), 200)
  await expectStatus(user('eve'), 401)
  expect(await list()).toEqual(revoked)
})
