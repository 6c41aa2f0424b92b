/** The server of examples/chat in a process of its own, and the tabs of a browser that use it. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { BrowserContext, Locator, Page } from 'playwright-core'
import { freePorts, temporaryFolder, waitFor } from './testkit.ts'

export const EXAMPLE: string = join(import.meta.dirname, '../../examples/chat')

const START: string = JSON.parse(readFileSync(join(EXAMPLE, 'package.json'), 'utf8')).scripts.start
const LOAD_GATE = `--import=${new URL('chat-model-gate.ts', import.meta.url)}`

export class ChatApp implements AsyncDisposable {
  readonly url: string
  /** All that it has printed, also before a restart. */
  stdout = ''
  stderr = ''
  readonly #env: NodeJS.ProcessEnv
  readonly #folder = temporaryFolder('chat')
  readonly #gate = join(this.#folder.path, 'model-gate')
  #child: ChildProcess | undefined

  private constructor(port: number, variables: NodeJS.ProcessEnv) {
    this.url = `http://127.0.0.1:${port}`
    const { PATH, NODE_COMPILE_CACHE, NODE_OPTIONS } = process.env
    this.#env = { PATH, NODE_COMPILE_CACHE, NODE_OPTIONS, ...variables, PORT: String(port), MODEL_GATE: this.#gate }
  }

  static async start(variables: NodeJS.ProcessEnv = {}): Promise<ChatApp> {
    const [port] = await freePorts(1)
    const app = new ChatApp(port!, variables)
    await app.start().catch(async (error: unknown) => {
      await app[Symbol.asyncDispose]()
      throw error
    })
    return app
  }

  /** Runs the script `start` in a temporary folder, which gets the data. */
  async start(): Promise<void> {
    const args = START.split(' ').map(word => (word.endsWith('.ts') ? join(EXAMPLE, word) : word))
    const child = spawn(process.execPath, [LOAD_GATE, ...args.slice(1)], { cwd: this.#folder.path, env: this.#env })
    const before = this.stdout.length
    this.#child = child
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text
    })
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text
    })
    const hasStarted = (): boolean => this.stdout.includes(this.url, before)
    await waitFor(() => hasStarted() || child.exitCode !== null, { what: 'the chat to start', timeoutMs: 60_000 })
    if (!hasStarted()) throw new Error(`the chat has not started: ${this.stderr}`)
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
