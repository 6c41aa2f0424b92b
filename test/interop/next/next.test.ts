/** Follows docs/concepts/chat.md with a real Next.js and Chromium. The tests share one build and one node with tokens. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { ENDING, scriptedAnswer } from '../../../examples/chat/src/model.ts'
import { hasChromium, startBrowser } from '../../console/browser.ts'
import { hasRegistry } from '../../end-to-end/base/registry.ts'
import { startCluster, temporaryFolder } from '../../end-to-end/base/testkit.ts'
import { ChatApp, prepare } from '../../end-to-end/examples/chat-app.ts'
import { buildProject, NO_TELEMETRY, type Project } from './project.ts'

const MANUAL = readFileSync(join(import.meta.dirname, '../../../docs/concepts/chat.md'), 'utf8')
const WHY = scriptedAnswer('Why?', [])

const lacks = [hasChromium ? [] : 'no Chromium', (await hasRegistry()) ? [] : 'no package registry'].flat().join(', ')

const shared = new AsyncDisposableStack()
let project: Project
let variables: NodeJS.ProcessEnv
let browser: Browser

/** The test fails if the server prints an error. */
async function startServer(): Promise<ChatApp> {
  const server = await ChatApp.start(variables, project.startArgs)
  onTestFinished(async () => {
    await server[Symbol.asyncDispose]()
    expect(server.stderr).toBe('')
  })
  return server
}

/** Opens a new chat. The test fails if the page throws, as React does when its hydration fails. */
async function openChat(server: ChatApp): Promise<Page> {
  const page = await browser.newPage()
  const errors: Error[] = []
  page.on('pageerror', error => errors.push(error)).setDefaultTimeout(60_000)
  onTestFinished(async () => {
    await page.close()
    expect(errors).toEqual([])
  })
  await load(page, server.url)
  return page
}

/** Resolves when `useChat` has hydrated and has begun to resume. */
async function load(page: Page, url: string = page.url()): Promise<void> {
  const [resumed] = await Promise.all([page.waitForResponse('**/api/chat/*/stream'), page.goto(url)])
  expect(resumed.ok()).toBe(true)
}

async function ask(page: Page, question: string): Promise<void> {
  await page.getByLabel('Question').fill(question)
  await page.keyboard.press('Enter')
}

/** Waits until the newest answer is running, and has reached its numbers. */
async function counting(page: Page): Promise<void> {
  await page.locator('p').last().getByText('1, 2, ').waitFor()
  await page.getByRole('button', { name: 'Stop' }).waitFor()
}

/** Waits until the page is idle, without an error, and shows exactly these messages. */
async function expectMessages(page: Page, messages: readonly unknown[]): Promise<void> {
  const shown = async () => ({
    isIdle: await page.getByLabel('Question').isEnabled(),
    messages: await page.locator('p').allTextContents(),
    error: await page.locator('output').textContent(),
  })
  await expect.poll(shown).toEqual({ isIdle: true, messages, error: '' })
}

describe.runIf(lacks === '')(lacks === '' ? 'Next.js' : `Next.js (${lacks})`, () => {
  beforeAll(async () => {
    project = await buildProject(shared.use(temporaryFolder('next')).path)
    const cluster = shared.use(await startCluster({ nodes: 1, secure: true }))
    variables = { ...(await prepare(cluster, MANUAL)), ...NO_TELEMETRY }
    browser = shared.use(await startBrowser())
  })
  afterAll(() => shared.disposeAsync())

  test('the build checks the types, and has no warning', () => {
    expect(project.buildOutput).toMatch(/Finished TypeScript/)
    expect(project.buildOutput).not.toMatch(/warning/i)
  })

  test('a reload during an answer resumes it, and a later one shows it once', async () => {
    const server = await startServer()
    const page = await openChat(server)
    {
      using _held = server.holdAnswers()
      await ask(page, 'Why?')
      await counting(page)
      await load(page)
      await counting(page)
    }
    await expectMessages(page, ['Why?', WHY])
    await load(page)
    await expectMessages(page, ['Why?', WHY])
  })

  test('a tool waits for its approval, and runs once however often the page reloads', async () => {
    const server = await startServer()
    const page = await openChat(server)
    await ask(page, 'A refund, please.')
    await page.getByText('order-7').waitFor()
    await load(page)
    await expectMessages(page, ['A refund, please.', ''])
    expect(server.printed('Refunding')).toBe(0)
    {
      using _held = server.holdAnswers()
      await page.getByRole('button', { name: 'Approve' }).click()
      await counting(page)
      await load(page)
      await counting(page)
    }
    const approved = ['A refund, please.', `The order is refunded. ${ENDING}`]
    await expectMessages(page, approved)
    await load(page)
    await expectMessages(page, approved)

    await ask(page, 'Another refund.')
    await page.getByRole('button', { name: 'Deny' }).click()
    await expectMessages(page, [...approved, 'Another refund.', `The order is not refunded. ${ENDING}`])
    expect([server.printed('Refunding order-7'), await page.locator('fieldset').count()]).toEqual([1, 0])
  })

  test('Stop aborts the model, and the next question has the stopped answer in its prompt', async () => {
    const server = await startServer()
    const page = await openChat(server)
    {
      using _held = server.holdAnswers()
      await ask(page, 'Why?')
      await counting(page)
      await page.getByRole('button', { name: 'Stop' }).click()
      await expectMessages(page, ['Why?', expect.stringMatching(/\d[,.] $/)])
      await expect.poll(() => server.printed('The model was stopped')).toBe(1)
    }
    const earlier = await page.locator('p').allTextContents()
    await load(page)
    await expectMessages(page, earlier)
    await ask(page, 'How?')
    await expectMessages(page, [...earlier, 'How?', scriptedAnswer('How?', earlier)])
  })

  test('during a deploy the old server finishes the answer, and the new one shows it', async () => {
    const [old, next] = [await startServer(), await startServer()]
    const page = await openChat(old)
    const held = old.holdAnswers()
    await ask(page, 'Why?')
    await counting(page)
    const stopped = old.stop()
    await expect.poll(() => old.isListening()).toBe(false)
    // This ends the last request to the old server, so only `after` keeps it alive.
    await load(page, page.url().replace(old.url, next.url))
    await counting(page)
    held[Symbol.dispose]()
    await expectMessages(page, ['Why?', WHY])
    // Next.js exits with 128 and the number of the signal.
    expect(await stopped).toBe(143)
  })
})
