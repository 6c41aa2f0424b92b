import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  type CommandResult,
  millrace as entryPoint,
  isAlive,
  ONE_LINE,
  runMillrace,
  startCluster,
  startMillrace,
  type TestCluster,
  temporaryFolder,
  waitFor,
} from '../base/testkit.ts'

describe('the commands against a cluster', () => {
  let cluster: TestCluster
  beforeAll(async () => {
    cluster = await startCluster()
  })
  afterAll(() => cluster?.[Symbol.asyncDispose]())

  function millrace(args: readonly string[], input = ''): Promise<CommandResult> {
    return runMillrace(args, { env: cluster.env, input })
  }

  async function topic(name: string, partitions = 3): Promise<void> {
    const made = await millrace(['topics', 'create', name, '--partitions', String(partitions)])
    expect(made, made.stderr).toMatchObject({ exitCode: 0 })
  }

  it('create, list, describe and delete topics', async () => {
    await topic('books', 2)
    expect(await millrace(['topics', 'create', 'books'])).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(ONE_LINE),
    })
    expect(await millrace(['topics', 'create', 'books', '--if-not-exists', '--retention', '1d'])).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/topic books has retentionMs 0, not \d+.*SETTINGS_DIFFER/),
    })
    expect((await millrace(['topics', 'list'])).stdout).toMatch(/^books +2 +3 +none +0$/m)
    const described = JSON.parse((await millrace(['topics', 'describe', 'books', '--json'])).stdout)
    expect(described).toMatchObject({ name: 'books', replication: 3, partitions: [{ partition: 0 }, { partition: 1 }] })
    expect(await millrace(['topics', 'alter', 'books', '--retention', 'consumed'])).toMatchObject({ exitCode: 0 })
    expect((await millrace(['topics', 'list'])).stdout).toMatch(/^books +2 +3 +consumed +0$/m)
    expect(JSON.parse((await millrace(['topics', 'list', '--json'])).stdout)).toMatchObject([{ retention: 'consumed' }])
    expect(await millrace(['topics', 'delete', 'books'])).toMatchObject({ exitCode: 0 })
    expect(await millrace(['topics', 'describe', 'books'])).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('UNKNOWN_TOPIC'),
    })
  })

  it('append lines and tail them', async () => {
    await topic('lines')
    const lines = Array.from({ length: 5000 }, (_, at) => `line ${at}`)
    const appended = await millrace(['append', 'lines'], lines.join('\n'))
    expect(appended).toMatchObject({ exitCode: 0, stdout: '' })
    expect(appended.stderr).toMatch(/^appended 5,000 records .* to lines \(partition .*\) in \d+\.\d\d s/)
    const tailed = await millrace(['tail', 'lines'])
    expect(tailed).toMatchObject({ exitCode: 0, stderr: '' })
    expect(tailed.stdout.trimEnd().split('\n').toSorted()).toEqual(lines.toSorted())
  })

  it('append a file with keys: each key in one partition, in order', async () => {
    using folder = temporaryFolder('append')
    const file = join(folder.path, 'orders.ndjson')
    const orders = Array.from({ length: 300 }, (_, at) => ({ customer: { id: `c-${at % 10}` }, at }))
    writeFileSync(file, orders.map(order => JSON.stringify(order)).join('\n'))
    await topic('orders')
    const appended = await millrace(['append', 'orders', file, '--key', '.customer.id', '--json'])
    expect(JSON.parse(appended.stderr)).toMatchObject({ topic: 'orders', appended: 300, notStored: 0, unknown: 0 })
    const { stdout } = await millrace(['tail', 'orders', '--json'])
    const read = stdout
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line) as { partition: number; key: string; value: { at: number } })
    expect(read).toHaveLength(300)
    for (let customer = 0; customer < 10; customer++) {
      const own = read.filter(({ key }) => key === `c-${customer}`)
      expect(new Set(own.map(({ partition }) => partition)).size).toBe(1)
      expect(own.map(({ value }) => value.at)).toEqual(Array.from({ length: 30 }, (_, at) => at * 10 + customer))
    }
  })

  it('append names the invalid input and how much was stored', async () => {
    await topic('checked')
    const bad = await millrace(['append', 'checked', '--json'], '{}\n{}\nnot json\n{}')
    expect(bad.exitCode).toBe(2)
    const [summary, error] = bad.stderr.trimEnd().split('\n')
    expect(JSON.parse(summary!)).toMatchObject({ appended: 2 })
    expect(error).toContain('record 3 of the input is not JSON')
    const unknown = await millrace(['append', 'nowhere'], 'x\n')
    expect(unknown).toMatchObject({ exitCode: 1, stderr: expect.stringMatching(ONE_LINE) })
    expect(unknown.stderr).toContain('UNKNOWN_TOPIC')
  })

  it('a file from Windows gives the same records through the command and over HTTP', async () => {
    using folder = temporaryFolder('windows')
    const file = join(folder.path, 'orders.json')
    const text = Buffer.from(
      '\ufeff[\r\n  {"id": 12345678901234567890, "name": "café"},\r\n  {"id": 2}\r\n]\r\n',
      'utf16le',
    )
    writeFileSync(file, text)
    await topic('by-command', 1)
    await topic('by-http', 1)
    const appended = await millrace(['append', 'by-command', file, '--json'])
    expect(JSON.parse(appended.stderr)).toMatchObject({ appended: 2, partitions: { 0: 2 } })
    await cluster.fetch('/v1/topics/by-http/records', {
      method: 'POST',
      headers: { 'content-type': 'application/x-ndjson' },
      body: text,
    })
    const expected = '{"id": 12345678901234567890, "name": "café"}\n{"id": 2}\n'
    for (const name of ['by-command', 'by-http']) expect((await millrace(['tail', name])).stdout).toBe(expected)
  })

  it('append --null separates records by NUL', async () => {
    await topic('nul', 1)
    await millrace(['append', 'nul', '--null'], 'a\nb\0c\0')
    const { stdout } = await millrace(['tail', 'nul', '--json'])
    expect(
      stdout
        .trimEnd()
        .split('\n')
        .map(line => (JSON.parse(line) as { value: string }).value),
    ).toEqual(['a\nb', 'c'])
  })

  it('tail from an offset, a count, and live', async () => {
    await topic('feed', 1)
    await millrace(['append', 'feed'], 'a\nb\nc\nd\n')
    expect((await millrace(['tail', 'feed', '--from', '2', '--partition', '0'])).stdout).toBe('c\nd\n')
    expect((await millrace(['tail', 'feed', '--count', '3'])).stdout).toBe('a\nb\nc\n')
    expect((await millrace(['tail', 'feed', '--until', '60 min'])).stdout).toBe('')
    expect((await millrace(['tail', 'feed', '--last', '3'])).stdout).toBe('b\nc\nd\n')
    await using live = startMillrace(['tail', 'feed', '--follow', '--from', 'earliest'], { env: cluster.via(2).env })
    await waitFor(() => live.stdout === 'a\nb\nc\nd\n', { what: 'the first records', timeoutMs: 20_000 })
    await millrace(['append', 'feed'], 'e\n')
    await waitFor(() => live.stdout.endsWith('e\n'), { what: 'the new record', timeoutMs: 20_000 })
    live.process.kill('SIGINT')
    expect(await live.ended).toMatchObject({ exitCode: 130, stderr: '' })
  })

  it('tail ends without an error when its reader closes the pipe', async () => {
    await topic('pipe', 1)
    await millrace(['append', 'pipe'], Array.from({ length: 20_000 }, (_, at) => `line ${at}`).join('\n'))
    const command = startMillrace(['tail', 'pipe'], { env: cluster.env })
    command.process.stdout?.once('data', () => command.process.stdout?.destroy())
    expect(await command.ended).toMatchObject({ exitCode: 0, stderr: '' })
  })

  it('append reads its input only as fast as it can append', async ({ skip }) => {
    if (process.platform !== 'linux') skip('only /proc shows the peak memory of a process')
    await topic('large')
    const { file, args } = entryPoint('append', 'large')
    const child = spawn(file, [...args], { env: { ...process.env, ...cluster.env }, stdio: ['pipe', 'ignore', 'pipe'] })
    const chunk = Buffer.from(`${'x'.repeat(999)}\n`.repeat(1000))
    for (let sent = 0; sent < 128; sent++)
      if (!child.stdin.write(chunk)) await new Promise(resolve => child.stdin.once('drain', resolve))
    const peak = peakMemory(child.pid!)
    child.stdin.end()
    expect(await new Promise(resolve => child.once('close', resolve))).toBe(0)
    expect(peak).toBeLessThan(350 * 2 ** 20)
  })

  it('cluster status distinguishes a healthy cluster from one without a node', async () => {
    await topic('watched')
    await cluster.spreadLeaders('watched')
    const healthy = await waitFor(
      async () => {
        const result = await millrace(['cluster', 'status', '--json'])
        return result.exitCode === 0 && result
      },
      { what: 'health', timeoutMs: 20_000 },
    )
    const status = JSON.parse(healthy.stdout) as {
      nodes: { answers: boolean }[]
      partitions: { topic: string | null }[]
    }
    expect(status.nodes.map(node => node.answers)).toEqual([true, true, true])
    expect(status.partitions.filter(partition => partition.topic === 'watched')).toHaveLength(3)

    const victim = cluster.nodes[2]!
    await victim.crash()
    expect(isAlive(victim.pid)).toBe(false)
    const degraded = await millrace(['cluster', 'status'])
    expect(degraded.exitCode).toBe(1)
    expect(degraded.stdout).toContain('node 3 does not answer')
    await victim.restart()
  })

  /** Peak memory of a process, in bytes. */
  function peakMemory(pid: number): number {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8')
    return Number(/^VmHWM:\s+(\d+) kB/m.exec(status)?.[1]) * 1024
  }
})
