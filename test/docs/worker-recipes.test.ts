// @module-tag slow
/** Checks what the manual says about its batching worker and its production worker, by running their blocks. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { startBroker } from '@millrace/broker'
import { type Client, connect, json } from '@millrace/client'
import { describe, expect, it, onTestFinished } from 'vitest'
import { programOf, type Running, start, URL_IN_DOCS } from './page-programs.ts'

const SOURCES = { project: import.meta.dirname, node: process.execPath, flags: ['--conditions=millrace-source'] }

/** Starts a program in a folder of its own. */
function run(program: string, url: string): Running & { readonly cwd: string } {
  const cwd = mkdtempSync(join(SOURCES.project, '.snippet-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  writeFileSync(join(cwd, 'page.mts'), program.replaceAll(URL_IN_DOCS, url))
  return { cwd, ...start(cwd, SOURCES) }
}

function replaced(program: string, text: string, replacement: string): string {
  expect(program).toContain(text)
  return program.replace(text, replacement)
}

describe('the worker that handles jobs in batches', () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/concepts/consumers.md'), 'utf8')
  const [, block = ''] = /^## Handle jobs in batches$.*?^```ts\n(.*?)^```$/ms.exec(page) ?? []
  const topics = { clicks: { partitions: 3 } }

  /** The block, which prints the ids of each `INSERT`. Its batches wait until the expression `until` is true. */
  function program(until: string): string {
    const held = replaced(block, 'sleep(20)', `(async () => { do await sleep(20); while (!(${until})) })()`)
    const logged = replaced(held, '  const sql', "  console.log('insert', ...rows.map(({ id }) => id))\n  const sql")
    return `import { connect, json } from 'millrace'
      const client = connect('${URL_IN_DOCS}')
      let isStopping = false
      process.once('SIGTERM', () => {
        isStopping = true
        void client.close()
      })
      ${replaced(logged, 'await clicks.append(', '// ')}`
  }

  const batches = (output: string): string[][] =>
    [...output.matchAll(/^insert (.*)$/gm)].map(([, ids]) => ids!.split(' '))

  function storedCount(cwd: string): unknown {
    using db = new DatabaseSync(join(cwd, 'clicks.db'))
    return db.prepare('SELECT count(*) AS count FROM clicks').get()?.count
  }

  async function append(client: Client, ids: readonly string[], keyOf = (_id: string) => 'ann'): Promise<void> {
    const records = ids.map(id => ({ key: keyOf(id), value: { id, page: id === 'bad' ? null : '/' } }))
    await client.topic('clicks', { value: json() }).appendMany(records)
  }

  const numbered = (count: number): string[] => Array.from({ length: count }, (_, n) => String(n))

  it('fills batches of 500 from one key, and stores a repeated record once', async () => {
    await using broker = await startBroker({ topics })
    await using client = connect(broker)
    await append(client, [...numbered(750), ...numbered(750)])
    const { child, ended, output, cwd } = run(program('batch.length >= 500'), broker.url)
    await expect.poll(() => batches(output()).map(({ length }) => length)).toEqual([500, 500, 500])
    child.kill('SIGTERM')
    expect(await ended).toBe(0)
    expect(storedCount(cwd)).toBe(750)
  })

  it('fails only the bad record of a batch', async () => {
    await using broker = await startBroker({ topics })
    await using client = connect(broker)
    await client.groups.ensure('clicks', 'warehouse', { order: 'none', attemptsMax: 1 })
    await append(client, ['bad', ...numbered(99)])
    const { cwd } = run(program('batch.length === 100'), broker.url)
    await broker.idle('clicks', 'warehouse', { timeoutMs: 30_000 })
    const { partitions } = await client.groups.describe('clicks', 'warehouse')
    expect(partitions.flatMap(({ failed }) => failed)).toMatchObject([
      { offset: 0, error: expect.stringContaining('NOT NULL') },
    ])
    expect(storedCount(cwd)).toBe(99)
  })

  it('puts at most one record of a key into a batch, in order, with the order by key', async () => {
    await using broker = await startBroker({ topics })
    await using client = connect(broker)
    const keyOf = (id: string): string => String(Number(id) % 10)
    await append(client, numbered(50), keyOf)
    const { output } = run(replaced(program('batch.length >= 10'), "order: 'none'", "order: 'key'"), broker.url)
    await expect.poll(() => batches(output()).flat().length).toBe(50)
    expect(batches(output()).flatMap(ids => ids.map(Number).sort((a, b) => a - b))).toEqual(numbered(50).map(Number))
  })

  it('stores and acknowledges its open batch when it stops', async () => {
    await using broker = await startBroker({ topics })
    await using client = connect(broker)
    await append(client, numbered(100))
    const until = "console.log('waiting', batch.length), isStopping"
    const { child, ended, output, cwd } = run(program(until), broker.url)
    await expect.poll(output).toContain('waiting 100')
    child.kill('SIGTERM')
    expect(await ended).toBe(0)
    expect(storedCount(cwd)).toBe(100)
    for (const partition of (await client.groups.describe('clicks', 'warehouse')).partitions)
      expect(partition).toMatchObject({ failed: [], unsettled: 0 })
  })
})

describe('the production worker', () => {
  const program = programOf('docs/operate/workers.md')

  it('is live but not ready while the cluster is down', async () => {
    await using broker = await startBroker()
    const printPort = "process.env.HOST, function () { console.log('port', this.address().port) })"
    const { output } = run(replaced(program, 'process.env.HOST)', printPort), broker.url)
    await expect.poll(output).toMatch(/^port \d+\n/m)
    const [, port] = /^port (\d+)$/m.exec(output())!
    const status = async (path: string): Promise<number> =>
      (await fetch(`http://127.0.0.1:${port}${path}`, { method: 'HEAD' })).status
    await expect.poll(() => status('/ready')).toBe(200)
    await broker.close()
    await expect.poll(() => status('/ready')).toBe(503)
    expect(await status('/live')).toBe(200)
  })

  it('logs a failure with its stack, and exits when its topic is deleted', async () => {
    await using broker = await startBroker({ topics: { orders: { partitions: 1 } } })
    await using client = connect(broker)
    await client.topic('orders', { value: json() }).append({ key: 'c-1', value: null })
    const { output, ended } = run(program, broker.url)
    await expect.poll(output).toMatch(/^c-1, attempt 1: TypeError: .*\n +at /m)
    await client.topics.delete('orders')
    expect(await ended).toBe(1)
  })
})
