/** Everything that somebody can do in the console, in a real browser. Each result is checked by the SDK. */
import { globSync, readFileSync } from 'node:fs'
import { type Client, json, type ReadFrom, type ReceivedRecord, type Topic, text } from '@millrace/client'
import { sampleVariants } from '@millrace/log-store/testing'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startCluster, type TestCluster } from '../end-to-end/base/testkit.ts'
import { hasChromium, liveViewStarted, startBrowser, type Visit, visit } from './browser.ts'
import { appendOrders, packOrders } from './sample-data.ts'

async function recordsOf<T>(topic: Topic<T>, from: ReadFrom): Promise<ReceivedRecord<T, string>[]> {
  const all: ReceivedRecord<T, string>[] = []
  for await (const { records } of topic.read({ from })) all.push(...records)
  return all
}

test('the commands that dialogs offer exist', () => {
  const root = `${import.meta.dirname}/../..`
  const reference = readFileSync(`${root}/docs/reference/cli.md`, 'utf8')
  const known = Array.from(reference.matchAll(/`millrace (\w+ [\w-]+)/g), ([, command]) => command)
  const offered = globSync(`${root}/packages/console/src/**/*.tsx`)
    .flatMap(file => [...readFileSync(file, 'utf8').matchAll(/command=\{[^[}]*\[\s*'(\w+)',\s*'([\w-]+)'/g)])
    .map(([, noun, verb]) => `${noun} ${verb}`)
  expect(offered).toContain('groups drop')
  expect(offered.filter(command => !known.includes(command))).toEqual([])
})

const MODES = sampleVariants<[name: string, secure: boolean]>([
  ['with TLS and tokens', true],
  ['plain', false],
])

describe.runIf(hasChromium).each(MODES)('the console (needs Chromium), %s', (_name, secure) => {
  let browser: Browser
  let cluster: TestCluster
  let client: Client
  let seen: Visit
  let page: Page

  beforeAll(async () => {
    browser = await startBrowser()
    cluster = await startCluster({ secure, settings: { 'console.label': 'shop' } })
    client = cluster.connect()
    await client.topics.create('orders', { partitions: 3 })
    await appendOrders(client, 300)
    await packOrders(client)
    seen = await visit(browser, cluster)
    page = seen.page
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    await client?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  const button = (name: string | RegExp) => page.getByRole('button', { name })
  const inDialog = (name: string) => page.getByRole('dialog').getByRole('button', { name, exact: true })
  const field = (name: string) => page.getByRole('textbox', { name, exact: true })
  const isClosed = (): Promise<void> => page.getByRole('dialog').waitFor({ state: 'detached' })
  const packing = async () => {
    const { partitions, ...group } = await client.groups.describe('orders', 'packing')
    return { ...group, parked: partitions.reduce((sum, { parked }) => sum + parked, 0), partitions }
  }

  const testIfSecure = secure ? test : () => undefined
  testIfSecure('asks for a token, and says why one is wrong', async () => {
    await using stranger = await visit(browser, cluster, { token: '' })
    await stranger.page.goto(cluster.urls[0]!)
    await stranger.page.getByLabel('Token').fill('millrace_wrong')
    await stranger.page.getByRole('button', { name: 'Sign in' }).click()
    await stranger.page.getByText('the token is not valid').waitFor()
    await stranger.page.getByLabel('Token').fill(String(cluster.access.token))
    await stranger.page.getByRole('button', { name: 'Sign in' }).click()
    await stranger.page.getByRole('heading', { name: 'Overview' }).waitFor()
    await stranger.page.getByRole('button', { name: /sign out/ }).click()
    await stranger.page.getByLabel('Token').waitFor()
  })

  test('a search for a key says why it reads all records, and pages through the index', async () => {
    await client.topics.create('accounts', { partitions: 2 })
    const records = Array.from({ length: 450 }, (_, n) => ({ key: `a-${n % 3}`, value: `entry ${n}` }))
    await client.topic('accounts', { value: text }).appendMany(records)
    await seen.open('#/topics/accounts?key=a-1')
    await page.getByText('millrace topics alter accounts --keys').waitFor()

    await client.topics.alter('accounts', { keys: true })
    await page.route('**/SearchRecords', async route => {
      await route.fulfill({ json: { ...(await (await route.fetch()).json()), partitionsIndexing: [1] } })
    })
    await seen.open('#/topics/accounts?key=a-1')
    await page.getByText('The index by key is being built in partition 1').waitFor()
    await page.unrouteAll({ behavior: 'wait' })

    await client.topic('accounts', { value: text }).latest('a-1')
    await seen.open('#/topics/accounts?key=a-1')
    await expect
      .poll(async () => {
        if (await button('More').isVisible()) await button('More').click()
        return await page.getByRole('status').filter({ hasText: 'found' }).textContent()
      })
      .toMatch(/^150 found in 450 of /)
    expect(await page.getByText('This topic has no index').count()).toBe(0)
    await client.topics.delete('accounts')
  })

  test('parked records: retry by reason, one alone, drop', async () => {
    await seen.open('#/groups/orders/packing')
    const before = (await packing()).parked
    expect(before).toBe(31)
    await page.getByLabel('All with: the value is too long').check()
    await button('Drop…').click()
    await inDialog('Drop').click()
    await isClosed()
    await expect.poll(async () => (await packing()).parked).toBe(30)
    await page
      .getByLabel(/^Record \d:\d+$/)
      .first()
      .check()
    await button('Retry 1').click()
    await expect.poll(async () => (await packing()).parked).toBe(29)
    await page.getByLabel('All with: no such address: #').check()
    await button('Retry 29').click()
    await expect.poll(async () => (await packing()).parked).toBe(0)
    await page.getByText('None. A record is parked').waitFor()
  })

  test('opened while the node cannot answer, the page comes back; records that wait are retried now', async () => {
    const { records } = (await (
      await cluster.fetch('/v1/topics/orders/groups/packing/take?waitMs=10s', { method: 'POST' })
    ).json()) as { records: { receipt: string }[] }
    const nack = [{ receipt: records[0]!.receipt, delayMs: 86_400_000 }]
    await cluster.fetch('/v1/topics/orders/groups/packing/settle', {
      method: 'POST',
      body: JSON.stringify({ release: nack }),
    })
    await page.route('**/DescribeCaller', route => route.abort())
    await seen.open('#/groups/orders/packing')
    await page.getByText('This page keeps asking').waitFor()
    expect(await page.getByText('It may have happened').count()).toBe(0)
    await page.unrouteAll({ behavior: 'wait' })
    const waiting = page.getByRole('row', { name: /in 24 h/ })
    await waiting.getByRole('button', { name: /^Retry now/ }).click()
    await waiting.waitFor({ state: 'detached' })
    const { records: later } = await client.groups.openRecords('orders', 'packing', { state: 'waiting' })
    expect(later.filter(({ dueTime }) => dueTime! > Date.now())).toEqual([])
  })

  test('opened without a majority, a group shows no zeros, and offers its actions when the cluster is back', async () => {
    // As a node answers that is alone.
    await page.route('**/DescribeCaller', async route => {
      const json = { ...(await (await route.fetch()).json()), permissions: ['PERMISSION_MONITOR'] }
      await route.fulfill({ json })
    })
    await page.route('**/DescribeGroup', async route => {
      const json = (await (await route.fetch()).json()) as { partitions: object[] }
      const partitions = json.partitions.map(known => ({ ...known, leaderNode: 0, parked: 0, members: [] }))
      await route.fulfill({ json: { ...json, partitions } })
    })
    await seen.open('#/groups/orders/packing')
    await page.getByText('No leader answers:').waitFor()
    await expect.poll(() => button('Pause').getAttribute('title')).toBe('needs manage:orders')
    expect(await page.getByText(/None. A record is parked|Nobody works|Wait for a worker/).count()).toBe(0)
    await page.unrouteAll({ behavior: 'wait' })
    await button('Pause').click({ trial: true })
  })

  test('a move and a drop warn of an unread tombstone', async () => {
    await client.topics.create('people', { partitions: 1, keys: true })
    const people = client.topic('people', { value: text })
    await people.erase('ann')
    await client.groups.ensure('people', 'sync')
    await seen.open('#/groups/people/sync')
    await button('Move…').click()
    await page.getByLabel('Continue').selectOption('latest')
    await page.getByText(/would skip 1 unread tombstone/).waitFor()
    await inDialog('Cancel').click()
    const worker = people.consume({ group: 'sync' }).run((_, delivery) => delivery.park('down'))
    await expect.poll(async () => (await client.groups.describe('people', 'sync')).partitions[0]!.parked).toBe(1)
    await worker.stop()
    await page.getByLabel('All with: down').check()
    await button('Drop…').click()
    await inDialog('Drop').click()
    await page.getByText(/has skipped 1 unread tombstone/).waitFor()
    await seen.open('#/topics')
    await client.topics.delete('people')
  })

  test('dead letters are set and shown, and the job of a key is found', async () => {
    for (const name of ['wires', 'unwired']) await client.topics.create(name, { partitions: 1, keys: true })
    const wires = client.topic('wires', { value: text })
    await using _worker = wires.consume({ group: 'pay' }).run((_, delivery) => delivery.park('<b>no card</b>'))
    await _worker.ready
    await seen.open('#/groups/wires/pay')
    await button('Settings').click()
    await page.getByLabel('Topic for dead letters').fill('unwired')
    await button('Save').click()
    await page.getByText('Each parked record is copied to unwired, and stays parked.').waitFor()
    await client.topics.delete('unwired')
    await wires.append({ key: 'a&b', value: 'job' })
    await page.getByText('Letters of partition 0 wait: topic unwired does not exist').waitFor()
    await page.getByLabel('Key of the job').fill('a&b')
    await page.getByLabel('Key of the job').press('Enter')
    await page.getByText('is parked: <b>no card</b>').waitFor()
  })

  test('a key that waits is shown as text, and is paused, retried and resumed', async () => {
    const key = '<img src=x onerror=alert(1)>'
    await client.topics.create('webhooks', { partitions: 1 })
    const hooks = client.topic('webhooks', { value: text })
    const done: string[] = []
    await using _worker = hooks
      .consume({ group: 'send' })
      .run(({ value }, delivery) =>
        value === 'first' && delivery.attempt === 1 ? delivery.nack({ delayMs: 86_400_000 }) : done.push(value),
      )
    await hooks.appendMany(['first', 'second', 'third'].map(value => ({ key, value })))
    await seen.open('#/groups/webhooks/send')
    await page.getByRole('row', { name: `${key} a retry 2` }).waitFor()
    await button(`Pause: ${key}`).click()
    await button(`Resume: ${key}`).waitFor()
    await button(`Retry now: ${key}`).click()
    await page.getByRole('row', { name: `${key} you to resume it 3` }).waitFor()
    expect(done).toEqual([])
    await button(`Resume: ${key}`).click()
    await expect.poll(() => done).toEqual(['first', 'second', 'third'])
  })

  test('a group: pause, settings, move', async () => {
    await seen.open('#/groups/orders/packing')
    await button('Pause').click()
    await expect.poll(async () => (await packing()).paused).toBe(true)
    await button('Resume').click()
    await expect.poll(async () => (await packing()).paused).toBe(false)
    await button('Settings').click()
    await field('Attempts').fill('7')
    await field('First wait').fill('2s')
    await field('Rate of one key').fill('5000')
    // What others change while the dialog is open stays.
    await client.groups.alter('orders', 'packing', { deathsMax: 9 })
    await inDialog('Save').click()
    await isClosed()
    expect(await packing()).toMatchObject({
      attemptsMax: 7,
      backoffMinMs: 2_000,
      deathsMax: 9,
      keyRatePerSecond: 5_000,
    })
    await button('Move…').click()
    await page.getByLabel('Continue').selectOption('latest')
    await page.getByText('30 records are left out.').waitFor()
    await page.getByLabel('Continue').selectOption('earliest')
    await page.getByText(/records are handled again/).waitFor()
    await inDialog('Move').click()
    await isClosed()
    expect((await packing()).partitions.every(({ cursor }) => cursor === 0)).toBe(true)
  })

  test('a worker that is stuck: take its records back', async () => {
    const end = Promise.withResolvers<void>()
    const orders = client.topic('orders', { value: text })
    const stuck = orders.consume({ group: 'stuck', name: 'worker <b>1</b>' }).run((_, delivery) => {
      delivery.report({ percent: 40.5, note: 'label <i>7</i>' })
      return end.promise
    })
    await stuck.ready
    await expect
      .poll(async () =>
        (await client.groups.describe('orders', 'stuck')).partitions.some(({ handedOut }) => handedOut > 0),
      )
      .toBe(true)
    await client.groups.pause('orders', 'stuck')
    await seen.open('#/groups/orders/stuck')
    await button('worker <b>1</b>').click()
    await page.getByText('40%, label <i>7</i>').waitFor()
    await button(/^Take (all )?back$/)
      .last()
      .click()
    await page.getByText('It has no records now.').waitFor()
    const { partitions } = await client.groups.describe('orders', 'stuck')
    expect(partitions.every(({ handedOut }) => handedOut === 0)).toBe(true)
    end.resolve()
    await stuck.stop()
    // The focus has gone with the button.
    await page.keyboard.press('Escape')
    await isClosed()
    await button('Settings').click()
    await button('Delete this group…').click()
    await page.getByLabel('Type stuck to go on').fill('stuck')
    await inDialog('Delete').click()
    await page.getByRole('heading', { name: 'Groups' }).waitFor()
    expect((await client.groups.list('orders')).map(({ group }) => group)).toEqual(['packing'])
  })

  test('a group that somebody else deletes is not shown as it was', async () => {
    await client.groups.ensure('orders', 'passing')
    await seen.open('#/groups/orders/passing')
    await button('Settings').click()
    await inDialog('Save').waitFor()
    await client.groups.delete('orders', 'passing')
    await isClosed()
    await button('Pause').waitFor({ state: 'detached' })
  })

  test('records: find one, see what became of it, append a copy, save', async () => {
    await seen.open('#/topics/orders')
    await page.getByLabel('Contains').fill('express && total>100')
    await page.getByLabel('Key').fill('c-0024')
    await page.getByLabel('Since').fill('60 min')
    await page.getByLabel('Until').fill('59 min')
    await button('Search').click()
    await page.getByText(/^of 0 records since .* until/).waitFor()
    await page.getByLabel('Until').fill('')
    await button('Search').click()
    await page.getByText(/found in 301 of 301 records/).waitFor()
    const rows = page.getByRole('region', { name: 'Records found' }).locator('[data-row]')
    const found = await rows.count()
    expect(found).toBeGreaterThan(0)
    await rows.first().click()
    const panel = page.getByRole('region', { name: /^Record \d:\d+$/ })
    await panel.getByText('"ship": "express"').waitFor()
    await panel.getByText('packing').waitFor()
    await panel.getByRole('button', { name: 'Append a copy…' }).click()
    await page.getByRole('dialog').getByLabel('Value').fill('{"copied":12345678901234567890}')
    await inDialog('Append').click()
    await isClosed()
    const [last] = await recordsOf(client.topic('orders', { value: text }), { last: 1 })
    expect([last!.key, last!.value]).toEqual(['c-0024', '{"copied":12345678901234567890}'])
    expect(last!.headers.map(({ name }) => name)).toEqual(['source'])

    await button('Save as…').click()
    const download = page.waitForEvent('download')
    await inDialog('Save').click()
    const lines = readFileSync(await (await download).path(), 'utf8')
      .trim()
      .split('\n')
    const all = await (await cluster.fetch('/v1/topics/orders/records')).text()
    expect(lines).toHaveLength(found)
    for (const line of lines) expect(all.split('\n')).toContain(line)
  })

  test('records appear as they come', async () => {
    await seen.open('#/topics/orders?live=yes')
    await liveViewStarted(page)
    await client.topic('orders', { value: text }).append({ key: 'live', value: 'only now' })
    await page.getByText('only now').first().waitFor()
  })

  test('topics: an index by key and the cleanup policy', async () => {
    await seen.open('#/topics')
    await button('Create a topic…').click()
    await field('Name').fill('accounts')
    await page.getByLabel('Index by key').check()
    await page.getByLabel('Cleanup policy').selectOption('compact')
    await inDialog('Create').click()
    await page.getByText('kept without limit (compact) · index by key').waitFor()
    await button('Settings').click()
    await page.getByLabel('Index by key').uncheck()
    await page.getByLabel('Keep records').selectOption('consumed')
    await inDialog('Save').click()
    await isClosed()
    const { config } = await client.topics.describe('accounts')
    expect([config.keys, config.cleanupPolicy, config.retention]).toEqual([undefined, undefined, 'consumed'])
    await client.topics.delete('accounts')
  })

  test('topics: create, append, change, trim, cancel what waits, delete', async () => {
    await seen.open('#/topics')
    await button('Create a topic…').click()
    await field('Name').fill('mails')
    await field('Partitions').fill('1')
    expect(await field('Age').inputValue()).toBe('0')
    await field('Age').fill('2')
    expect(await inDialog('Create').isDisabled()).toBe(true)
    await field('Age').fill('2d')
    await inDialog('Create').click()
    await page.getByRole('heading', { name: /^mails/ }).waitFor()
    expect(await client.topics.describe('mails')).toMatchObject({ config: { partitions: 1, retentionMs: 172_800_000 } })
    await button('Append…').click()
    await page.getByRole('dialog').getByLabel('Key').fill('k')
    await page.getByRole('dialog').getByLabel('Value').fill('{"to":"a@example.com"}')
    await inDialog('Append').click()
    await isClosed()
    const mails = client.topic('mails', { value: json<object>() })
    expect((await recordsOf(mails, 'earliest'))[0]).toMatchObject({ key: 'k', value: { to: 'a@example.com' } })

    await button('Settings').click()
    await field('Partitions').fill('2')
    await page.getByText(/its keys can never be erased/).waitFor()
    await client.topics.alter('mails', { retentionMs: 7_200_000 })
    await inDialog('Save').click()
    await isClosed()
    expect((await client.topics.describe('mails')).config).toMatchObject({ partitions: 2, retentionMs: 7_200_000 })
    await button('Settings').click()
    await page.getByLabel('Keep records').selectOption('consumed')
    await inDialog('Save').click()
    await isClosed()
    expect((await client.topics.describe('mails')).config).toMatchObject({ partitions: 2, retention: 'consumed' })

    // The schedule must not append a record during the test, whatever the time of day.
    await mails.schedule({ id: 'report', value: {}, cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *` })
    for (const id of ['tip/1', 'tip/2']) await mails.schedule({ id, value: {}, everyMs: 3_600_000, times: 4 })
    await page.getByRole('link', { name: /^Scheduled/ }).click()
    await page.getByRole('row', { name: /tip\/2.*4 of 4 times left/ }).waitFor()
    await button('Cancel many…').click()
    await page.getByLabel('Ids that begin with').fill('tip/')
    await inDialog('Remove them').click()
    await expect.poll(() => page.getByRole('row', { name: /tip\// }).count()).toBe(0)
    await page
      .getByRole('row', { name: /report/ })
      .getByRole('button', { name: 'Cancel…' })
      .click()
    await inDialog('Remove it').click()
    await page.getByText('Nothing is scheduled.').waitFor()

    await page.getByRole('link', { name: 'Partitions' }).click()
    await button('Trim partition 0').click()
    await page.getByText('1 record is gone for good.').waitFor()
    await inDialog('Remove').click()
    await isClosed()
    expect((await client.topics.describe('mails')).partitions[0]).toMatchObject({ logStartOffset: 1 })

    await button('Settings').click()
    await button('Delete this topic…').click()
    await page.getByLabel('Type mails to go on').fill('mails')
    await inDialog('Delete').click()
    await page.getByRole('heading', { name: 'Topics' }).waitFor()
    await expect(client.topics.describe('mails')).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
  })

  test('nodes: drain and undo, balance, upgrade; activity lists what was done', async () => {
    await seen.open('#/nodes')
    await button('Drain node 2').click()
    await inDialog('Drain').click()
    await isClosed()
    await page.getByText('drained').waitFor()
    await button('Undrain node 2').click()
    await inDialog('Use it again').click()
    await isClosed()
    await page.getByText('drained').waitFor({ state: 'detached' })
    await button('Upgrade…').click()
    await page.getByText('The cluster uses everything').waitFor()
    await inDialog('Cancel').click()
    await button('Balance…').click()
    await page
      .getByText(/spread evenly already|: from node/)
      .first()
      .waitFor()
    await inDialog('Cancel').click()
    await page.getByRole('link', { name: 'Activity' }).click()
    await page.getByText('delete topic mails').waitFor()
    await page.getByLabel('Filter by topic, group or who').fill('node 2')
    await page.getByText('undo the drain of node 2').first().waitFor()
    await page.getByText('delete topic mails').waitFor({ state: 'detached' })
  })

  testIfSecure('a token that sees only the nodes is not told that there are no topics', async () => {
    await seen.open('#/access')
    await button('Create a token…').click()
    await field('Name').fill('watcher')
    await field('May').fill('monitor')
    await inDialog('Create').click()
    const token = await page.getByRole('dialog').locator('code').textContent()
    await using watcher = await visit(browser, cluster, { token: token! })
    await watcher.open('')
    await watcher.page.getByText('You may see no topics').waitFor()
  })

  testIfSecure('access: a token that is made here works, with what it may do and no more', async () => {
    await seen.open('#/access')
    await button('Create a token…').click()
    await field('Name').fill('reader')
    await field('May').fill('read:orders')
    await inDialog('Create').click()
    const token = await page.getByRole('dialog').locator('code').textContent()
    await using reader = await visit(browser, cluster, { token: token! })
    await reader.open('#/groups/orders/packing')
    const pause = reader.page.getByRole('button', { name: 'Pause' })
    await expect.poll(() => pause.getAttribute('title')).toBe('needs manage:orders')
    expect(await pause.isDisabled()).toBe(true)
    expect(await reader.page.getByRole('link', { name: 'Nodes' }).count()).toBe(0)
    await inDialog('Done').click()
    await button('Revoke reader').click()
    await page.getByLabel('Type reader to go on').fill('reader')
    await inDialog('Revoke').click()
    await isClosed()
    await reader.page.getByLabel('Token').waitFor()
  })

  test('by keyboard: find, move, open, close', async () => {
    await seen.open('#/topics')
    await page.getByRole('link', { name: 'orders' }).waitFor()
    await page.keyboard.press('j')
    await page.keyboard.press('Enter')
    await page.getByRole('heading', { name: /^orders/ }).waitFor()
    await page.locator('[data-row]').first().waitFor()
    await page.keyboard.press('j')
    await page.keyboard.press('Enter')
    await page.getByText('What became of it').waitFor()
    await page.keyboard.press('Escape')
    await page.getByText('What became of it').waitFor({ state: 'detached' })
    await page.keyboard.press('/')
    await page.keyboard.type('packing')
    await page.keyboard.press('Enter')
    await page.getByRole('heading', { name: /packing/ }).waitFor()
    await page.keyboard.press('?')
    await page.getByRole('dialog').getByText('Next row').waitFor()
    await page.keyboard.press('Escape')
    await isClosed()
  })

  test('nothing of this made the browser complain', () => {
    expect(seen.complaints).toEqual([])
  })
})
