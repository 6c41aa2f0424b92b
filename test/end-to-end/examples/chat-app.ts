/** The server of examples/chat in a process of its own, and the tabs of a browser that use it. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { BrowserContext, Locator, Page } from 'playwright-core'
import { build } from 'rolldown'
import { freePorts, temporaryFolder, waitFor } from '../base/testkit.ts'

export const EXAMPLE: string = join(import.meta.dirname, '../../../examples/chat')

const START: string = JSON.parse(readFileSync(join(EXAMPLE, 'package.json'), 'utf8')).scripts.start
const LOAD_GATE = `--import=${new URL('chat-model-gate.ts', import.meta.url)}`

/** Servers start one after the other, since loading their sources takes a whole processor. */
let lastStart: Promise<unknown> = Promise.resolve()

export class ChatApp implements AsyncDisposable {
  readonly url: string
  /** All that it has printed, also before a restart. */
  stdout = ''
  stderr = ''
  readonly #env: NodeJS.ProcessEnv
  readonly #folder = temporaryFolder('chat')
  readonly #gate = join(this.#folder.path, 'model-gate')
  readonly #file: string
  #child: ChildProcess | undefined

  private constructor(port: number, variables: NodeJS.ProcessEnv, file: string) {
    this.#file = file
    this.url = `http://127.0.0.1:${port}`
    const { PATH, NODE_COMPILE_CACHE, NODE_OPTIONS } = process.env
    this.#env = { PATH, NODE_COMPILE_CACHE, NODE_OPTIONS, ...variables, PORT: String(port), MODEL_GATE: this.#gate }
  }

  static async start(variables: NodeJS.ProcessEnv = {}, file: string = START.split(' ').at(-1)!): Promise<ChatApp> {
    const [port] = await freePorts(1)
    const app = new ChatApp(port!, variables, file)
    const started = lastStart.then(() => app.start())
    lastStart = Promise.allSettled([started])
    await started.catch(async (error: unknown) => {
      await app[Symbol.asyncDispose]()
      throw error
    })
    return app
  }

  /** Runs the script `start` in a temporary folder, which gets the data. */
  async start(): Promise<void> {
    const args = START.split(' ').map(word => (word.endsWith('.ts') ? join(EXAMPLE, this.#file) : word))
    const child = spawn(process.execPath, [LOAD_GATE, ...args.slice(1)], { cwd: this.#folder.path, env: this.#env })
    this.#child = child
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text
    })
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text
    })
    await waitFor(async () => (await this.isListening()) || child.exitCode !== null, {
      what: 'the chat to start',
      timeoutMs: 60_000,
    })
    if (child.exitCode !== null) throw new Error(`the chat has not started: ${this.stderr}`)
  }

  isListening(): Promise<boolean> {
    return fetch(`${this.url}/none`, { method: 'HEAD' }).then(
      () => true,
      () => false,
    )
  }

  /** Sends SIGTERM. @returns the exit code */
  async stop(): Promise<unknown> {
    this.#child!.kill('SIGTERM')
    return (await once(this.#child!, 'exit'))[0]
  }

  /** Keeps answers from ending until the result is disposed of. */
  holdAnswers(): Disposable {
    writeFileSync(this.#gate, '')
    return { [Symbol.dispose]: () => rmSync(this.#gate) }
  }

  async crash(): Promise<void> {
    if (this.#child?.kill('SIGKILL')) await once(this.#child, 'exit')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.crash()
    this.#folder[Symbol.dispose]()
  }
}

/** Bundles the page of the manual. It renders in React's strict mode, as under `next dev`. */
export async function manualPageScript(): Promise<string> {
  const input = join(EXAMPLE, 'src/app/page.tsx')
  const render = `
    import { StrictMode } from 'react'
    import { createRoot } from 'react-dom/client'
    createRoot(document.querySelector('main')).render(<StrictMode><Page /></StrictMode>)`
  const plugins = [{ name: 'render', transform: (code: string, id: string) => (id === input ? code + render : null) }]
  const checks = { moduleLevelDirective: false }
  return (await build({ input, plugins, checks, platform: 'browser', write: false })).output[0].code
}

export class ChatTab {
  readonly page: Page

  private constructor(page: Page) {
    this.page = page
  }

  static async open(context: BrowserContext, url: string): Promise<ChatTab> {
    const page = await context.newPage()
    page.setDefaultTimeout(60_000)
    await page.goto(url)
    return new ChatTab(page)
  }

  async ask(question: string): Promise<void> {
    await this.page.getByLabel('Question').fill(question)
    await this.page.getByRole('button', { name: 'Send' }).click()
  }

  /** @param turn counted from 0 */
  async begun(turn: number): Promise<void> {
    await this.#turn(turn).locator('.answer', { hasText: 'I only pretend' }).waitFor()
  }

  async isAnswering(turn: number): Promise<boolean> {
    return (await this.#turn(turn).getAttribute('aria-busy')) === 'true'
  }

  /** Waits for the end of an answer. */
  async ended(turn: number): Promise<{ question: string; answer: string; status: string }> {
    const article = this.#turn(turn).and(this.page.locator('[aria-busy=false]'))
    const text = async (name: string): Promise<string> => (await article.locator(`.${name}`).textContent()) ?? ''
    const answer = await text('answer')
    const question = (await this.page.locator('.question').nth(turn).textContent()) ?? ''
    return { question, answer, status: await text('status') }
  }

  #turn(turn: number): Locator {
    return this.page.locator('article[data-role=assistant]').nth(turn)
  }
}
