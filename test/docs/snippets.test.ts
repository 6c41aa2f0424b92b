/**
 * Runs every TypeScript block of README.md and docs/. The blocks of a page form one program, so a later block can use what
 * an earlier one made. Each program is a process of its own that talks to a broker in memory. One that waits for SIGTERM
 * gets it when each of its consumer groups has done a record.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { startBroker } from '@millrace/broker'
import { type Client, connect, json } from '@millrace/client'
import { expect, it, onTestFinished } from 'vitest'

const ROOT = join(import.meta.dirname, '../..')
const URL_IN_DOCS = 'http://127.0.0.1:7070'

/** The programs of this page need providers; service-accounts.test.ts runs them. */
const ACCOUNTS_PAGE = 'docs/operate/sign-in.md'

function pages(): readonly string[] {
  const docs = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
  const files = docs.filter(file => file.endsWith('.md')).map(file => join('docs', file))
  return ['README.md', ...files.filter(file => file !== ACCOUNTS_PAGE)]
}

function programOf(page: string): string {
  const text = readFileSync(join(ROOT, page), 'utf8')
  return [...text.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, block]) => block).join('\n')
}

/** Pages whose program is meant to print something. `orders` has one record at the start, with a total of 7. */
const PRINTS: Readonly<Record<string, RegExp>> = {
  'README.md': /pack 2 × mill/,
  'docs/start.md': /^12$/m,
  'docs/concepts/browser.md': /^hello$/m,
  'docs/concepts/results.md': /^packed mill\nplaced \d \d audit\na mill costs 12$/m,
  'docs/concepts/flows.md':
    /^Your import is done: 50000 rows$.*^bound 9\nimport-7 finished\nimport-8 waiting\ncancelled$/ms,
  'docs/concepts/erasing.md': /^true true\nthe bytes are gone\n1$/m,
  'docs/concepts/keys.md': /^left: 10\nplaced\n(paid\ninvoiced|cancelled)\n\{ balance: 10 \} 1$/m,
  'docs/concepts/streams.md': /^world\nHello\nagain\n.*^user-7\/answer-1 Hello$.*^user-7\/answer-2 true$/ms,
  'docs/concepts/append.md': /^true$/m,
  'docs/concepts/outbox.md': /^relayed to ann: Welcome!$/m,
  'docs/concepts/reading.md': /^caught up: 7$/m,
}

/** These have no end, and are killed when they have printed what they should. */
const ENDLESS = ['docs/concepts/browser.md', 'docs/concepts/reading.md']
const LAST_LINE = 'the program has reached its last line'

interface Running {
  readonly child: ChildProcess
  readonly output: () => string
  /** The exit code, or the signal. */
  readonly ended: Promise<unknown>
}

function start(program: string): Running {
  // Inside the workspace, where its packages can be imported.
  const cwd = mkdtempSync(join(import.meta.dirname, '.snippet-'))
  writeFileSync(join(cwd, 'page.ts'), `${program}\nconsole.log('${LAST_LINE}')`)
  const args = ['--conditions=millrace-source', '--disable-warning=ExperimentalWarning', 'page.ts']
  const child = spawn(process.execPath, args, { cwd, timeout: 60_000, killSignal: 'SIGKILL' })
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text
    })
  const ended = once(child, 'close').then(([code, signal]) => code ?? signal)
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await ended
    rmSync(cwd, { recursive: true })
  })
  return { child, output: () => output, ended }
}

/** The consumer groups that a program joins at the broker of the test, and that have not done a record yet. */
async function idleGroups(client: Client, program: string): Promise<readonly string[]> {
  if (!program.includes(URL_IN_DOCS)) return []
  // `overlap` names a group without joining it.
  const idle = new Set([...program.matchAll(/(?<!overlap: \{ )\bgroup: '(\w+)'/g)].map(([, group]) => group!))
  for (const { topic, group } of await client.groups.list()) {
    const { partitions } = await client.groups.describe(topic, group)
    if (partitions.some(({ highWatermark, unsettled }) => unsettled < highWatermark)) idle.delete(group)
  }
  return [...idle]
}

const withCode = pages().filter(page => programOf(page) !== '')

it('the pages that are named here have programs', () =>
  expect(withCode).toEqual(expect.arrayContaining(Object.keys(PRINTS))))

it.for(withCode)(
  'the TypeScript of %s runs to its end, and its workers handle records',
  { tags: ['slow'] },
  async page => {
    await using broker = await startBroker({ topics: { orders: { partitions: 3 }, demo: { partitions: 3 } } })
    await using client = connect(broker)
    // The README's worker stops after one record, which is to be its own.
    if (page !== 'README.md')
      await client.topic('orders', { value: json() }).append({ key: 'c-1', value: { total: 7 } })
    const program = programOf(page)
    const { child, output, ended } = start(program.replaceAll(URL_IN_DOCS, broker.url))
    const isEndless = ENDLESS.includes(page)
    const printed = PRINTS[page] ?? /^/
    if (isEndless || program.includes('SIGTERM')) {
      const hasWorked = async (): Promise<boolean> =>
        printed.test(output()) && (await idleGroups(client, program)).length === 0
      await expect.poll(async () => child.exitCode !== null || (await hasWorked()), { timeout: 60_000 }).toBe(true)
      expect(child.exitCode, `it has not waited for its signal\n${output()}`).toBeNull()
      child.kill('SIGTERM')
    }
    expect(await ended, output()).toBe(isEndless ? 'SIGTERM' : 0)
    expect(output()).toMatch(printed)
    if (!isEndless) expect(output()).toContain(LAST_LINE)
    expect(await idleGroups(client, program), output()).toEqual([])
  },
)

// typescript-eslint needs an older compiler than ours. This is what its rules found in samples.
it.for(withCode)('the TypeScript of %s leaves no promise of stop() or close() alone', page => {
  expect(programOf(page)).not.toMatch(/(?:^|=>) *\w+\.(?:stop|close)\(/m)
})
