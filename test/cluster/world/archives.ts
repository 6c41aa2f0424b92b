/** Schedules in which an archiver runs for many minutes, beside nodes or a store that are in trouble. */
import assert from 'node:assert/strict'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { text } from '@millrace/client'
import type { ArchiveReport } from '../../../packages/broker/src/offline/archive/list-archive.ts'
import type { BackupManifest } from '../../../packages/broker/src/offline/backup/manifest.ts'
import { startMillrace, temporaryFolder } from '../../end-to-end/base/testkit.ts'
import { until } from '../table/base/stage.ts'
import { Shop, WAIT_MS } from './shop.ts'

const MINUTE_MS = 60_000
/** Two cuts. */
const CUT_MS = 20_000

class Archive implements Disposable {
  readonly #temporary = temporaryFolder('archive')
  readonly folder = join(this.#temporary.path, 'store')
  readonly #address = pathToFileURL(this.folder).href
  readonly #shop: Shop
  #fetches = 0

  constructor(shop: Shop) {
    this.#shop = shop
  }

  async follow(...flags: readonly string[]) {
    const archiver = startMillrace(['backup', 'follow', this.#address, ...flags], { env: this.#shop.cluster.env })
    await until('the first cut', () => archiver.stderr.includes('can be restored'), 500)
    return archiver
  }

  async list(): Promise<ArchiveReport> {
    return JSON.parse(await this.#shop.millrace('backup', 'list', this.#address, '--json'))
  }

  /** The end of `orders` in the newest cut. */
  async orders(): Promise<number> {
    const out = join(this.#temporary.path, `${this.#fetches++}`)
    const output = await this.#shop.millrace('backup', 'fetch', this.#address, '--out', out, '--json')
    return (JSON.parse(output) as BackupManifest).groups.find(({ topic }) => topic === 'orders')!.point.nextOffset
  }

  [Symbol.dispose](): void {
    this.#temporary[Symbol.dispose]()
  }
}

/** Each fails by throwing. */
export const ARCHIVES: Readonly<Record<string, () => Promise<void>>> = {
  async 'an idle archive gets a cut every five minutes, and the next series leaves no gap'() {
    const [shop] = await Shop.open(1)
    using archive = new Archive(shop)
    await using archiver = await archive.follow('--full-every', '10m')
    await sleep(9 * MINUTE_MS)
    assert.match(await shop.status(), /^last whole backup: [34] min ago$/m)
    await sleep(2 * MINUTE_MS)
    await shop.append('in the second series')
    await sleep(CUT_MS)
    assert.match(archiver.stderr, /a full copy is due/)
    const { series, gaps } = await archive.list()
    assert.deepEqual([series.length, gaps, await archive.orders()], [2, [], 2])
    // Recording a backup changes the catalogue, so a second cut follows each heartbeat.
    assert.ok(series[0]!.cuts <= 6, `${series[0]!.cuts} cuts`)
  },

  async 'two archivers and a backup share the cuts of one node'() {
    const [shop] = await Shop.open(1)
    using archive = new Archive(shop)
    await using first = await archive.follow('--every', '3s')
    await using second = await archive.follow('--every', '3s')
    await shop.millrace('backup', 'create', '--out', `${archive.folder}-backup`)
    await first[Symbol.asyncDispose]()
    await shop.append('after the kill')
    await sleep(CUT_MS)
    assert.equal(await archive.orders(), 2)
    assert.doesNotMatch(first.stderr + second.stderr, /trying again/)
  },

  async 'an archiver names a partition without a leader, and continues its series afterwards'() {
    const [shop, ...nodes] = await Shop.open()
    await shop.client.topics.create('single', { partitions: 1, replication: 1 })
    const [leader] = await shop.cluster.leaders('single')
    using archive = new Archive(shop)
    await using archiver = await archive.follow()
    await nodes[leader! - 1]!.crash()
    await sleep(CUT_MS)
    await shop.append('during the outage')
    await sleep(7 * MINUTE_MS)
    assert.match(archiver.stderr, /warn .*single\/0 has no leader/)
    await shop.heal()
    await sleep(MINUTE_MS)
    const { series, gaps } = await archive.list()
    assert.deepEqual([series.length, gaps.length, await archive.orders()], [1, 1, 2])
  },

  async 'neither a frozen node delays the cuts for long, nor the archiver a purge'() {
    const [shop, ...nodes] = await Shop.open()
    using archive = new Archive(shop)
    await using _archiver = await archive.follow('--every', '2s')
    for (const [at, node] of nodes.entries()) {
      node.kill('SIGSTOP')
      await sleep(WAIT_MS)
      await shop.append('beside a frozen node')
      await sleep(WAIT_MS)
      assert.equal(await archive.orders(), 2 + at)
      node.kill('SIGCONT')
      await sleep(MINUTE_MS)
    }
    const orders = shop.client.topic('orders', { value: text })
    await orders.erase('first', { now: true })
    await sleep(CUT_MS)
    assert.equal((await orders.erasure('first')).state, 'done')
  },

  async 'a purge ends while the store is down, and the archiver copies the partition again'() {
    const [shop] = await Shop.open(1)
    using archive = new Archive(shop)
    await using archiver = await archive.follow()
    renameSync(archive.folder, `${archive.folder}-aside`)
    writeFileSync(archive.folder, '')
    await shop.append('before the erasure')
    await sleep(CUT_MS)
    const orders = shop.client.topic('orders', { value: text })
    await shop.append('secret')
    await orders.erase('secret', { now: true })
    await sleep(90_000)
    assert.equal((await orders.erasure('secret')).state, 'done')
    rmSync(archive.folder)
    renameSync(`${archive.folder}-aside`, archive.folder)
    await sleep(CUT_MS)
    assert.match(archiver.stderr, /orders\/0 cannot be copied: .*trimmed/)
    assert.deepEqual([(await archive.list()).series.length, await archive.orders()], [1, 4])
  },
}
