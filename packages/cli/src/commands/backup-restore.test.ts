// @module-tag slow
/** `backup restore` of real backups, with nodes in this process. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import {
  createBackup,
  initCluster,
  initJoiningNode,
  loadConfig,
  type NodeConfig,
  type RunningNode,
  serveNode,
  startBroker,
} from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { sleep } from '@millrace/record/real-timers'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { freePorts } from '../process/ports.ts'
import { runProgram } from '../program.ts'
import { streamTerminal } from '../terminal/terminal.ts'

type Settings = Readonly<Record<string, string>>

const PATIENCE = { timeout: 20_000, interval: 200 }

let folder: string
let backup: string
let running: RunningNode[] = []

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'millrace-restore-'))
  backup = join(folder, 'backup')
})
afterEach(async () => {
  await stopAll()
  rmSync(folder, { recursive: true })
})

async function run(...args: string[]): Promise<{ exitCode: number; stdout: string; stderr: string }> {
  const seen = { stdout: '', stderr: '' }
  const streamOf = (name: keyof typeof seen) =>
    new PassThrough().on('data', (chunk: Buffer) => {
      seen[name] += chunk
    })
  const terminal = streamTerminal(streamOf('stdout') as unknown as NodeJS.WriteStream, streamOf('stderr'))
  const exitCode = await runProgram(args, terminal)
  await terminal.flush()
  return { exitCode, ...seen }
}

/** Settings of a cluster with these node numbers, on free ports and in new folders. */
async function clusterSettings(...numbers: number[]): Promise<Settings[]> {
  const addresses = (await freePorts(3 * numbers.length)).map(port => `127.0.0.1:${port}`)
  const nodes = numbers.map((node, at) => ({
    node,
    clientUrl: `http://${addresses[3 * at]}`,
    peerAddress: addresses[3 * at + 1],
  }))
  return numbers.map((node, at) => ({
    node: String(node),
    dataDir: mkdtempSync(join(folder, 'node-')),
    'listen.client': addresses[3 * at]!,
    'listen.peer': addresses[3 * at + 1]!,
    'listen.admin': addresses[3 * at + 2]!,
    'cluster.nodes': JSON.stringify(nodes),
    'log.level': 'silent',
  }))
}

const configOf = (flags: Settings): NodeConfig => loadConfig({ flags })
const restore = (settings: Settings, ...args: string[]) =>
  run('backup', 'restore', backup, ...Object.entries(settings).flatMap(pair => ['--set', pair.join('=')]), ...args)

/** @returns the first node's URL */
async function start(...settings: Settings[]): Promise<string> {
  const onFatal = (error: Error): never => {
    throw error
  }
  const nodes = await Promise.all(settings.map(each => serveNode(configOf(each), { onFatal })))
  running.push(...nodes)
  for (const { url } of nodes) await expect.poll(async () => (await fetch(`${url}/readyz`)).status, PATIENCE).toBe(200)
  return nodes[0]!.url
}

async function stopAll(): Promise<void> {
  await Promise.all(running.map(node => node.close()))
  running = []
}

test('a restore onto one node is healthy, and a node that is added catches up', { timeout: 120_000 }, async () => {
  const three = await clusterSettings(1, 2, 3)
  await initCluster(three.map(configOf))
  const original = await start(...three)
  await run('topics', 'create', 'orders', '--partitions', '1', '--url', original)
  await createBackup({ urls: [original], out: backup })
  await stopAll()
  const [one] = await clusterSettings(5)
  await restore(one!)
  const url = await start(one!)
  expect(await run('cluster', 'status', '--wait', '--url', url)).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/Healthy.*\nthe cluster has one node, so 1 replicated topic has only one copy/),
  })
  await run('topics', 'create', 'later', '--url', url)
  const [added] = await clusterSettings(2)
  expect(await run('cluster', 'add-node', '2', '--no-wait', '--url', url)).toMatchObject({ exitCode: 0 })
  await initJoiningNode(configOf(added!), { urls: [url] })
  expect((await run('topics', 'list', '--url', await start(added!))).stdout).toContain('later')
  await expect
    .poll(async () => await run('cluster', 'status', '--url', url), PATIENCE)
    .toMatchObject({ exitCode: 1, stdout: expect.stringContaining('orders/0 has 2 of 3 replicas') })
})

test('names the topics whose streams have expired in the backup, and its advice reads them', {
  timeout: 60_000,
}, async () => {
  const topics = { chats: { partitions: 1, keys: true }, lasting: { partitions: 1, keys: true } } as const
  {
    await using broker = await startBroker({ topics, dataDir: join(folder, 'original') })
    await using client = connect(broker.url)
    await client.topic('lasting', { value: text }).stream('chat').create({ ttlMs: 3_600_000 })
    const chat = client.topic('chats', { value: text }).stream('chat')
    await Promise.all([chat.create({ ttlMs: 1_000 }), chat.append('Hello')])
    await createBackup({ urls: [broker.url], out: backup })
  }
  await sleep(1_100)
  const [node] = await clusterSettings(1)
  const { stdout, stderr } = await restore(node!, '--json')
  expect(JSON.parse(stdout)).toMatchObject({ topicsWithExpiredStreams: ['chats'] })
  expect(stderr).toContain('millrace tail chats --key STREAM --from earliest')
  const url = await start(node!)
  expect((await run('tail', 'chats', '--key', 'chat', '--from', 'earliest', '--url', url)).stdout).toBe('Hello\n')
})
