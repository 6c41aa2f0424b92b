/** Whatever goes wrong, the console tells the cause within a minute. Tried on running nodes. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Client, text } from '@millrace/client'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startCluster, type TestCluster, temporaryFolder } from '../end-to-end/base/testkit.ts'
import { hasChromium, startBrowser, type Visit, visit } from './browser.ts'

const MINUTE_MS = 60_000

describe.runIf(hasChromium)('the console tells the cause (needs Chromium)', () => {
  let browser: Browser
  let cluster: TestCluster
  let client: Client
  let seen: Visit
  let load: ReturnType<typeof setInterval>

  beforeAll(async () => {
    browser = await startBrowser()
    cluster = await startCluster({ secure: true, validDays: 10 })
    client = cluster.connect()
    await client.topics.create('orders', { partitions: 3 })
    const orders = client.topic('orders', { value: text })
    load = setInterval(() => void orders.append({ value: 'x' }).catch(() => undefined), 20)
    seen = await visit(browser, cluster)
  }, 120_000)
  afterAll(async () => {
    clearInterval(load)
    await browser?.close()
    await client?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  const shows = async (address: string, what: RegExp | string): Promise<void> => {
    await seen.open(address)
    await seen.page.getByText(what).first().waitFor({ timeout: MINUTE_MS })
  }
  const work = (group: string, handle: () => Promise<void>) =>
    client.topic('orders', { value: text }).consume({ group }).run(handle, { concurrency: 1 })

  test('an expiring certificate', () => shows('', /^node 1: .*certificate.* ends/))

  test('parked records', async () => {
    await client.groups.ensure('orders', 'failing', { attemptsMax: 1 })
    await using _worker = work('failing', () => Promise.reject(new Error('no such address')))
    await shows('', /parked/)
    await shows('#/groups/orders/failing', 'no such address')
  })

  test('a growing backlog', async () => {
    await using _worker = work('slow', () => new Promise(resolve => setTimeout(resolve, 200)))
    await shows('#/groups/orders/slow', 'Falling behind:')
  })

  test('a stuck worker', async () => {
    const end = Promise.withResolvers<void>()
    const worker = work('stuck', () => end.promise)
    await shows('#/groups/orders/stuck', 'A worker may be stuck:')
    await shows('', /stuck/)
    end.resolve()
    await worker.stop()
  })

  test('a full disk', async () => {
    const node = cluster.nodes[1]!
    const { configFile } = node.layout
    const config = JSON.parse(readFileSync(configFile, 'utf8')) as object
    // Everything on this disk is in reserve.
    writeFileSync(configFile, JSON.stringify({ ...config, storage: { diskReserveBytes: '100TiB' } }))
    await node.stop()
    await node.restart()
    await shows('', 'node 2: its disk is full')
  })

  test('a wrong clock', async () => {
    using folder = temporaryFolder('clock')
    const file = join(folder.path, 'late.mjs')
    writeFileSync(file, 'const now = Date.now; Date.now = () => now() - 3_600_000\n')
    const node = cluster.nodes[2]!
    await node.stop()
    const { NODE_OPTIONS = '' } = process.env
    process.env.NODE_OPTIONS = `${NODE_OPTIONS} --import=${file}`
    try {
      await node.restart()
    } finally {
      process.env.NODE_OPTIONS = NODE_OPTIONS
    }
    await shows('', /^node 3: the clock of this node/)
  })

  test('a dead node', async () => {
    await cluster.nodes[2]!.crash()
    await shows('', /^node 3 does not answer/)
    await shows('#/topics/orders/partitions', 'no answer from node 3')
  })

  test('lost partitions, by name', async () => {
    await cluster.nodes[1]!.crash()
    await shows('', 'no leader for partitions 0, 1, 2, so nobody can append there. No answer from nodes 2, 3.')
    await seen.page.locator('li a[href="#/topics/orders/partitions"]').waitFor()
    expect(seen.complaints).toEqual([])
  })
})
