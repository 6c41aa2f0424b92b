/** Nodes that die while somebody uses the console. */
import { type Client, text } from '@millrace/client'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startCluster, type TestCluster } from '../end-to-end/base/testkit.ts'
import { hasChromium, liveViewStarted, startBrowser, type Visit, visit } from './browser.ts'

const RECORDS = 300_000

describe.runIf(hasChromium)('a node dies (needs Chromium)', () => {
  let browser: Browser
  let cluster: TestCluster
  let client: Client
  let seen: Visit
  let page: Page

  beforeAll(async () => {
    browser = await startBrowser()
    cluster = await startCluster({ secure: false })
    client = cluster.connect()
    await client.topics.create('orders', { partitions: 6 })
    const orders = client.topic('orders', { value: text })
    const batch = Array.from({ length: 10_000 }, (_, i) => ({ key: `c-${i}`, value: `{"total":${i}}`.padEnd(100) }))
    for (let at = 0; at < RECORDS; at += batch.length) await orders.appendMany(batch)
    seen = await visit(browser, cluster)
    page = seen.page
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    await client?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  test('during a search: everything is looked at all the same', async () => {
    await cluster.spreadLeaders('orders')
    // The search gets one answer before the crash, so it cannot end first.
    const crashed = Promise.withResolvers<void>()
    let calls = 0
    await page.route('**/SearchRecords', async route => {
      if (++calls > 1) await crashed.promise
      await route.continue()
    })
    await seen.open('#/topics/orders?text=nobody has this')
    await page.getByText(/^in .* of 300,000 records/).waitFor()
    await cluster.nodes[2]!.crash()
    crashed.resolve()
    await page.getByText('of 300,000 records.').waitFor()
    await page.unrouteAll({ behavior: 'wait' })
    await cluster.nodes[2]!.restart()
  })

  test('during a live view: it goes on', async () => {
    const leaders = await cluster.leaders('orders')
    await seen.open('#/topics/orders?live=yes')
    await liveViewStarted(page)
    await cluster.nodes[1]!.crash()
    const partition = leaders.indexOf(2)
    await client.topic('orders', { value: text }).append({ partition, value: 'after the failure' })
    await page.getByText('after the failure').waitFor()
    await cluster.nodes[1]!.restart()
  })

  test('during a retry: no record stays parked, and none is lost', async () => {
    await client.topics.create('mails', { partitions: 6 })
    const mails = client.topic('mails', { value: text })
    await client.groups.ensure('mails', 'sending', { attemptsMax: 1 })
    await mails.appendMany(Array.from({ length: 2_000 }, (_, i) => ({ key: `k-${i}`, value: String(i) })))
    const parkedOf = async (): Promise<number> => {
      const { partitions } = await client.groups.describe('mails', 'sending')
      return partitions.reduce((sum, { parked }) => sum + parked, 0)
    }
    await using failing = mails.consume({ group: 'sending' }).run(() => Promise.reject(new Error('no route')))
    await expect.poll(parkedOf, { timeout: 30_000 }).toBe(2_000)
    await failing.stop()
    const leaders = await cluster.spreadLeaders('mails')
    expect(leaders).toContain(3)
    await seen.open('#/groups/mails/sending')
    await page.getByLabel('All with: no route').check()
    await page.getByRole('button', { name: 'Retry 2,000' }).click()
    await cluster.nodes[2]!.crash()
    await expect
      .poll(
        async () => {
          const parked = await parkedOf().catch(() => -1)
          // What a leader did not answer is still there, and somebody asks once more.
          const all = page.getByLabel('All with: no route')
          if (parked > 0 && (await all.count()) > 0) {
            // The list may vanish at any moment. The poll then has to go on, and not wait for the list.
            await all.check({ timeout: 2_000 })
            await page.getByRole('button', { name: /^Retry [\d,]+$/ }).click({ timeout: 2_000 })
          }
          return parked
        },
        { timeout: 60_000, interval: 1_000 },
      )
      .toBe(0)
    const done = new Set<string>()
    await using _sending = mails.consume({ group: 'sending' }).run(({ value }) => void done.add(value))
    await expect.poll(() => done.size, { timeout: 60_000 }).toBe(2_000)
    await cluster.nodes[2]!.restart()
  })

  test('the one that serves the page: it says so, and leads to the others', async () => {
    await seen.open('#/topics/orders')
    await page.locator('[data-row]').first().waitFor()
    await cluster.nodes[0]!.crash()
    await page.getByText('Node 1 does not answer.').waitFor()
    // What was there stays.
    expect(await page.locator('[data-row]').count()).toBeGreaterThan(0)
    await page.getByRole('link', { name: cluster.urls[1]! }).click()
    await page.getByRole('heading', { name: /^orders/ }).waitFor()
    expect(page.url()).toBe(`${cluster.urls[1]}/#/topics/orders`)
    expect(seen.complaints).toEqual([])
  })
})
