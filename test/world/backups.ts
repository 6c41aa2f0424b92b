/** Schedules in which a backup is made beside a node or a partition that is in trouble. */
import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { temporaryFolder } from '../end-to-end/testkit.ts'
import { until } from '../meetings/base/stage.ts'
import { Shop, WAIT_MS } from './shop.ts'

/** One wait for a silent node takes 30 s. */
const ONE_SILENCE_MS = 45_000

async function backUp(shop: Shop, ...flags: readonly string[]): Promise<{ cutAt: string; groups: readonly unknown[] }> {
  using folder = temporaryFolder('backup')
  return JSON.parse(await shop.millrace('backup', 'create', '--out', join(folder.path, 'backup'), '--json', ...flags))
}

/** Each fails by throwing. */
export const BACKUPS: Readonly<Record<string, () => Promise<void>>> = {
  async 'a backup waits once at most for a silent node'() {
    const [shop, a] = await Shop.open()
    await shop.client.topics.create('wide', { partitions: 12 })
    a.kill('SIGSTOP')
    await sleep(WAIT_MS)
    const startedMs = Date.now()
    const { groups, cutAt } = await backUp(shop)
    assert.equal(groups.length, 14)
    assert.ok(Date.parse(cutAt) - startedMs < ONE_SILENCE_MS, `the cut came at ${cutAt}`)
  },

  async 'status and metrics show the last whole backup, also after a restart'() {
    const [shop, a] = await Shop.open()
    await shop.client.topics.create('other', { partitions: 1 })
    await backUp(shop, '--topic', 'other')
    assert.doesNotMatch(await shop.status(), /backup/)
    const { cutAt } = await backUp(shop)
    await shop.cluster.processes.stop()
    await sleep(120_000)
    await shop.heal()
    assert.match(await shop.status(), /^last whole backup: 2 min ago$/m)
    const metrics = await (await shop.cluster.fetch(`${a.layout.adminUrl}/metrics`)).text()
    assert.equal(
      Number(/^millrace_backup_last_timestamp_seconds\S* (.+)$/m.exec(metrics)?.[1]),
      Date.parse(cutAt) / 1_000,
    )
  },

  async 'a backup waits for the leader of a partition, and follows the others meanwhile'() {
    const [shop, ...nodes] = await Shop.open()
    await shop.client.topics.create('single', { partitions: 1, replication: 1 })
    const [leader] = await shop.cluster.leaders('single')
    using folder = temporaryFolder('backup')
    const out = join(folder.path, 'backup')
    const created = shop.millrace('backup', 'create', '--out', out, '--json')
    await until('the copies', () => statSync(`${out}.partial/groups/2.frames`, { throwIfNoEntry: false })?.size, 1)
    await nodes[leader! - 1]!.crash()
    await sleep(2 * WAIT_MS)
    await shop.append('during the wait')
    await nodes[leader! - 1]!.restart()
    assert.equal(JSON.parse(await created).groups[1].frames.records, 2)
  },
}
