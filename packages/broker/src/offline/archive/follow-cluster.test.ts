// @module-tag slow
/** An archive of a running node, in a store with faults. */
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { durableCluster } from '../../testing/durable-cluster.ts'
import { JobNode } from '../../testing/job-node.ts'
import { MemoryStore } from '../../testing/memory-store.ts'
import { purgeKey } from '../../testing/purge-key.ts'
import { freshFolders, startAll } from '../../testing/restored-cluster.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { Cutter } from '../backup/create/cutter.ts'
import type { BackupManifest } from '../backup/manifest.ts'
import { restoreBackup } from '../backup/restore-backup.ts'
import { verifyBackup } from '../backup/verify-backup.ts'
import type { CutChoice } from './choose-cut.ts'
import { fetchBackup } from './fetch-backup.ts'
import { type FollowOptions, followCluster } from './follow-cluster.ts'
import { listSeries, restorableCuts } from './series-list.ts'

const signal = new AbortController().signal
const WAIT = { timeout: 45_000, interval: 50 }
const LONG = { timeout: 120_000 }
const DAY_MS = 86_400_000

async function original(key?: string) {
  const cluster = await durableCluster(1)
  onTestFinished(() => cluster.close())
  const running = await cluster.start(1)
  const node = new JobNode(running)
  await node.createTopics('orders', 'paid')
  const store = new MemoryStore()
  const archive = { store, key }
  const lines: string[] = []
  const follow = (options: Partial<FollowOptions> = {}) => {
    const stop = new AbortController()
    const log = (_: string, line: string) => void lines.push(line)
    const times = { everyMs: 1_100, fullEveryMs: DAY_MS, keepMs: DAY_MS }
    const ended = followCluster({ urls: [running.url], archive, ...times, log, signal: stop.signal, ...options })
    onTestFinished(() => stop.abort())
    return {
      ended,
      stop() {
        stop.abort()
        return ended
      },
    }
  }
  const cuts = async () => (await listSeries(store, undefined, signal)).series.flatMap(restorableCuts)
  /** Resolves with the time of a stored cut that has all that was acknowledged. Something must have changed. */
  const nextCut = async (): Promise<number> => {
    const sinceMs = Date.now()
    await node.call('POST', '/paid/records', 'a change')
    const find = async () => (await cuts()).find(({ cutMs }) => cutMs > sinceMs)?.cutMs
    await expect.poll(find, WAIT).toBeDefined()
    return (await find())!
  }
  const fetch = async (choice: CutChoice = {}, out = join(temporaryFolder(), 'backup')) => ({
    out,
    manifest: await fetchBackup(archive, { ...choice, out, signal }),
  })
  const restore = async (choice?: CutChoice) => {
    const { out, manifest } = await fetch(choice)
    await cluster.close()
    const [config] = freshFolders(cluster.configs)
    expect(await restoreBackup(out, config!, { clusterId: 'restored' })).toMatchObject({ mismatches: [] })
    const [restored] = await startAll([config!])
    onTestFinished(() => restored!.close())
    await expect.poll(() => restored!.context.topics.replicas().length, WAIT).toBe(manifest.groups.length)
    return { restored: restored!, manifest }
  }
  return { cluster, running, node, store, lines, follow, cuts, nextCut, fetch, restore }
}

const recordsOf = ({ groups }: BackupManifest, topic: string): number[] =>
  groups.filter(group => group.topic === topic).map(({ point }) => point.nextOffset)

test('the moment before a topic was deleted is restored, with its jobs and results', LONG, async () => {
  const { node, running, store, follow, nextCut, fetch, restore } = await original('k'.repeat(32))
  await node.newResult('orders', 'paid')
  const archiver = follow()
  const first = await nextCut()
  await node.newResult('orders', 'paid')
  await node.delivered()
  await node.call('PATCH', '/orders', { partitions: 2 })
  await node.call('POST', '/orders/records?partition=1', 'in a new partition')
  const before = await nextCut()
  await node.call('DELETE', '/orders')
  await node.createTopics('orders')
  await nextCut()
  await archiver.stop()
  expect(running.context.topics.backupMs).toBeGreaterThan(0)
  expect([...store.objects.values()].some(({ body }) => Buffer.from(body).includes('a new partition'))).toBe(false)
  const at = async (atMs?: number) => recordsOf((await fetch({ atMs })).manifest, 'orders')
  expect([await at(first), await at(before), await at()]).toEqual([[1], [2, 1], [0]])
  const [one, other] = [await fetch({ atMs: before }), await fetch({ atMs: before })]
  expect(readFileSync(join(one.out, 'SHA256SUMS'))).toEqual(readFileSync(join(other.out, 'SHA256SUMS')))
  const after = new JobNode((await restore({ atMs: before })).restored)
  await after.delivered()
  expect([after.records('orders'), after.records('paid')]).toEqual([2, 4])
  const { records } = await after.call<{ records: unknown[] }>('POST', '/orders/groups/work/take?waitMs=10000')
  expect(records).toMatchObject([{ partition: 1, offset: 0 }])
})

test('every listed cut is whole, although answers are lost and the node restarts', LONG, async () => {
  const { cluster, node, store, follow, cuts, nextCut, fetch } = await original()
  for (let i = 0; i < 40; i++) await node.call('POST', '/orders/records', randomBytes(400_000).toString('base64'))
  const lost = new Set<string>()
  store.losesAnswer = name => lost.size < 2 && lost.size < lost.add(name).size
  const archiver = follow()
  await nextCut()
  await cluster.stop(1)
  await cluster.start(1)
  await nextCut()
  await archiver.stop()
  expect([store.overwritten, (await listSeries(store, undefined, signal)).series.length]).toEqual([[], 1])
  for (const { cutMs } of await cuts()) {
    const { out, manifest } = await fetch({ atMs: cutMs })
    expect([(await verifyBackup(out)).damage, recordsOf(manifest, 'orders')]).toEqual([[], [40]])
  }
})

test('a damaged, cut-off or misplaced object is named, and leaves no folder', LONG, async () => {
  const { store, follow, cuts, nextCut, fetch } = await original()
  const archiver = follow()
  for (let i = 0; i < 3; i++) await nextCut()
  await archiver.stop()
  const [first, second] = await cuts()
  const object = store.objects.get(second!.name)!
  const { body } = object
  const out = join(temporaryFolder(), 'backup')
  for (object.body of [body.with(20, body[20]! ^ 1), body.subarray(0, -1), store.objects.get(first!.name)!.body]) {
    const message = `${second!.name} is damaged, cut off, or was stored under another name; the newest cut before it is --at`
    await expect(fetch({}, out)).rejects.toThrow(message)
    expect(readdirSync(dirname(out))).toEqual([])
  }
  await fetch({ atMs: first!.cutMs }, out)
  expect(existsSync(out)).toBe(true)
})

test('an erased value leaves the archive with the last series that has it', LONG, async () => {
  const { node, running, store, follow, restore } = await original()
  const value = randomBytes(10_000).toString('hex')
  await node.call('POST', '', { name: 'people', partitions: 1, keys: true })
  for (const key of ['ann', 'bob']) await node.call('POST', `/people/records?key=${key}`, key === 'ann' ? value : key)
  const hasValue = () =>
    [...store.objects.values()].some(({ body }) => Buffer.from(body).includes(value.slice(100, 140)))
  await follow({ once: true }).ended
  await purgeKey(running.url, 'people', 'ann')
  await follow({ once: true }).ended
  expect(hasValue()).toBe(true)
  store.nowMs = () => Date.now() + 2 * DAY_MS
  await follow({ once: true }).ended
  expect([hasValue(), store.objects.size]).toEqual([false, 1])
  const { restored } = await restore()
  expect(await (await fetch(`${restored.url}/v1/topics/people/records?from=earliest`)).text()).toContain('bob')
})

test('a series of selected topics follows them by name, and records no backup', LONG, async () => {
  const { node, running, follow, nextCut, fetch } = await original()
  await expect(follow({ topics: ['typo'] }).ended).rejects.toThrow('there is no topic typo')
  const topics = ['orders', 'paid']
  const archiver = follow({ topics })
  await nextCut()
  await node.call('DELETE', '/orders')
  await node.createTopics('orders', 'other')
  await node.call('POST', '/orders/records', 'again')
  await nextCut()
  await nextCut()
  await archiver.stop()
  const { manifest } = await fetch({ topics })
  expect([recordsOf(manifest, 'orders'), manifest.leftOut]).toEqual([[1], ['other']])
  expect(running.context.topics.backupMs).toBeUndefined()
})

test('an archiver warns if the last cut has another key', LONG, async () => {
  const { store, lines, follow } = await original('k'.repeat(32))
  await follow({ once: true }).ended
  await follow({ once: true, archive: { store, key: 'x'.repeat(32) } }).ended
  expect(lines.filter(line => line.includes('was encrypted with another key'))).toHaveLength(1)
})

test('a series that loses its first object is replaced', LONG, async () => {
  const { store, lines, follow, nextCut, fetch } = await original()
  store.losesAnswer = name => {
    store.objects.delete(name)
    store.losesAnswer = () => false
    return false
  }
  const archiver = follow()
  await nextCut()
  await archiver.stop()
  expect(lines).toContainEqual(expect.stringMatching(/^the archive has a gap at .*\/00000000; beginning a new series$/))
  expect(recordsOf((await fetch()).manifest, 'paid')).toEqual([1])
})

test('only a busy partition is followed closely between cuts, and a later cut has its records', LONG, async () => {
  const { node, follow, nextCut, fetch } = await original()
  const followed = vi.spyOn(Cutter.prototype, 'follow')
  onTestFinished(() => followed.mockRestore())
  for (let i = 0; i < 3; i++) await node.call('POST', '/orders/records', 'x'.repeat(500_000))
  const archiver = follow({ everyMs: 5_000 })
  await expect.poll(() => followed.mock.calls.find(([only]) => only)?.[0]?.size, WAIT).toBe(1)
  await node.call('POST', '/orders/records', 'later')
  await nextCut()
  await archiver.stop()
  expect(recordsOf((await fetch()).manifest, 'orders')).toEqual([4])
})
