/** The chat in examples/chat, in a real browser. The tests run at the same time, since they mostly wait for the model. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, it } from 'vitest'
import { scriptedAnswer } from '../../examples/chat/src/model.ts'
import { hasChromium, startBrowser } from '../console/browser.ts'
import { ChatApp, ChatTab, EXAMPLE } from './chat-app.ts'
import { runMillrace, startCluster, type TestCluster } from './testkit.ts'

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

it('the manual quotes the example', ({ expect }) => {
  const read = (file: string) => readFileSync(join(EXAMPLE, file), 'utf8').replace(/^ +/gm, '')
  const source = ['src/answer.ts', 'src/api.ts', 'page/conversation.tsx'].map(read).join('')
  const blocks = [...read('../../docs/concepts/streams.md').matchAll(/^```tsx\n(.*?)^```$/gms)]
  expect(blocks.map(([, block]) => source.includes(block!))).toEqual([true, true, true])
})

describe.runIf(hasChromium).concurrent('the chat (needs Chromium)', () => {
  let browser: Browser
  beforeAll(async () => {
    browser = await startBrowser()
  })
  afterAll(() => browser.close())

  it('runs with its own broker, and shows a chat only to its user', async ({ expect }) => {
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
    expect(app.stderr).toBe('')
  })

  it('answers questions without an open page, and stops the earlier of two that come at once', async ({ expect }) => {
    await using app = await ChatApp.start()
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

  it('shows each word once in two tabs, whatever happens to pages, the server and three nodes', {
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

    await askEndlessly()
    await app.crash()
    await first.page.getByText('Reconnecting').waitFor()
    await app.start()
    expect(await endTurn()).toEqual({ ...cut, status: 'This answer was interrupted. Please ask again.' })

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
      await first.begun(2)
      await leader.crash()
      await first.page.reload()
      for (const node of new Set([leader, ...cluster.nodes])) {
        if (node !== leader) await node.stop()
        await node.start()
        await node.ready()
      }
      expect(await first.isAnswering(2)).toBe(true)
    }
    expect(await endTurn()).toEqual(expected)
    expect(await Promise.all(turns.map((_, at) => first.ended(at)))).toEqual(turns)
    expect(await second.page.locator('article').count()).toBe(6)
    expect([stoppedModels(), app.stderr, await second.page.locator('#problem').textContent()]).toEqual([2, '', ''])
  })
})
