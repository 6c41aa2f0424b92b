/** Streams in the console: their list, a session as a conversation, and control records in searches. */
import { type Client, json, text } from '@millrace/client'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startCluster, type TestCluster } from '../end-to-end/base/testkit.ts'
import { hasChromium, startBrowser, visit } from './browser.ts'
import { look, VIEWS } from './look.ts'
import { HOSTILE } from './sample-data.ts'

const deltas = (type: string, id: string, words: string) => words.split(/(?= )/).map(delta => ({ type, id, delta }))

describe.runIf(hasChromium)('streams in the console (needs Chromium)', () => {
  let browser: Browser
  let cluster: TestCluster
  let client: Client
  const chatOf = (name: string) => client.topic('chats', { value: json<unknown>() }).stream(name)

  beforeAll(async () => {
    browser = await startBrowser()
    cluster = await startCluster({ nodes: 1, secure: true })
    client = cluster.connect()
    await client.topics.create('chats', { keys: true })
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    await client?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  test('a fork is found by its prefix, and followed until it is closed', async () => {
    const chat = chatOf('user-7/chat-1')
    await chat.create({ ttlMs: 86_400_000 })
    await chat.append({ role: 'user', content: 'What is a millrace?' })
    await chatOf('user-8/chat-1').close('Hello')
    const retry = await chat.fork('user-7/chat-1/retry')
    const say = (messages: readonly object[]) => Promise.all(messages.map(message => retry.append(message)))
    await say([{ type: 'start' }, ...deltas('reasoning-delta', 'r', 'The user wants a short definition.')])
    await say(deltas('text-delta', 't', 'A millrace is the channel that carries water to a mill wheel.'))

    await using seen = await visit(browser, cluster, VIEWS.light)
    const { page } = seen
    await seen.open('#/topics/chats')
    await page.getByRole('link', { name: 'Streams' }).click()
    await page.getByText('3 streams').waitFor()
    await look(page, 'streams-light')
    await page.getByLabel('Name begins with').fill('user-7/')
    await page.keyboard.press('Enter')
    await page.getByText('2 streams').waitFor()
    expect(await page.locator('[data-row]').allTextContents()).toEqual(['user-7/chat-1/retry', 'user-7/chat-1'])
    await page.locator('[data-row]').first().click()
    await page.getByText('A millrace is the channel that carries water to a mill wheel.').waitFor()
    expect(await page.locator('.turns li', { hasText: 'inherited' }).locator('pre').allTextContents()).toEqual([
      '{"role":"user","content":"What is a millrace?"}',
    ])
    await say(deltas('text-delta', 'u', 'The word also names the current in it.'))
    await retry.close({ type: 'finish' })
    await page.getByText('The word also names the current in it.').waitFor()
    await page.getByRole('status').getByText('closed').waitFor()
    await look(page, 'stream-light')
    await page.emulateMedia({ colorScheme: 'dark' })
    await page.setViewportSize(VIEWS.phone.viewport)
    await look(page, 'stream-phone')
    await page.getByRole('button', { name: 'As sent' }).click()
    await page.getByText('{"type":"text-delta","id":"t","delta":" millrace"}').waitFor()
    await page.getByRole('link', { name: 'user-7/chat-1', exact: true }).click()
    await page.getByRole('status').getByText('open').waitFor()

    await chat.delete()
    await page.getByText('STREAM_GONE').waitFor()
    expect(await page.locator('.turns').count()).toBe(0)
    expect(seen.complaints).toEqual([])
  })

  test('streams are listed by state and size, and closed by a button', async () => {
    await client.topics.create('answers', { keys: true })
    const [large, dead] = ['large', 'dead'].map(name => client.topic('answers', { value: json() }).stream(name))
    await large!.append('x'.repeat(5_000))
    await dead!.create({ leaseMs: 60_000 })
    await dead![Symbol.asyncDispose]()
    await using seen = await visit(browser, cluster, VIEWS.light)
    const { page } = seen
    const names = () => page.locator('[data-row]').allTextContents()
    await seen.open('#/topics/answers/streams')
    await page.getByRole('button', { name: 'Largest first' }).click()
    await expect.poll(names).toEqual(['large', 'dead'])
    await page.getByLabel('State', { exact: true }).selectOption('abandoned')
    await expect.poll(names).toEqual(['dead'])
    await page.getByLabel('State', { exact: true }).selectOption('open')
    await page.getByRole('link', { name: 'large' }).click()
    await page.getByRole('button', { name: 'Close the stream' }).click()
    await page.getByRole('button', { name: 'Close it' }).click()
    await page.getByRole('status').getByText('closed').waitFor()
    expect(seen.complaints).toEqual([])
  })

  test('the history of a key comes with its newest value, which no filter hides', async () => {
    await client.topics.create('prices', { keys: true })
    await client.topic('prices', { value: text }).appendMany(['before', 'now'].map(value => ({ key: 'mill', value })))
    await using seen = await visit(browser, cluster, VIEWS.light)
    await seen.open('#/topics/prices?key=mill&text=before')
    await seen.page.getByText('Newest value: now').getByRole('link').click()
    await seen.page.getByRole('region', { name: /^Record \d+:1$/ }).waitFor()
    expect(seen.complaints).toEqual([])
  })

  test('a key is erased after a confirmation', async () => {
    await client.topics.create('people', { keys: true })
    const people = client.topic('people', { value: text })
    await people.append({ key: 'ann', value: 'secret' })
    await client.groups.ensure('people', 'crm', { start: 'earliest' })
    await using seen = await visit(browser, cluster, VIEWS.light)
    const { page } = seen
    await seen.open('#/topics/people?key=ann')
    await page.getByRole('button', { name: 'Erase…' }).click()
    await page.getByLabel('Type people to go on').fill('people')
    await look(page, 'erase-light')
    await page.getByRole('button', { name: 'Erase the key' }).click()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    expect((await people.latest('ann'))?.isTombstone).toBe(true)
    await page.getByText('tombstone of an erasure yet: crm').waitFor()
    await seen.open('#/topics/people/partitions')
    await page.getByText('folded below offset 2').waitFor()
    await page.getByText('tombstone of an erasure yet: crm').waitFor()
    expect(seen.complaints).toEqual([])
  })

  test('searches show control records when asked, a record links to its stream, and text stays text', async () => {
    const name = `${HOSTILE[0]} ?#&%`
    const stream = client.topic('chats', { value: text }).stream(name)
    await stream.close(HOSTILE.join('\n'))
    await using seen = await visit(browser, cluster)
    const { page } = seen
    const events = page.getByText(/^The stream was/)
    for (const query of [`key=${encodeURIComponent(name)}`, 'text=onerror']) {
      await seen.open(`#/topics/chats?${query}`)
      await page.getByText('1 found').waitFor()
      await page.getByLabel('Control records').check()
      await page.getByText('3 found').waitFor()
      expect(await events.allTextContents()).toEqual(['The stream was closed', 'The stream was created'])
    }
    await page.locator('[data-row]').first().click()
    await page.getByText('Consumer groups skip this control record').waitFor()
    await look(page, 'control-records-light')
    await page.getByRole('link', { name }).click()
    const shown = await page.locator('.speech').textContent()
    expect(shown).toContain('<script>alert(1)</script>')
    expect(shown).toContain('turned [U+202E]txt.exe')
    expect(await page.locator('main img, main script').count()).toBe(0)
    expect(seen.complaints).toEqual([])
  })

  test('a long stream is shown in parts, and one that grows lets go of its beginning', async () => {
    const long = chatOf('long')
    const say = (from: number, count: number) =>
      Promise.all(Array.from({ length: count }, (_, i) => long.append(`<${from + i}>`)))
    await say(0, 7_000)
    await using seen = await visit(browser, cluster)
    const { page } = seen
    const numbers = async () => (await page.locator('.speech').allTextContents()).join('').match(/\d+/g)!.map(Number)
    await seen.open('#/topics/chats/streams?stream=long')
    await page.getByText('The stream goes on.').waitFor()
    const first = await numbers()
    await page.getByRole('link', { name: 'Next part' }).click()
    await page.getByText('<6999>').waitFor()
    expect([...first, ...(await numbers())]).toEqual(Array.from({ length: 7_000 }, (_, i) => i))
    await say(7_000, 4_000)
    await page.getByText('<10999>').waitFor()
    expect(await numbers()).toEqual(Array.from({ length: 5_000 }, (_, i) => 6_000 + i))
    await page.getByRole('button', { name: 'From the beginning' }).click()
    await page.getByText('<0>').waitFor()
    expect(seen.complaints).toEqual([])
  })
})
