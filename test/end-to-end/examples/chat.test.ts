/** The chat in examples/chat, in a real browser. Most tests run at the same time, since they mostly wait. */
import { readFileSync } from 'node:fs'
import { createConnection } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBroker } from '@millrace/broker'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, it } from 'vitest'
import { scriptedAnswer } from '../../../examples/chat/src/model.ts'
import { hasChromium, startBrowser } from '../../console/browser.ts'
import { runMillrace, startCluster, TcpProxy, type TestCluster } from '../base/testkit.ts'
import { ChatApp, ChatTab, EXAMPLE, manualPageScript } from './chat-app.ts'

const README = readFileSync(join(EXAMPLE, 'README.md'), 'utf8')

/** The model repeats the question, so its answer to this one takes two minutes. */
const ENDLESS = 'a '.repeat(1_990).trim()

function whole(
  question: string,
  earlier: readonly string[] = [],
): { question: string; answer: string; status: string } {
  return { question, answer: scriptedAnswer(question, earlier), status: '' }
}

/** Runs the README's commands. The topic has one partition, so that its leader is known. @returns the server's variables */
async function prepare(cluster: TestCluster): Promise<NodeJS.ProcessEnv> {
  const printed: string[] = []
  for (const [, line = ''] of README.matchAll(/millrace ((?:topics|tokens) create .*)$/gm)) {
    const args = line.split(' ').map(word => word.replaceAll("'", ''))
    const more = line.startsWith('topics') ? ['--partitions', '1'] : []
    const { exitCode, stdout, stderr } = await runMillrace([...args, ...more], { env: cluster.env })
    if (exitCode !== 0) throw new Error(`millrace ${line}: ${stderr}`)
    printed.push(stdout.trim())
  }
  return { ...cluster.programEnv, MILLRACE_TOKEN: printed[1] }
}

const ASKED = { id: 'chat', messages: [{ id: 'q', role: 'user', parts: [{ type: 'text', text: 'Why?' }] }] }

/** Both servers understand this request. */
function ask(app: ChatApp): Promise<Response> {
  const headers = { cookie: 'chat-session=ann' }
  return fetch(`${app.url}/api/chat?id=a`, { method: 'POST', headers, body: JSON.stringify(ASKED) })
}

function textOf(events: string): string {
  return [...events.matchAll(/^data: (\{.*)$/gm)].map(([, json]) => JSON.parse(json!).delta ?? '').join('')
}

const startChatBroker = () => startBroker({ topics: { chats: { keys: true, partitions: 1 } } })

it.for([
  ['src/main.ts', '/api/chat/chat/stream'],
  ['src/hono.ts', '/api/chat?id=a'],
])('%s finishes an answer without a reader at SIGTERM', async ([file, path], { expect }) => {
  await using broker = await startChatBroker()
  await using app = await ChatApp.start({ MILLRACE_URL: broker.url }, file)
  const held = app.holdAnswers()
  // A connection that stays open, as that of a proxy does, must not keep the server from ending.
  createConnection(Number(new URL(app.url).port), '127.0.0.1').resume()
  await (await ask(app)).body!.cancel()
  const stopped = app.stop()
  await expect.poll(() => app.isListening()).toBe(false)
  held[Symbol.dispose]()
  expect(await stopped).toBe(0)
  await app.start()
  const response = await fetch(app.url + path, { headers: { cookie: 'chat-session=ann' } })
  expect([textOf(await response.text()), app.stderr]).toEqual([whole('Why?').answer, ''])
})

it.concurrent('an answer outlives half a minute without the cluster', async ({ expect }) => {
  await using broker = await startChatBroker()
  const proxy = await TcpProxy.to(Number(new URL(broker.url).port))
  try {
    await using app = await ChatApp.start({ MILLRACE_URL: `http://127.0.0.1:${proxy.port}` }, 'src/hono.ts')
    const held = app.holdAnswers()
    const events = (await ask(app)).text()
    proxy.set('cut')
    held[Symbol.dispose]()
    const reloaded = fetch(`${app.url}/api/chat?id=a`).then(response => response.text())
    expect(await Promise.race([events, sleep(30_000, 'paused')])).toBe('paused')
    proxy.set('open')
    for (const read of [events, reloaded]) expect(textOf(await read)).toBe(whole('Why?').answer)
    expect(app.stderr).toBe('')
  } finally {
    await proxy.close()
  }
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
    expect((await context.request.post(`${app.url}/api/chat`, { data: '{' })).status()).toBe(400)

    await tab.ask(ENDLESS)
    await tab.page.getByText('You asked “a a a').waitFor()
    await app.crash()
    await tab.page.getByText('Reconnecting').waitFor()
    await app.start()
    await tab.page.getByText('This answer was interrupted. Please ask again.').waitFor({ timeout: 120_000 })
    expect((await tab.ended(1)).answer).toMatch(/^You asked “(a )+$/)
    expect([await app.stop(), app.stderr]).toEqual([0, ''])
  })

  it("the manual's page resumes, reconnects and stops", async ({ expect }) => {
    await using broker = await startChatBroker()
    await using app = await ChatApp.start({ MILLRACE_URL: broker.url }, 'src/hono.ts')
    await using context = await browser.newContext()
    const script = await manualPageScript()
    const html = '<meta charset="utf-8"><main></main><script type="module" src="page.js"></script>'
    await context.route(`${app.url}/`, route => route.fulfill({ contentType: 'text/html', body: html }))
    await context.route('**/page.js', route => route.fulfill({ contentType: 'text/javascript', body: script }))
    const { page } = await ChatTab.open(context, app.url)
    async function askInPage(question: string) {
      await page.getByLabel('Question').fill(question)
      await page.keyboard.press('Enter')
      await page.getByText(`You asked “${question}”`).waitFor()
    }
    {
      using _held = app.holdAnswers()
      await askInPage('Why?')
      await page.reload()
      await page.getByText('I only pretend').waitFor()
    }
    await page.getByText('Done.').waitFor()
    using _held = app.holdAnswers()
    await askInPage('How?')
    await page.route(/api/, route => route.abort())
    await page.reload()
    await page.getByText('Reconnect').waitFor()
    await page.unrouteAll()
    await page.getByText('Reconnect').click()
    await page.getByText('after 2 messages').waitFor()
    await page.getByRole('button', { name: 'Stop' }).click()
    await page.getByText('Stopped.').waitFor()
    const shown = (await page.locator('p').allTextContents()).map(text => text.trim())
    expect(shown).toEqual(['Why?', whole('Why?').answer, 'How?', expect.stringMatching(/Stopped\.$/)])
    expect(app.stderr).toBe('')
  })

  it('answers questions without an open page, and stops the earlier of two that come at once', async ({ expect }) => {
    await using broker = await startChatBroker()
    await using app = await ChatApp.start({ MILLRACE_URL: broker.url })
    await using context = await browser.newContext()
    await context.request.get(app.url)
    const submit = async (id: string, text: string, messageId?: string) => {
      const data = { id: 'new', messages: [{ id, parts: [{ text }] }], messageId }
      return (await context.request.post(`${app.url}/api/chat`, { data, timeout: 0 })).text()
    }
    await submit('first', 'Why?')
    const endless = [submit('a', ENDLESS), submit('b', ENDLESS)]
    expect(await Promise.race(endless)).toContain('Stopped.')

    await Promise.all([...endless, submit('first', 'Why?', 'replaced')])
    const tab = await ChatTab.open(context, `${app.url}/?chat=new`)
    expect(await tab.ended(0)).toEqual(whole('Why?'))
    expect([await tab.page.locator('article').count(), app.stderr]).toEqual([2, ''])
  })

  it('shows each word once in two tabs, whatever happens to pages and three nodes', {
    timeout: 300_000,
  }, async ({ expect }) => {
    await using cluster = await startCluster({ secure: true })
    await using app = await ChatApp.start(await prepare(cluster))
    await using context = await browser.newContext()
    const first = await ChatTab.open(context, app.url)
    const second = await ChatTab.open(context, first.page.url())
    const stoppedModels = () => app.stdout.split('The model was stopped').length - 1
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
      const submitAgain = async (body: string) => (await fetch('/api/chat', { method: 'POST', body })).body!.cancel()
      await second.page.evaluate(submitAgain, submit.postData()!)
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
    expect(await Promise.all(turns.map((_, at) => first.ended(at)))).toEqual(turns)
    expect(await second.page.locator('article').count()).toBe(4)
    expect([stoppedModels(), app.stderr, await second.page.locator('#problem').textContent()]).toEqual([2, '', ''])
  })
})
