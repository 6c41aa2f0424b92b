/** A large cluster: 1,000 topics and groups, 10,000 records a second while somebody watches, and values of 1 MiB. */
import { type Client, text } from '@millrace/client'
import type { Browser, CDPSession, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startCluster, type TestCluster } from '../end-to-end/base/testkit.ts'
import { hasChromium, startBrowser, type Visit, visit } from './browser.ts'

const TOPICS = 1_000
const LIVE_MS = Number(process.env.LIVE_SECONDS ?? 15) * 1_000
const MIB = 2 ** 20

describe.runIf(hasChromium)('a large cluster (needs Chromium)', () => {
  let browser: Browser
  let cluster: TestCluster
  let client: Client
  let seen: Visit
  let page: Page
  let devtools: CDPSession

  beforeAll(async () => {
    browser = await startBrowser()
    cluster = await startCluster({ secure: false })
    client = cluster.connect()
    for (let at = 0; at < TOPICS; at += 50) {
      const names = Array.from({ length: 50 }, (_, i) => `topic-${String(at + i).padStart(4, '0')}`)
      // Unlike `create`, `ensure` is repeated if a busy machine answers late.
      await Promise.all(names.map(name => client.topics.ensure(name, { partitions: 1 })))
      await Promise.all(names.map(name => client.groups.ensure(name, 'billing')))
    }
    seen = await visit(browser, cluster)
    page = seen.page
    devtools = await seen.context.newCDPSession(page)
  }, 300_000)
  afterAll(async () => {
    await browser?.close()
    await client?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  /** Returns the page's heap use after a garbage collection. */
  const usedBytes = async (): Promise<number> => {
    await devtools.send('HeapProfiler.collectGarbage')
    const { usedSize } = await devtools.send('Runtime.getHeapUsage')
    return usedSize
  }

  test.each([
    ['topics', 'topic-0777'],
    ['groups', 'topic-0777 → billing'],
  ])('%s: a part at a time, and the filter finds the others', async (name, wanted) => {
    await seen.open(`#/${name}`)
    await page.getByText(/1,000/).first().waitFor()
    expect(await page.locator('[data-row]').count()).toBe(100)
    await page.getByRole('main').getByRole('searchbox').fill('0777')
    await page.getByText(wanted).waitFor()
    await expect.poll(() => page.locator('[data-row]').count()).toBe(1)
  })

  test('10,000 records a second: the page shows some, counts the others, and stays small', async () => {
    const topic = client.topic('topic-0000', { value: text })
    const batch = Array.from({ length: 100 }, (_, i) => ({ key: `c-${i}`, value: `{"total":${i}}`.padEnd(100) }))
    await seen.open('#/topics/topic-0000?live=yes')
    await page.getByText('came since you look').waitFor()
    const load = setInterval(() => void topic.appendMany(batch).catch(() => undefined), 10)
    await page.getByText('not shown: add a filter').waitFor()
    await page.waitForTimeout(LIVE_MS)
    // It still does what somebody asks for.
    await page.locator('[data-row]').first().click()
    await page.getByText('What became of it').waitFor()
    await page.getByRole('button', { name: /^Show [\d,]+ new records$/ }).waitFor()
    clearInterval(load)
    expect(await usedBytes()).toBeLessThan(200 * MIB)
  })

  test('values of 1 MiB: lists show their beginnings', async () => {
    const topic = client.topic('topic-0001', { value: text })
    const value = `{"item":"lamp","notes":"${'x'.repeat(MIB - 2_000)}","end":"here"}`
    for (let i = 0; i < 100; i++) await topic.append({ key: `c-${i}`, value })
    await seen.open('#/topics/topic-0001?text=here')
    await page.getByText('100 found').waitFor()
    expect(await page.locator('mark').count()).toBe(100)
    expect(await usedBytes()).toBeLessThan(50 * MIB)
    expect(seen.complaints).toEqual([])
  })
})
