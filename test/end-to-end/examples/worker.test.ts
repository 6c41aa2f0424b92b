/** The service in examples/worker, as its README starts it. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json as readJson, text as readText } from 'node:stream/consumers'
import { type Client, json } from '@millrace/client'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { startCluster, type TestCluster } from '../base/testkit.ts'

interface Email {
  readonly to: string
  readonly text: string
}

const ROOT = join(import.meta.dirname, '../../..')
const README = readFileSync(join(ROOT, 'examples/worker/README.md'), 'utf8')
const [, ARGS = ''] = /^node (.*main\.ts) &$/m.exec(README) ?? []
/** Requests that one worker has under way at a time. */
const CONCURRENCY = 16

/** Answers nothing until it is opened. */
class EmailService {
  readonly requests: (Email & { readonly fence: number; status: number })[] = []
  readonly #held: (() => void)[] = []
  readonly #server: Server
  #isOpen = false

  constructor() {
    this.#server = createServer(async (request, response) => {
      const email = (await readJson(request)) as Email
      const answer = (): void => this.#answer(email, Number(request.headers['x-fence']), response)
      if (this.#isOpen) answer()
      else this.#held.push(answer)
    })
  }

  get waiting(): number {
    return this.#held.length
  }

  async start(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  open(): void {
    this.#isOpen = true
    for (const answer of this.#held.splice(0)) answer()
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  #answer(email: Email, fence: number, response: ServerResponse): void {
    const isFirst = this.requests.every(({ to }) => to !== email.to)
    const status = email.text === 'broken' ? 422 : email.text === 'late' && isFirst ? 503 : 200
    this.requests.push({ ...email, fence, status })
    response.writeHead(status).end(email.text)
  }
}

let cluster: TestCluster
let client: Client
let service: EmailService
let variables: NodeJS.ProcessEnv
const started: ChildProcess[] = []

beforeEach(async () => {
  cluster = await startCluster({ nodes: 1 })
  client = cluster.connect()
  await client.topics.create('emails', { partitions: 3 })
  service = new EmailService()
  variables = { ...process.env, ...cluster.programEnv, SERVICE_URL: await service.start() }
})
afterEach(async () => {
  for (const child of started.splice(0)) child.kill('SIGKILL')
  service.close()
  await client.close()
  await cluster[Symbol.asyncDispose]()
})

function startWorker(): ChildProcess {
  const child = spawn(process.execPath, ARGS.split(' '), {
    cwd: ROOT,
    env: variables,
    stdio: ['ignore', 'inherit', 'pipe'],
  })
  started.push(child)
  return child
}

async function exitCode(child: ChildProcess): Promise<number | null> {
  if (child.exitCode === null && child.signalCode === null) await once(child, 'exit')
  return child.exitCode
}

it('two workers send each email once, although one is stopped on the way', async () => {
  const emails = Array.from({ length: 200 }, (_, n) => ({ to: `${n}@example.com`, text: 'hello' }))
  emails[0]!.text = 'broken'
  emails[1]!.text = 'late'
  const topic = client.topic('emails', { value: json<Email>() })
  await topic.appendMany(emails.map(value => ({ key: value.to, value })))
  const [stopped, other] = [startWorker(), startWorker()]
  await expect.poll(() => service.waiting).toBe(2 * CONCURRENCY)

  stopped.kill('SIGTERM')
  service.open()
  expect(await exitCode(stopped)).toBe(0)
  const sent = (): string[] => service.requests.filter(({ status }) => status === 200).map(({ to }) => to)
  await expect.poll(() => sent().length).toBe(emails.length - 1)
  other.kill('SIGTERM')
  expect(await exitCode(other)).toBe(0)

  expect(new Set(sent()).size).toBe(emails.length - 1)
  const [first, second] = service.requests.filter(({ text }) => text === 'late')
  expect([first?.status, second?.status]).toEqual([503, 200])
  expect(second!.fence).toBeGreaterThan(first!.fence)
  const { partitions } = await client.groups.describe('emails', 'mailer')
  expect(partitions.flatMap(({ failed }) => failed)).toMatchObject([{ error: '422 broken', attempts: 1 }])
  expect(partitions.reduce((sum, { unsettled }) => sum + unsettled, 0)).toBe(1)
  expect(service.requests).toHaveLength(emails.length + 1)
})

it('a worker whose group is deleted ends with an exit code', async () => {
  const worker = startWorker()
  const errors = readText(worker.stderr!)
  await expect.poll(async () => (await client.groups.list('emails')).length).toBe(1)
  await client.groups.delete('emails', 'mailer')
  expect(await exitCode(worker)).toBe(1)
  expect(await errors).toContain('consumer group mailer was deleted')
})
