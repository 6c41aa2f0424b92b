/** The microservice in examples/nest, as its README builds and starts it. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { text as readText } from 'node:stream/consumers'
import { type Client, json } from '@millrace/client'
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest'
import { startCluster, type TestCluster } from '../base/testkit.ts'

const ROOT = join(import.meta.dirname, '../../..')
const README = readFileSync(join(ROOT, 'examples/nest/README.md'), 'utf8')
const [, BUILD = ''] = /^npx (tsc .*)$/m.exec(README) ?? []
const [, ARGS = ''] = /^node (.*main\.js) &$/m.exec(README) ?? []

let cluster: TestCluster
let client: Client
const started: ChildProcess[] = []

beforeAll(() => {
  const [command = '', ...args] = BUILD.split(' ')
  const built = spawnSync(join(ROOT, 'node_modules/.bin', command), args, { cwd: ROOT, encoding: 'utf8' })
  expect(built.status, built.stdout).toBe(0)
})
beforeEach(async () => {
  cluster = await startCluster({ nodes: 1 })
  client = cluster.connect()
  await client.topics.create('orders', { partitions: 3 })
})
afterEach(async () => {
  for (const child of started.splice(0)) child.kill('SIGKILL')
  await client.close()
  await cluster[Symbol.asyncDispose]()
})

function startService(args: readonly string[] = ARGS.split(' ')): ChildProcess {
  const env = { ...process.env, ...cluster.programEnv, NO_COLOR: '1' }
  const child = spawn(process.execPath, args, { cwd: ROOT, env, stdio: ['ignore', 'pipe', 'pipe'] })
  started.push(child)
  return child
}

async function exitCode(child: ChildProcess): Promise<number | null> {
  if (child.exitCode === null && child.signalCode === null) await once(child, 'exit')
  return child.exitCode
}

async function appendOrders(from: number, to: number): Promise<void> {
  const orders = client.topic('orders', { value: json<object>() })
  const items = Array.from({ length: to - from }, (_, at) => `item ${from + at}`)
  await orders.appendMany(items.map(item => ({ key: item, value: { item, count: 1 } })))
}

async function parcels(): Promise<string[]> {
  const found: string[] = []
  for await (const { records } of client
    .topic('parcels', { value: json<{ text: string }>() })
    .read({ from: 'earliest' }))
    for (const { value } of records) found.push(value.text)
  return found
}

it('orders whose handler throws come again, and none is handled twice when a service is stopped', async () => {
  const services = [startService(), startService()]
  const outputs = services.map(({ stdout, stderr }) => Promise.all([readText(stdout!), readText(stderr!)]))
  await client.topic('orders', { value: json<object>() }).append({ value: { item: 'mill', count: 0 } })
  await appendOrders(0, 20)
  // There is no topic for parcels yet, so that handlers throw.
  const failed = async () => {
    const { partitions } = await client.groups.describe('orders', 'packing')
    return partitions.flatMap(partition => partition.failed)
  }
  await expect.poll(async () => (await failed()).filter(({ dueTime }) => dueTime !== undefined).length).toBe(20)

  await client.topics.ensure('parcels', { partitions: 1 })
  await expect.poll(async () => (await parcels()).length).toBe(20)
  await appendOrders(20, 500)
  await expect.poll(async () => (await parcels()).length).toBeGreaterThan(20)
  services[0]!.kill('SIGTERM')
  expect(await exitCode(services[0]!)).toBe(0)
  await appendOrders(500, 600)
  await expect.poll(async () => (await parcels()).length).toBeGreaterThanOrEqual(600)
  services[1]!.kill('SIGTERM')
  expect(await exitCode(services[1]!)).toBe(0)

  expect((await parcels()).toSorted()).toEqual(Array.from({ length: 600 }, (_, n) => `1 item ${n}`).toSorted())
  expect(await failed()).toMatchObject([{ attempts: 1, error: '0 pieces', dueTime: undefined }])
  expect((await Promise.all(outputs)).flat().join('')).toContain('UNKNOWN_TOPIC')
})

it("a handler's error is stored with its record, and logged with its stack", async () => {
  const service = startService()
  const errors = readText(service.stderr!)
  // The handler cannot destructure this value.
  const job = await client.topic('orders', { value: json<null>() }).append({ value: null })
  const failed = async () => (await client.groups.describe('orders', 'packing')).partitions[job.partition]?.failed
  await expect.poll(failed).toMatchObject([{ error: expect.stringContaining("Cannot destructure property 'item'") }])
  service.kill('SIGTERM')
  expect(await errors).toMatch(/TypeError: Cannot destructure property 'item'.*\n +at OrdersController\.pack /)
})

it.for(['microservice', 'hybrid'])('a %s application finishes its running handlers at SIGTERM', async kind => {
  await client.topics.create('parcels', { partitions: 1 })
  await appendOrders(0, 3)
  const service = startService(['--conditions=millrace-source', 'examples/nest/test/held-service.mjs', kind])
  const errors = readText(service.stderr!)
  let output = ''
  service.stdout!.setEncoding('utf8').on('data', (text: string) => {
    output += text
  })
  await expect.poll(() => output).toBe('started\n'.repeat(3))
  service.kill('SIGTERM')

  expect(await errors).toBe('')
  expect(await exitCode(service)).toBe(0)
  expect(output).toBe(`${'started\n'.repeat(3)}${'saved\n'.repeat(3)}database closed\n`)
  expect(await parcels()).toHaveLength(3)
  const { partitions } = await client.groups.describe('orders', 'packing')
  for (const partition of partitions) expect(partition).toMatchObject({ failed: [], unsettled: 0 })
})

it('a service whose topic is deleted ends with an exit code', async () => {
  const service = startService()
  const errors = readText(service.stderr!)
  await expect.poll(async () => (await client.groups.list('orders')).length).toBe(1)
  await client.topics.delete('orders')
  expect(await exitCode(service)).toBe(1)
  expect(await errors).toContain('MillraceError')
})
