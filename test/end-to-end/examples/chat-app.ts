/** A server of examples/chat in a process of its own, and the tabs of a browser that use it. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { BrowserContext, Locator, Page } from 'playwright-core'
import { freePorts, runMillrace, type TestCluster, temporaryFolder, waitFor } from '../base/testkit.ts'

export const EXAMPLE: string = join(import.meta.dirname, '../../../examples/chat')

const START: string = JSON.parse(readFileSync(join(EXAMPLE, 'package.json'), 'utf8')).scripts.start
const START_ARGS = START.split(' ')
  .slice(1)
  .map(word => (word.endsWith('.ts') ? join(EXAMPLE, word) : word))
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
  readonly #args: readonly string[]
  #child: ChildProcess | undefined

  private constructor(port: number, variables: NodeJS.ProcessEnv, args: readonly string[]) {
    this.#args = args
    this.url = `http://127.0.0.1:${port}`
    const { PATH, NODE_COMPILE_CACHE, NODE_OPTIONS } = process.env
    this.#env = { PATH, NODE_COMPILE_CACHE, NODE_OPTIONS, ...variables, PORT: String(port), MODEL_GATE: this.#gate }
  }

  /** @param args the arguments of Node; default: those of the script `start` */
  static async start(variables: NodeJS.ProcessEnv = {}, args: readonly string[] = START_ARGS): Promise<ChatApp> {
    const [port] = await freePorts(1)
    const app = new ChatApp(port!, variables, args)
    const started = lastStart.then(() => app.start())
    lastStart = Promise.allSettled([started])
    await started.catch(async (error: unknown) => {
      await app[Symbol.asyncDispose]()
      throw error
    })
    return app
  }

  /** Runs the server in a temporary folder, which gets the data. */
  async start(): Promise<void> {
    const child = spawn(process.execPath, [LOAD_GATE, ...this.#args], { cwd: this.#folder.path, env: this.#env })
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

  /** Counts the lines of the output that begin with a text. */
  printed(text: string): number {
    return this.stdout.split('\n').filter(line => line.startsWith(text)).length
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

/** Runs a page's commands. The topic has one partition, so that its leader is known. @returns the server's variables */
export async function prepare(cluster: TestCluster, page: string): Promise<NodeJS.ProcessEnv> {
  const printed: string[] = []
  for (const [, line = ''] of page.matchAll(/millrace ((?:topics|tokens) create [^`\n]*)/g)) {
    const args = line.split(' ').map(word => word.replaceAll("'", ''))
    const more = line.startsWith('topics') ? ['--partitions', '1'] : []
    const { exitCode, stdout, stderr } = await runMillrace([...args, ...more], { env: cluster.env })
    if (exitCode !== 0) throw new Error(`millrace ${line}: ${stderr}`)
    printed.push(stdout.trim())
  }
  return { ...cluster.programEnv, MILLRACE_TOKEN: printed[1] }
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
