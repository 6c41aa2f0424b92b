/**
 * Every page in both colour schemes and on a telephone: axe-core finds nothing, nothing scrolls sideways, and texts that are
 * meant to break a page stay texts.
 */
import { BUILD_NAME } from '@millrace/broker/version'
import type { Client } from '@millrace/client'
import { text } from '@millrace/client'
import { sampleVariants } from '@millrace/log-store/testing'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startCluster, type TestCluster } from '../end-to-end/base/testkit.ts'
import { hasChromium, startBrowser, type Visit, visit } from './browser.ts'
import { look, VIEWS } from './look.ts'
import { appendOrders, HOSTILE, packOrders } from './sample-data.ts'

/** Each with a text that says that it is there. `open`: the button of a dialog. */
const PAGES: Readonly<Record<string, { address: string; shows: string; open?: string }>> = {
  overview: { address: '#/', shows: 'search-index' },
  topics: { address: '#/topics', shows: 'mails' },
  'topic-new': { address: '#/topics', shows: 'Keep records', open: 'Create a topic…' },
  records: { address: '#/topics/orders?text=express&record=0:0', shows: 'What became of it' },
  append: { address: '#/topics/orders', shows: 'Append to orders', open: 'Append…' },
  partitions: { address: '#/topics/orders/partitions', shows: 'Replicas' },
  'topic-groups': { address: '#/topics/orders/groups', shows: 'packing' },
  scheduled: { address: '#/topics/mails/scheduled', shows: 'report' },
  groups: { address: '#/groups', shows: 'search-index' },
  group: { address: '#/groups/orders/packing', shows: 'no such address: #' },
  'group-busy': { address: '#/groups/orders/search-index', shows: 'idx-1' },
  'group-settings': { address: '#/groups/orders/packing', shows: 'Lost workers', open: 'Settings' },
  'group-move': { address: '#/groups/orders/packing', shows: 'handled again', open: 'Move…' },
  nodes: { address: '#/nodes', shows: 'of 4' },
  activity: { address: '#/activity', shows: 'serves' },
  access: { address: '#/access', shows: 'administer' },
  find: { address: '#/find?filter=or', shows: 'packing' },
}

/** Each view takes half a minute. */
const CHECKED_VIEWS = sampleVariants(Object.entries(VIEWS))

describe.runIf(hasChromium)('the pages of the console (needs Chromium)', () => {
  let browser: Browser
  let cluster: TestCluster
  let client: Client
  let load: ReturnType<typeof setInterval>

  beforeAll(async () => {
    browser = await startBrowser()
    cluster = await startCluster({ secure: true, settings: { 'console.label': 'production' } })
    client = cluster.connect()
    await using empty = await visit(browser, cluster, VIEWS.light)
    for (const [name, shows] of [
      ['', 'First steps'],
      ['topics', 'No topics yet'],
      ['groups', 'No consumer groups yet'],
    ]) {
      await empty.open(`#/${name}`)
      await empty.page.getByText(shows!).first().waitFor()
      await look(empty.page, `empty-${name || 'overview'}-light`)
    }
    await client.topics.create('orders', { partitions: 3 })
    await client.topics.create('mails', { partitions: 1 })
    await appendOrders(client, 1_000)
    await packOrders(client)
    const orders = client.topic('orders', { value: text })
    orders.consume({ group: 'search-index', name: 'idx-1' }).run(() => new Promise(resolve => setTimeout(resolve, 50)))
    await client.topic('mails', { value: text }).schedule({ id: 'report', value: '', cron: '0 3 * * *' })
    const value = '{"item":"lamp","ship":"express","total":12345678901234567890}'
    load = setInterval(() => void orders.append({ key: 'c-1', value }).catch(() => undefined), 50)
  }, 120_000)
  afterAll(async () => {
    clearInterval(load)
    await browser?.close()
    await client?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  describe.for(CHECKED_VIEWS)('%s', ([view, options]) => {
    let seen: Visit
    beforeAll(async () => {
      seen = await visit(browser, cluster, options)
    })
    afterAll(() => seen?.[Symbol.asyncDispose]())

    test.for(Object.entries(PAGES))('%s', async ([name, { address, shows, open }]) => {
      const { page } = seen
      await seen.open(address)
      if (open !== undefined) await page.getByRole('button', { name: open, exact: true }).click()
      await page.getByText(shows).locator('visible=true').first().waitFor()
      await page.waitForTimeout(300)
      await look(page, `${name}-${view}`)
      expect(seen.complaints).toEqual([])
    })
  })

  test('the overview lists exactly the groups that it paints red', async () => {
    await client.groups.ensure('orders', 'unattended')
    await using seen = await visit(browser, cluster)
    await seen.open('#/')
    const names = async (selector: string) => (await seen.page.locator(selector).allTextContents()).sort()
    const troubled = ['orders → packing', 'orders → unattended']
    await expect.poll(() => names('.troubles li:has(.b) a')).toEqual(troubled)
    await expect.poll(() => names('tr:has(td.bad) a')).toEqual(troubled)
  })

  test('a chart has one axis, and covers the time that is selected', async () => {
    await using seen = await visit(browser, cluster, { timezoneId: 'UTC' })
    await seen.open('#/groups/orders/packing')
    await seen.page.getByLabel('Time shown').selectOption('3 hours')
    const labels = () => seen.page.locator('.chart > text').allTextContents()
    await expect.poll(labels).toEqual(Array(3).fill(expect.stringMatching(/^\d\d:00$/)))
  })

  test('records are not called found without a search, and earlier links lead to scheduled ones', async () => {
    await using seen = await visit(browser, cluster)
    await seen.open('#/topics/orders')
    await seen.page.getByText('records shown, newest first').waitFor()
    await seen.open('#/topics/mails/later')
    await seen.page.getByRole('region', { name: 'Scheduled records' }).waitFor()
  })

  test('nodes show their commit, and a level that a node holds can be raised', async () => {
    await using seen = await visit(browser, cluster)
    const { page } = seen
    const json = { featureLevel: 20, target: 21, nodes: [{ node: 1, known: 21, holds: true }] }
    await page.route('**/UpgradeCluster', route => route.fulfill({ json }))
    await seen.open('#/nodes')
    await expect.poll(() => page.getByText(BUILD_NAME).count()).toBe(3)
    await page.getByRole('button', { name: 'Upgrade…' }).click()
    await page.getByText('From feature level 20 to 21').waitFor()
    expect(await page.getByRole('button', { name: 'Upgrade', exact: true }).isEnabled()).toBe(true)
  })

  test('signing in', async () => {
    await using stranger = await visit(browser, cluster, { ...VIEWS.light, token: '' })
    await stranger.page.goto(cluster.urls[0]!)
    await stranger.page.getByLabel('Token').waitFor()
    await look(stranger.page, 'sign-in-light')
  })

  test('users’ text stays text, also with a million characters', async () => {
    await using seen = await visit(browser, cluster)
    const { page } = seen
    for (const value of HOSTILE) await client.topic('mails', { value: text }).append({ key: value, value })
    await seen.open('#/topics/mails')
    await page.getByText('<script>alert(1)</script>').first().waitFor()
    await page.getByText('turned [U+202E]txt.exe').first().waitFor()
    await page.getByText('zero \u2400 byte').first().waitFor()
    expect(await page.locator('main img, main script').count()).toBe(0)
    await seen.open('#/topics/orders?key=big')
    await page.locator('[data-row]').first().click()
    await page.getByText('The first 64 KiB of 879 KiB').waitFor()
    await page.getByRole('button', { name: 'Show all' }).click()
    await page.getByText('The first').waitFor({ state: 'detached' })
    expect(seen.complaints).toEqual([])
  })
})
