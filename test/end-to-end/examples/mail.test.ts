/** The mail service in examples/mail, as its README starts it. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json as readJson, text as readText } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { startCluster, type TestCluster } from '../base/testkit.ts'

const ROOT = join(import.meta.dirname, '../../..')
const README = readFileSync(join(ROOT, 'examples/mail/README.md'), 'utf8')

let cluster: TestCluster
let api: Server
let variables: NodeJS.ProcessEnv
/** Addresses that the API does not know. */
const unknown = new Set<string>()
const requests: { readonly to: string; readonly id: unknown; readonly status: number }[] = []
const started: ChildProcess[] = []

beforeEach(async () => {
  requests.length = 0
  api = createServer(async (request, response) => {
    const { to } = (await readJson(request)) as { readonly to: string }
    const isFirst = requests.every(earlier => earlier.to !== to)
    const status = unknown.has(to) ? 422 : to.startsWith('late') && isFirst ? 503 : 200
    requests.push({ to, id: request.headers['idempotency-key'], status })
    response.writeHead(status).end(status === 422 ? 'unknown address' : '')
  })
  await once(api.listen(0, '127.0.0.1'), 'listening')
  cluster = await startCluster({ nodes: 1 })
  const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`
  variables = { ...process.env, ...cluster.programEnv, MAIL_API: url }
  await using client = cluster.connect()
  await client.topics.create('mails', { retention: 'consumed' })
  await client.topics.create('undelivered')
})
afterEach(async () => {
  for (const child of started.splice(0)) child.kill('SIGKILL')
  api.close()
  api.closeAllConnections()
  await cluster[Symbol.asyncDispose]()
})

/** Starts a file with the options that the README gives to Node. */
function start(file: string, ...args: readonly string[]): ChildProcess {
  const [, options = ''] = new RegExp(`^node (.*/${file})`, 'm').exec(README) ?? []
  const child = spawn(process.execPath, [...options.split(' '), ...args], {
    cwd: ROOT,
    env: variables,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  started.push(child)
  return child
}

/** Runs a file to its end. @returns what it has printed */
async function run(file: string, ...args: readonly string[]): Promise<string> {
  const child = start(file, ...args)
  const [output, errors, [code]] = await Promise.all([
    readText(child.stdout!),
    readText(child.stderr!),
    once(child, 'exit'),
  ])
  expect(code, errors).toBe(0)
  return output
}

it('sends mails, tries again, lists what it gave up, and sends that later', async () => {
  const sent = (): string[] => requests.filter(({ status }) => status === 200).map(({ to }) => to)
  unknown.add('new@example.com')
  const worker = start('worker.ts')
  const log = readText(worker.stderr!)
  await run('add.ts', 'ann@example.com', 'late@example.com', 'new@example.com')
  await expect.poll(() => sent().toSorted()).toEqual(['ann@example.com', 'late@example.com', 'postmaster@example.com'])
  await expect.poll(() => run('failed.ts')).toBe('new@example.com: 422 unknown address (attempts: 1)\n')

  unknown.clear()
  await run('failed.ts', 'retry')
  await expect.poll(sent).toContain('new@example.com')
  const ended = once(worker, 'exit')
  worker.kill('SIGTERM')
  expect(await ended).toEqual([0, null])
  expect(await run('failed.ts')).toBe('')
  expect(await log).toBe('late@example.com, attempt 1: Error: 503 \n')
  // Both attempts of a mail have the same id, and no two mails do.
  expect(new Set(requests.map(({ to, id }) => `${to} ${id}`)).size).toBe(4)
  expect(new Set(requests.map(({ id }) => id)).size).toBe(4)
})

it('waits for a mail, and says why one was given up', async () => {
  unknown.add('nobody@example.com').add('postmaster@example.com')
  start('worker.ts')
  expect(await run('send.ts', 'ann@example.com')).toBe('sent\n')
  const failing = start('send.ts', 'nobody@example.com')
  const [errors, [code]] = await Promise.all([readText(failing.stderr!), once(failing, 'exit')])
  expect([code, errors]).toEqual([1, expect.stringContaining('the job is parked: 422 unknown address')])
  await expect.poll(() => run('failed.ts')).toContain('postmaster@example.com: 422')
  // The notice that cannot be sent gets no notice of its own.
  await using client = cluster.connect()
  const lag = async () => (await client.groups.describe('undelivered', 'notifier')).partitions
  await expect.poll(async () => (await lag()).reduce((sum, { cursor }) => sum + cursor, 0)).toBe(2)
  expect(requests.map(({ to }) => to)).toEqual(['ann@example.com', 'nobody@example.com', 'postmaster@example.com'])
})
