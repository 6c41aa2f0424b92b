/** The chat in examples/chat, in a real browser. Most tests run at the same time, since they mostly wait. */
import { readFileSync } from 'node:fs'
import { createConnection } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBroker } from '@millrace/broker'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, it } from 'vitest'
import { ENDING, scriptedAnswer } from '../../../examples/chat/src/model.ts'
import { hasChromium, startBrowser } from '../../console/browser.ts'
import { startCluster } from '../base/testkit.ts'
import { ChatApp, ChatTab, EXAMPLE, prepare } from './chat-app.ts'

const README = readFileSync(join(EXAMPLE, 'README.md'), 'utf8')

/** The model repeats the question, so its answer to this one takes two minutes. */
const ENDLESS = 'a '.repeat(1_990).trim()

function whole(
  question: string,
  earlier: readonly string[] = [],
): { question: string; answer: string; status: string } {
  return { question, answer: scriptedAnswer(question, earlier), status: '' }
}

const COOKIE = { cookie: 'chat-session=ann' }

function submission(chat: string, id: string, text: string, trigger = 'submit-message'): object {
  return { id: chat, trigger, messages: [{ id, role: 'user', parts: [{ type: 'text', text }] }] }
}

function ask(app: ChatApp): Promise<Response> {
  const headers = { ...COOKIE, 'content-type': 'application/json' }
  return fetch(`${app.url}/api/chat`, {
    method: 'POST',
    headers,
    body: JSON.stringify(submission('chat', 'q', 'Why?')),
  })
}

async function resume(app: ChatApp): Promise<string> {
  return (await fetch(`${app.url}/api/chat/chat/stream`, { headers: COOKIE })).text()
}

function textOf(events: string): string {
  return [...events.matchAll(/^data: (\{.*)$/gm)].map(([, json]) => JSON.parse(json!).delta ?? '').join('')
}

const startChatBroker = () => startBroker({ topics: { chats: { keys: true, partitions: 1 } } })

it('the server finishes an answer without a reader at SIGTERM', async ({ expect }) => {
  await using broker = await startChatBroker()
  await using app = await ChatApp.start({ MILLRACE_URL: broker.url })
  const held = app.holdAnswers()
  // A connection that stays open, as that of a proxy does, must not keep the server from ending.
  createConnection(Number(new URL(app.url).port), '127.0.0.1').resume()
  await (await ask(app)).body!.cancel()
  const stopped = app.stop()
  await expect.poll(() => app.isListening()).toBe(false)
  held[Symbol.dispose]()
  expect(await stopped).toBe(0)
  await app.start()
  expect([textOf(await resume(app)), app.stderr]).toEqual([whole('Why?').answer, ''])
})

it.concurrent('an answer outlives half a minute without the cluster', async ({ expect }) => {
  await using cluster = await startCluster({ nodes: 1, secure: true })
  await using app = await ChatApp.start(await prepare(cluster, README))
  const node = cluster.nodes[0]!
  const held = app.holdAnswers()
  const events = (await ask(app)).text()
  await node.crash()
  held[Symbol.dispose]()
  const reloaded = resume(app)
  expect(await Promise.race([events, sleep(30_000, 'paused')])).toBe('paused')
  await node.start()
  for (const read of [events, reloaded]) expect(textOf(await read)).toBe(whole('Why?').answer)
  expect(app.stderr).toBe('')
})

describe.runIf(hasChromium).concurrent('the chat (needs Chromium)', () => {
  let browser: Browser
  beforeAll(async () => {
    browser = await startBrowser()
  })
  afterAll(() => browser.close())

  it('runs with its own broker, shows a chat only to its user, and marks an answer after a crash', {
    timeout: 300_000,
  }, async ({ expect }) => {
    await using app = await ChatApp.start()
    await using context = await browser.newContext()
    const tab = await ChatTab.open(context, app.url)
    const markup = whole('Is <b>this</b> <img src=x> bold? 🙂')
    await tab.ask(markup.question)
    expect(await tab.ended(0)).toEqual(markup)

    await using stranger = await browser.newContext()
    await stranger.request.get(app.url)
    const api = `${app.url}/api/chat/${new URL(tab.page.url()).searchParams.get('chat')}/stream`
    expect((await stranger.request.get(api)).status()).toBe(204)
    expect((await fetch(api)).status).toBe(401)
    expect((await context.request.post(`${app.url}/api/chat`, { data: {} })).status()).toBe(400)

    await tab.ask(ENDLESS)
    await tab.page.getByText('You asked “a a a').waitFor()
    await app.crash()
    await tab.page.getByText('Reconnecting').waitFor()
    await app.start()
    await tab.page.getByText('This answer was interrupted. Please ask again.').waitFor({ timeout: 120_000 })
    expect((await tab.ended(1)).answer).toMatch(/^You asked “(a )+$/)
    expect([await app.stop(), app.stderr]).toEqual([0, ''])
  })

  it('runs a tool once after its approval in either tab, and not after a denial', async ({ expect }) => {
    await using broker = await startChatBroker()
    await using app = await ChatApp.start({ MILLRACE_URL: broker.url })
    await using context = await browser.newContext()
    const first = await ChatTab.open(context, app.url)
    const second = await ChatTab.open(context, first.page.url())
    const approved = { question: 'A refund, please.', answer: `The order is refunded. ${ENDING}`, status: '' }
    await first.ask(approved.question)
    await first.page.getByText('Refund order-7?').waitFor()
    await second.page.reload()
    await second.ended(0)
    expect(app.printed('Refunding')).toBe(0)
    {
      using _held = app.holdAnswers()
      await second.page.getByRole('button', { name: 'Approve' }).click()
      await first.begun(0)
      await second.page.reload()
      await second.begun(0)
    }
    for (const tab of [first, second]) expect(await tab.ended(0)).toEqual(approved)

    const denied = { question: 'Another refund.', answer: `The order is not refunded. ${ENDING}`, status: '' }
    await first.ask(denied.question)
    await second.page.getByText('Refund order-7?').waitFor()
    await first.page.reload()
    await first.page.getByRole('button', { name: 'Deny' }).click()
    for (const tab of [first, second]) {
      await tab.begun(1)
      expect([await tab.ended(1), await tab.ended(0)]).toEqual([denied, approved])
      expect(await tab.page.locator('article, fieldset').count()).toBe(4)
    }
    expect([app.printed('Refunding order-7'), app.stderr]).toEqual([1, ''])
  })

  it('answers questions without an open page, and stops the earlier of two that come at once', async ({ expect }) => {
    await using broker = await startChatBroker()
    await using app = await ChatApp.start({ MILLRACE_URL: broker.url })
    await using context = await browser.newContext()
    await context.request.get(app.url)
    const submit = async (id: string, text: string, trigger?: string) => {
      const data = submission('new', id, text, trigger)
      return (await context.request.post(`${app.url}/api/chat`, { data, timeout: 0 })).text()
    }
    await submit('first', 'Why?')
    const endless = [submit('a', ENDLESS), submit('b', ENDLESS)]
    expect(await Promise.race(endless)).toContain('"finishReason":"interrupted"')

    await Promise.all([...endless, submit('first', 'Why?', 'regenerate-message')])
    const tab = await ChatTab.open(context, `${app.url}/?chat=new`)
    expect(await tab.ended(0)).toEqual(whole('Why?'))
    expect([await tab.page.locator('article').count(), app.stderr]).toEqual([2, ''])
  })

  it('shows each word once in two tabs, whatever happens to pages and three nodes', {
    timeout: 300_000,
  }, async ({ expect }) => {
    await using cluster = await startCluster({ secure: true })
    await using app = await ChatApp.start(await prepare(cluster, README))
    await using context = await browser.newContext()
    const first = await ChatTab.open(context, app.url)
    const second = await ChatTab.open(context, first.page.url())
    const stoppedModels = () => app.printed('The model was stopped')
    const turns: ReturnType<typeof whole>[] = []
    async function endTurn() {
      const turn = await first.ended(turns.length)
      expect(await second.ended(turns.length)).toEqual(turn)
      turns.push(turn)
      return turn
    }
    async function askEndlessly() {
      await first.ask(ENDLESS)
      await second.page.locator('[aria-busy=true]').getByText('You asked “a a a').waitFor()
    }
    const cut = { question: ENDLESS, answer: expect.stringMatching(/^You asked “(a )+$/) }

    await askEndlessly()
    await second.page.getByRole('button', { name: 'Regenerate' }).click()
    await expect.poll(stoppedModels, { timeout: 30_000 }).toBe(1)
    await second.page.reload()
    await second.page.getByText('You asked “a a a').waitFor()
    await second.page.getByRole('button', { name: 'Stop' }).click()
    await expect.poll(stoppedModels, { timeout: 30_000 }).toBe(2)
    expect(await endTurn()).toEqual({ ...cut, status: 'Stopped.' })

    const expected = whole(
      'What if nodes fail?',
      turns.flatMap(({ question, answer }) => [question, answer]),
    )
    {
      using _held = app.holdAnswers()
      const leader = cluster.nodes[(await cluster.leaders('chats'))[0]! - 1]!
      const [submit] = await Promise.all([first.page.waitForRequest('**/api/chat'), first.ask(expected.question)])
      const submitAgain = async (body: string) => {
        const response = await fetch('/api/chat', {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body,
        })
        await response.body!.cancel()
        return response.status
      }
      expect(await second.page.evaluate(submitAgain, submit.postData()!)).toBe(200)
      await first.begun(1)
      await leader.crash()
      await first.page.reload()
      for (const node of new Set([leader, ...cluster.nodes])) {
        if (node !== leader) await node.stop()
        await node.start()
        await node.ready()
      }
      expect(await first.isAnswering(1)).toBe(true)
    }
    expect(await endTurn()).toEqual(expected)
    // Only the newest answer has a status.
    expect(await first.ended(0)).toEqual({ ...turns[0], status: '' })
    expect(await second.page.locator('article').count()).toBe(4)
    expect([stoppedModels(), app.stderr, await second.page.locator('#problem').textContent()]).toEqual([2, '', ''])
  })
})
