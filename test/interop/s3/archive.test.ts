/** A deleted topic comes back from an archive in SeaweedFS, with real processes under a load of jobs and flows. */
import { randomBytes, randomUUID } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, text } from '@millrace/client'
import { expect, onTestFinished, test } from 'vitest'
import { runMillrace, startCluster, startMillrace, temporaryFolder } from '../../end-to-end/base/testkit.ts'
import { startSeaweed } from './seaweed.ts'

const FLOW_JOBS = 20

/** Appends one flow of jobs after the other. Each job has one result. */
function startLoad(client: Client) {
  const [orders, paid, reports] = ['orders', 'paid', 'reports'].map(name => client.topic(name, { value: text }))
  orders!.consume({ group: 'pay' }).run(({ value }, delivery) => delivery.ack({ append: [paid!.record({ value })] }), {
    concurrency: 8,
    logFailures: false,
  })
  const acknowledged: { values: readonly string[]; flow: string; atMs: number }[] = []
  let isOver = false
  const running = (async () => {
    for (; !isOver; await sleep(100)) {
      const partOf = { topic: 'reports', id: randomUUID() }
      const values = Array.from({ length: FLOW_JOBS }, (_, i) => `${partOf.id}/${i}`)
      await orders!.appendMany(values.map(value => ({ id: value, value, partOf })))
      await reports!.schedule({ id: partOf.id, value: partOf.id, after: { group: 'pay', jobs: FLOW_JOBS } })
      acknowledged.push({ values, flow: partOf.id, atMs: Date.now() })
    }
  })()
  const stop = (): Promise<void> => {
    isOver = true
    return running
  }
  return { acknowledged, stop }
}

async function valuesOf(client: Client, topic: string): Promise<string[]> {
  const batches = await Array.fromAsync(client.topic(topic, { value: text }).read({ from: 'earliest' }))
  return batches.flatMap(({ records }) => records.map(({ value }) => value)).sort()
}

test.for([false, true])('the moment before a deletion is restored; with kills: %s', async (hasKills, { skip }) => {
  const store = await startSeaweed()
  if ('notRun' in store) return skip(`not run: ${store.notRun}`)
  onTestFinished(() => store.dispose())
  using folder = temporaryFolder('archive')
  await using cluster = await startCluster({ secure: false })
  const options = { cwd: folder.path, env: { ...cluster.env, ...store.env } }
  const millrace = async (...args: readonly string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await runMillrace(args, options)
    expect(exitCode, stderr).toBe(0)
    return stdout
  }
  writeFileSync(join(folder.path, 'key'), randomBytes(32).toString('base64'))
  const address = `${store.address}/prod`
  const follow = () => {
    const started = startMillrace(['backup', 'follow', address, '--every', '2s', '--key-file', 'key'], options)
    onTestFinished(() => started[Symbol.asyncDispose]())
    return started
  }
  /** @param change is needed without the load, since an unchanged cluster gets a cut only every five minutes */
  const nextCut = async (change?: () => Promise<unknown>): Promise<void> => {
    const since = new Date().toISOString()
    await change?.()
    const check = async (): Promise<void> => {
      const listed = await millrace('backup', 'list', address, '--json')
      const hasCut = JSON.parse(listed).series.some(({ to = '' }) => to > since)
      expect(hasCut, `no cut after ${since} in ${listed}${archiver.stderr}`).toBe(true)
    }
    await expect.poll(check).toBeUndefined()
  }

  const before = cluster.connect({ appendTimeoutMs: 120_000 })
  for (const name of ['orders', 'paid', 'reports']) await before.topics.create(name, { partitions: 3 })
  const load = startLoad(before)
  let archiver = follow()
  await nextCut()
  if (hasKills) {
    await archiver[Symbol.asyncDispose]()
    archiver = follow()
    await nextCut()
    await store.kill()
    await expect.poll(() => archiver.stderr).toContain('trying again')
    await store.start()
    const [leader] = await cluster.leaders('orders')
    await cluster.nodes[leader! - 1]!.crash()
    await nextCut()
    await cluster.nodes[leader! - 1]!.restart()
  }
  await nextCut()
  const at = new Date(Date.now() - 1).toISOString()
  await sleep(1_000)
  await load.stop()
  await before.close()
  await millrace('topics', 'delete', 'orders')
  await nextCut(() => millrace('topics', 'create', 'later'))
  archiver.process.kill('SIGTERM')
  expect(await archiver.ended).toMatchObject({
    exitCode: 0,
    stderr: expect.not.stringContaining(store.env.AWS_SECRET_ACCESS_KEY!),
  })

  expect(await millrace('backup', 'verify', address, '--key-file', 'key')).not.toContain('orders/')
  const { cutAt } = JSON.parse(
    await millrace('backup', 'fetch', address, '--at', at, '--key-file', 'key', '--out', 'cut', '--json'),
  )
  await cluster.processes.crash()
  for (const { layout } of cluster.nodes) {
    rmSync(layout.dataDir, { recursive: true })
    await millrace('backup', 'restore', 'cut', '--config', layout.configFile, '--cluster-id', 'restored')
  }
  await cluster.processes.start()
  await using after = cluster.connect()
  const expected = load.acknowledged.filter(({ atMs }) => atMs < Date.parse(cutAt))
  const orders = await valuesOf(after, 'orders')
  expect(expected.length).toBeGreaterThan(0)
  expect(new Set(expected.flatMap(({ values }) => values)).difference(new Set(orders))).toEqual(new Set())
  await startLoad(after).stop()
  const all = await valuesOf(after, 'orders')
  await expect.poll(() => valuesOf(after, 'paid')).toEqual(all)
  await expect.poll(() => valuesOf(after, 'reports')).toEqual(expect.arrayContaining(expected.map(({ flow }) => flow)))
  const reports = await valuesOf(after, 'reports')
  expect(new Set(reports).size).toBe(reports.length)
})
