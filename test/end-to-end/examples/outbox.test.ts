/** The programs of examples/outbox with both databases, killed or stopped at chosen SQL statements. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { type Client, json } from '@millrace/client'
import pg from 'pg'
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { startCluster, type TestCluster, temporaryFolder } from '../base/testkit.ts'
import { hasPostgres, type Postgres, startPostgres } from './postgres.ts'
import type { Breakpoint } from './sql-breakpoint.ts'

const ROOT = join(import.meta.dirname, '../../..')
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8')
const README_COMMANDS = Array.from(read('examples/outbox/README.md').matchAll(/^node (.*?main\.ts) (.*)$/gm))
const TOPIC = 'placed-orders'

const stack = new AsyncDisposableStack()
let cluster: TestCluster
let client: Client
let postgres: Postgres | undefined
let databaseUrl: string
let databases = 0

beforeAll(async () => {
  cluster = stack.use(await startCluster({ nodes: 1 }))
  client = stack.use(cluster.connect())
  if (hasPostgres) postgres = stack.use(await startPostgres())
})
afterAll(() => stack.disposeAsync())

/** Gives a test an empty database and an empty topic. */
function withDatabase(kind: string): void {
  beforeEach(async ({ skip }) => {
    const name = `shop${databases++}`
    if (kind === 'SQLite') databaseUrl = join(stack.use(temporaryFolder('outbox')).path, name)
    else {
      if (postgres === undefined) return skip('Postgres is not installed')
      await query(`CREATE DATABASE ${name}`, postgres.url('postgres'))
      databaseUrl = postgres.url(name)
    }
    await client.topics.create(TOPIC, { partitions: 1 })
    return () => client.topics.delete(TOPIC)
  })
}

async function query(sql: string, url = databaseUrl): Promise<readonly object[]> {
  if (!url.startsWith('postgres:')) {
    using db = new DatabaseSync(url, { timeout: 30_000 })
    return db.prepare(sql).all()
  }
  const connection = new pg.Client(url)
  await connection.connect()
  return (await connection.query(sql).finally(() => connection.end())).rows
}

function start(command: string, breakpoint?: Breakpoint) {
  const preload = breakpoint === undefined ? [] : ['--import', join(import.meta.dirname, 'sql-breakpoint.ts')]
  const args = [...preload, ...`${README_COMMANDS[0]![1]} ${command}`.split(' ')]
  const env = { ...cluster.programEnv, DATABASE_URL: databaseUrl, BREAKPOINT: JSON.stringify(breakpoint) }
  const child = spawn(process.execPath, args, { cwd: ROOT, env: { ...process.env, ...env, NODE_NO_WARNINGS: '1' } })
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text
    })
  const ended = once(child, 'close').then(([code, signal]) => code ?? signal)
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await ended
  })
  return { child, ended, output: () => output }
}

/** @returns what the program has printed */
async function run(command: string): Promise<string> {
  const { ended, output } = start(command)
  expect(await ended, output()).toBe(0)
  return output()
}

async function kill(command: string, when: Breakpoint['when'], statement: string): Promise<void> {
  const { ended, output } = start(command, { signal: 'SIGKILL', when, statement })
  expect(await ended, output()).toBe('SIGKILL')
}

/** @returns what lets the program go on, and resolves with its exit code and its output */
async function pause(command: string, when: Breakpoint['when'], statement: string) {
  const { child, ended, output } = start(command, { signal: 'SIGSTOP', when, statement })
  await expect.poll(output).toBe('at the breakpoint\n')
  return async () => {
    // Again and again, since it says where it is before it stops.
    await expect.poll(() => child.kill('SIGCONT')).toBe(false)
    return [await ended, output()]
  }
}

const HAS_ENDED = [0, 'at the breakpoint\n']

/** The amounts of the orders in the topic. */
async function appended(): Promise<readonly number[]> {
  const topic = client.topic(TOPIC, { value: json<{ cents: number }>() })
  const amounts: number[] = []
  for await (const { records } of topic.read({ from: 'earliest' }))
    for (const { value } of records) amounts.push(value.cents)
  return amounts
}

describe.for(['SQLite', 'Postgres'])('with %s', kind => {
  withDatabase(kind)

  it('the commands of the README print its total', async () => {
    let printed = ''
    for (const [, , command] of README_COMMANDS) printed += await run(command!)
    expect(printed).toBe('ann: 1230 cents\n')
  })

  it('each committed order has one record, wherever the shop and the relay are killed', async () => {
    await kill('place ann 1', 'before', 'INSERT INTO outbox')
    await kill('place ann 2', 'before', 'COMMIT')
    await kill('place ann 3', 'after', 'COMMIT')
    await kill('relay', 'after', 'SELECT id')
    await kill('relay', 'before', 'DELETE')
    expect([await appended(), await query('SELECT key FROM outbox')]).toEqual([[3], [{ key: 'ann' }]])
    await kill('relay', 'after', 'DELETE')
    // SQLite gives this row the number that the last one had.
    await run('place ann 4')
    await run('relay')
    expect(await appended()).toEqual([3, 4])
    expect(await query('SELECT CAST(cents AS int) AS cents FROM orders')).toEqual([{ cents: 3 }, { cents: 4 }])
    expect(await query('SELECT id FROM outbox')).toEqual([])
  })

  it('a relay that another one has overtaken stores nothing twice, and deletes no newer row', async () => {
    await run('place ann 1')
    const resume = await pause('relay', 'after', 'SELECT id')
    await run('relay')
    await run('place ann 2')
    expect(await resume()).toEqual(HAS_ENDED)
    expect(await appended()).toEqual([1, 2])
  })

  it('the projection counts each record once, when it is killed and when two run', async () => {
    const topic = client.topic(TOPIC, { value: json() })
    const append = (cents: number) => topic.append({ key: 'ann', value: { customer: 'ann', cents } })
    await append(1)
    await kill('project', 'before', 'INSERT INTO totals')
    await kill('project', 'before', 'COMMIT')
    await kill('project', 'after', 'COMMIT')
    await append(10)
    const resume = await pause('project', 'before', 'BEGIN')
    expect(await run('project')).toBe('ann: 11 cents\n')
    expect(await resume()).toEqual([1, expect.stringContaining('another process runs this projection')])
    expect(await query('SELECT CAST(cents AS int) AS cents FROM totals')).toEqual([{ cents: 11 }])
  })
})

describe('with Postgres only', () => {
  withDatabase('Postgres')

  it('a row that commits after a later one is relayed, and no row of its key overtakes it', async () => {
    const commit = await pause('place ann 1', 'before', 'COMMIT')
    const sameKey = start('place ann 2')
    await expect.poll(() => query('SELECT locktype FROM pg_locks WHERE NOT granted')).toHaveLength(1)
    await run('place bob 3')
    start('relay --live')
    await expect.poll(appended).toEqual([3])
    expect([await commit(), await sameKey.ended]).toEqual([HAS_ENDED, 0])
    await expect.poll(appended).toEqual([3, 1, 2])
  })

  it('a row that is refused holds up its key and no other, until it is corrected', async () => {
    for (const order of ['ann 1', 'ann 2', 'bob 3']) await run(`place ${order}`)
    await query('ALTER TABLE outbox DROP CONSTRAINT outbox_value_check')
    await query("UPDATE outbox SET value = value || repeat(' ', 2000000) WHERE seq = 1")
    const relay = start('relay --live')
    await expect.poll(relay.output).toContain('2 rows stay')
    expect(await appended()).toEqual([3])
    await query('UPDATE outbox SET value = trim(value)')
    await expect.poll(appended).toEqual([3, 1, 2])
  })
})

it('the SQL of the page is that of the example', () => {
  const [, sql] = /^```sql\n(.*)\n```$/m.exec(read('docs/concepts/outbox.md'))!
  expect(read('examples/outbox/src/postgres.ts')).toContain(sql)
})
