/** Flows in the console, and what an operator sees of an outbox that is stuck. */
import { type Client, text } from '@millrace/client'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runMillrace, startCluster, type TestCluster } from '../end-to-end/base/testkit.ts'
import { hasChromium, startBrowser, visit } from './browser.ts'
import { look, VIEWS } from './look.ts'
import { HOSTILE } from './sample-data.ts'

describe.runIf(hasChromium)('flows in the console (needs Chromium)', () => {
  let browser: Browser
  let cluster: TestCluster
  let client: Client
  const topic = (name: string) => client.topic(name, { value: text })

  beforeAll(async () => {
    browser = await startBrowser()
    cluster = await startCluster({ secure: true })
    client = cluster.connect()
    for (const name of ['rows', 'reports']) await client.topics.create(name, { partitions: 2 })
    await client.groups.ensure('rows', 'import', { attemptsMax: 1 })
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    await client?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  async function appendJobs(id: string, values: readonly string[], partition = 0): Promise<void> {
    await topic('rows').appendMany(values.map(value => ({ value, partition, partOf: { topic: 'reports', id } })))
  }

  async function schedule(id: string, done: number): Promise<void> {
    await topic('reports').schedule({ id, value: 'report', after: { topic: 'rows', group: 'import', done } })
  }

  test('a flow shows what it lacks and where, leads to its parked jobs, and is finished by hand', async () => {
    await appendJobs('import-7', Array(1_204).fill('good'))
    await appendJobs('import-7', ['bad', 'bad', 'bad'], 1)
    await schedule('import-7', 1_500)
    await schedule('export-1', 5)
    await using _worker = topic('rows')
      .consume({ group: 'import' })
      .run(({ value }) => {
        if (value === 'bad') throw new Error('no such customer')
      })
    await using seen = await visit(browser, cluster, VIEWS.light)
    const { page } = seen
    const ids = () => page.locator('[data-row]').allTextContents()
    await seen.open('#/topics/reports')
    await page.getByRole('link', { name: 'Flows' }).click()
    await page.getByText('1,204 of 1,500, 3 parked').waitFor()
    expect(await ids()).toEqual(['export-1', 'import-7'])
    await look(page, 'flows-light')
    await page.getByLabel('Id begins with').fill('imp')
    await expect.poll(ids).toEqual(['import-7'])
    await page.getByRole('link', { name: 'import-7' }).click()
    await page.getByText('Not appended yet: 293 jobs').waitFor()
    expect(await page.locator('.condition td').allTextContents()).toEqual(['rows, partition 1', '0', '3 parked', '0'])
    await look(page, 'flow-light')
    await page.emulateMedia({ colorScheme: 'dark' })
    await page.setViewportSize(VIEWS.phone.viewport)
    await look(page, 'flow-phone')
    await page.setViewportSize(VIEWS.light.viewport)
    await page.getByRole('link', { name: '3 parked' }).click()
    await page.getByText('no such customer').first().waitFor()
    await page.goBack()
    const after = { topic: 'rows', group: 'import', jobs: 1_500 }
    await topic('reports').schedule({ id: 'import-7', value: 'report', after, onParked: 'count' })
    await page.getByText('1,207 of 1,500, 3 failed').waitFor()
    await page.getByText('Jobs that are added must end too. Parked jobs end as failed.').waitFor()
    await page.getByText(/waits for its caller to add 293 jobs.*inner flows.*Finish now/).waitFor()

    await page.getByRole('button', { name: 'Finish now…' }).click()
    await page.getByRole('button', { name: 'Append it now' }).click()
    await page.getByText('its last record was released to reports').waitFor()
    expect(await page.getByRole('button', { name: 'Cancel…' }).count()).toBe(0)
    await page.getByRole('link', { name: 'All flows' }).click()
    await page.getByLabel('State', { exact: true }).selectOption('Finished')
    await expect.poll(ids).toEqual(['import-7'])
    expect(seen.complaints).toEqual([])
  })

  test('a flow is cancelled with its jobs, and one that has ended meanwhile is not called cancelled', async () => {
    const id = `${HOSTILE[0]} ?#&%`
    await appendJobs(id, ['a', 'b'])
    await schedule(id, 2)
    await using seen = await visit(browser, cluster)
    const { page } = seen
    await seen.open(`#/topics/reports/flows?flow=${encodeURIComponent(id)}`)
    await page.getByRole('button', { name: 'Cancel…' }).click()
    await page.getByLabel('Also cancel the jobs').check()
    await page.getByRole('button', { name: 'Cancel the flow' }).click()
    await page.getByText('its last record never comes').waitFor()
    const unsettled = async () => (await client.groups.describe('rows', 'import')).partitions[0]!.unsettled
    await expect.poll(unsettled, { timeout: 20_000 }).toBe(0)

    await schedule('late', 1)
    await seen.open('#/topics/reports/flows?flow=late')
    await page.getByRole('button', { name: 'Cancel…' }).click()
    await client.flows.finish({ topic: 'reports', id: 'late' })
    await page.getByRole('button', { name: 'Cancel the flow' }).click()
    await page.getByText('Nothing was changed: the flow is finished.').waitFor()
    expect(seen.complaints).toEqual([])
  })

  test('a topic says that its results wait for a node, until that node is back', async () => {
    await client.topics.create('orders', { partitions: 1 })
    await client.topics.create('paid', { partitions: 3, replication: 1 })
    const [source] = await cluster.leaders('orders')
    const leaders = await cluster.leaders('paid')
    const partition = leaders.findIndex(node => node !== source)
    const lost = cluster.nodes[leaders[partition]! - 1]!
    await topic('orders').append({ value: 'order' })
    await client.groups.ensure('orders', 'billing')
    await lost.crash()
    await using _worker = topic('orders')
      .consume({ group: 'billing' })
      .run((_, delivery) => delivery.ack({ append: [topic('paid').record({ partition, value: 'paid' })] }))
    await using seen = await visit(browser, cluster, { ...VIEWS.light, node: source! })
    const { page } = seen
    await seen.open('#/topics/orders')
    const notice = page.getByText(`The forwarding queue is stuck: 1 result for paid, partition ${partition}`)
    await notice.waitFor()
    await look(page, 'outbox-light')
    const described = (...flags: string[]) =>
      runMillrace(['topics', 'describe', 'orders', ...flags], { env: cluster.via(source!).env })
    expect((await described()).stdout).toMatch(
      new RegExp(`1 record in forwarding queues.*\\n.*\\n +0 +paid/${partition} +1 `),
    )
    expect(JSON.parse((await described('--json')).stdout).outbox).toMatchObject([
      { topic: 'paid', partition, records: 1 },
    ])
    await lost.restart()
    await notice.waitFor({ state: 'detached' })
    expect(seen.complaints).toEqual([])
  })

  test('a job shows its id, and leads to its flow', async () => {
    await client.topics.create('pages', { partitions: 1 })
    await topic('pages').append({ value: 'good', id: 'page-1', partOf: { topic: 'pages', id: 'book' } })
    await using seen = await visit(browser, cluster)
    await seen.open('#/topics/pages?record=0:0')
    await seen.page.getByText('page-1').waitFor()
    const href = await seen.page.getByRole('link', { name: 'pages/book' }).getAttribute('href')
    expect(href).toBe('#/topics/pages/flows?flow=book')
  })
})
