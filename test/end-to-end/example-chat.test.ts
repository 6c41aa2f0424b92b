/** The chat in examples/chat, in a real browser. The tests run at the same time, since they mostly wait for the model. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, it } from 'vitest'
import { scriptedAnswer } from '../../examples/chat/src/model.ts'
import { hasChromium, startBrowser } from '../console/browser.ts'
import { ChatApp, ChatTab, EXAMPLE } from './chat-app.ts'
import { runMillrace, startCluster, type TestCluster, temporaryFolder } from './testkit.ts'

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
async function prepare(cluster: TestCluster, folder: string): Promise<NodeJS.ProcessEnv> {
  const key = join(folder, 'chat-pages.key')
  const printed: string[] = []
  for (const [, line = ''] of README.matchAll(/millrace ((?:topics|tokens) create .*)$/gm)) {
    const args = line.split(' ').map(word => (word === 'chat-pages.key' ? key : word.replaceAll("'", '')))
    const more = line.startsWith('topics') ? ['--partitions', '1'] : []
    const { exitCode, stdout, stderr } = await runMillrace([...args, ...more], { env: cluster.env })
    if (exitCode !== 0) throw new Error(`millrace ${line}: ${stderr}`)
    printed.push(stdout.trim())
  }
  return { ...cluster.programEnv, MILLRACE_TOKEN: printed[1], SIGNER_KEY_FILE: key }
}

describe.runIf(hasChromium).concurrent('the chat (needs Chromium)', () => {
  let browser: Browser
  beforeAll(async () => {
    browser = await startBrowser()
  })
  afterAll(() => browser.close())

  it('goes on after a reload, shows all in a second tab, and stops from there', async ({ expect }) => {
    await using app = await ChatApp.start()
    await using context = await browser.newContext()
    const first = await ChatTab.open(context, app.url)
    const second = await ChatTab.open(context, first.page.url())
    const markup = whole('Is <b>this</b> <img src=x> bold? 🙂')

    {
      using _held = app.holdAnswers()
      await first.ask(markup.question)
      await first.begun(0)
      await first.page.reload()
      await first.begun(0)
      expect(await first.isAnswering(0)).toBe(true)
    }
    for (const tab of [first, second]) expect(await tab.ended(0)).toEqual(markup)

    await first.ask(ENDLESS)
    await second.page.getByText('You asked “a a a').waitFor()
    await second.page.getByRole('button', { name: 'Stop' }).click()
    const stopped = await first.ended(1)
    expect(stopped).toEqual({
      question: ENDLESS,
      answer: expect.stringMatching(/^You asked “(a )+$/),
      status: 'Stopped.',
    })
    expect(await second.ended(1)).toEqual(stopped)
    await expect.poll(() => app.stdout).toContain('The model was stopped after')

    await first.page.reload()
    expect([await first.ended(0), await first.ended(1)]).toEqual([markup, stopped])

    await using stranger = await browser.newContext()
    await stranger.request.get(app.url)
    const api = `${app.url}/api/chats/${new URL(first.page.url()).searchParams.get('chat')}/stream`
    const { streamUrl } = await (await context.request.get(api)).json()
    expect((await stranger.request.get(app.url + streamUrl)).status()).toBe(403)
    expect((await fetch(app.url + streamUrl)).status).toBe(403)
    expect(app.stderr).toBe('')
  })

  it('keeps the chat when the server is killed, and ends the answer that it was writing', async ({ expect }) => {
    await using app = await ChatApp.start()
    await using context = await browser.newContext()
    const tab = await ChatTab.open(context, app.url)
    await tab.ask(ENDLESS)
    await tab.page.getByText('You asked “a a a').waitFor()

    await app.crash()
    await tab.page.getByRole('alert').getByText('Reconnecting').waitFor()
    await app.start()
    await tab.ask('And now?')

    const cut = await tab.ended(0)
    expect(cut.answer).toMatch(/^You asked “(a )+$/)
    expect(cut.status).toBe('This answer was interrupted. Please ask again.')
    expect(await tab.ended(1)).toEqual(whole('And now?', [ENDLESS, cut.answer]))
    expect(await tab.page.locator('article').count()).toBe(2)
    expect(await tab.page.locator('#problem').textContent()).toBe('')
  })

  it('loses and doubles no word when nodes are killed, and lets a page read only its own chat', async ({ expect }) => {
    await using cluster = await startCluster({ secure: true })
    using folder = temporaryFolder('chat-key')
    await using app = await ChatApp.start(await prepare(cluster, folder.path))
    await using context = await browser.newContext()
    const first = await ChatTab.open(context, app.url)
    const tabs = [first, await ChatTab.open(context, first.page.url())]

    // The gateway prefers node 1, and the server's appends are decided by the leader.
    const victims = [async () => 1, async () => (await cluster.leaders('chats'))[0]!]
    const earlier: string[] = []
    for (const [turn, choose] of victims.entries()) {
      const victim = cluster.nodes[(await choose()) - 1]!
      const expected = whole(`What if node ${victim.node} dies?`, earlier)
      {
        using _held = app.holdAnswers()
        await first.ask(expected.question)
        await first.begun(turn)
        await victim.crash()
        expect(await first.isAnswering(turn)).toBe(true)
      }
      for (const tab of tabs) expect(await tab.ended(turn)).toEqual(expected)
      earlier.push(expected.question, expected.answer)
      await victim.start()
      await victim.ready()
    }
    expect(app.stderr).toBe('')

    await using stranger = await browser.newContext()
    await stranger.request.get(app.url)
    const api = `${app.url}/api/chats/${new URL(first.page.url()).searchParams.get('chat')}/stream`
    const [own, other] = await Promise.all(
      [context, stranger].map(async user => new URL((await (await user.request.get(api)).json()).streamUrl, app.url)),
    )
    expect(await (await fetch(own!)).json()).toHaveLength(2)
    expect(await (await fetch(other!)).json()).toEqual([])
    expect((await fetch(app.url + own!.pathname)).status).toBe(401)
    expect((await fetch(app.url + own!.pathname + other!.search)).status).toBe(403)
    expect((await fetch(api)).status).toBe(401)
  })
})
