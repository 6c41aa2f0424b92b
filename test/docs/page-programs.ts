/**
 * Runs the TypeScript blocks of a page. They form one program, so a later block can use what an earlier one made; a block
 * with a `title` is a file, and has its own test. A program that waits for SIGTERM gets it when each of its consumer
 * groups has done a record. In the README each block is a program, which `README.md#1` names.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { startBroker } from '@millrace/broker'
import { type Client, connect, json } from '@millrace/client'
import { expect, onTestFinished } from 'vitest'
import { userEnvironment } from '../end-to-end/base/registry.ts'

const ROOT = join(import.meta.dirname, '../..')
export const URL_IN_DOCS = 'http://127.0.0.1:7070'

/** The programs of this page need providers; service-accounts.test.ts runs them. */
const ACCOUNTS_PAGE = 'docs/operate/sign-in.md'
/** Its examples are fragments; sdk-examples.test.ts runs them. */
const SDK_REFERENCE = 'docs/reference/sdk/'

function pages(): readonly string[] {
  const docs = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
  const files = docs.filter(file => file.endsWith('.md')).map(file => join('docs', file))
  const readme = blocksOf('README.md').map((_, at) => `README.md#${at + 1}`)
  return [...readme, ...files.filter(file => file !== ACCOUNTS_PAGE && !file.startsWith(SDK_REFERENCE))]
}

function blocksOf(file: string): readonly string[] {
  return Array.from(readFileSync(join(ROOT, file), 'utf8').matchAll(/^```ts\n(.*?)^```$/gms), ([, block]) => block!)
}

export function programOf(page: string): string {
  const [file = '', number] = page.split('#')
  return number === undefined ? blocksOf(file).join('\n') : blocksOf(file)[Number(number) - 1]!
}

/** Pages whose program is meant to print something. `orders` gets a record before each run, with a total of 7. */
export const PRINTS: Readonly<Record<string, RegExp>> = {
  'docs/testing.md': /^12$/m,
  'README.md#1': /^ann has ordered 2 × mill$/m,
  'README.md#2': /^mail to ann in attempt 2$/m,
  'README.md#3': /^a millrace$/m,
  'docs/concepts/browser.md': /^hello$/m,
  'docs/concepts/results.md': /^packed mill\nreceipts \d \d audit\na mill costs 12$/m,
  'docs/concepts/job-fate.md':
    /^(?=.*^order-2 is not shipped$)(?=.*^refund 1200 for order-2: no address$)order-1 is shipped$/ms,
  'docs/concepts/from-queues.md': /^(?=.*^JOB_NOT_DONE$)(?=.*^refund invoice-0: no such order$)\/invoices\/7\.pdf$/ms,
  'docs/concepts/flows.md':
    /^Your import is done: 5000 rows\n(bound 9\nbound 5|bound 5\nbound 9)\nboth books are shipped\n\S+ waiting\ncancelled$/m,
  'docs/concepts/erasing.md': /^true true\nthe bytes are gone\n1$/m,
  'docs/concepts/keys.md': /^left: 10\nplaced\n(paid\ninvoiced|cancelled)\n\{ balance: 10 \} 1$/m,
  'docs/concepts/streams.md': /^world\nHello\nagain\n.*\/answer-1 Hello$.*\/answer-2 true$/ms,
  'docs/concepts/append.md': /^true$/m,
  'docs/concepts/outbox.md': /^relayed to ann: Welcome!$/m,
  'docs/concepts/reading.md': /^caught up: 19$/m,
  'docs/concepts/later.md': /^How was it\?$/m,
  'docs/concepts/traces.md': /^12$/m,
  'docs/operate/workers.md': /^invoice for 7$/m,
}

/** Pages whose second run prints something else, because it builds on the first. */
const PRINTS_AGAIN: Readonly<Record<string, RegExp>> = {
  'docs/concepts/reading.md': /^caught up: 38$/m,
  // The first run has scheduled `index`, which comes first if the second run starts late.
  'docs/concepts/later.md': /^(How was it\?|index)$/m,
}

/** These have no end, and are killed when they have printed what they should. */
const ENDLESS = ['docs/concepts/browser.md', 'docs/concepts/reading.md']
const LAST_LINE = 'the program has reached its last line'

export interface Running {
  readonly child: ChildProcess
  readonly output: () => string
  /** The exit code, or the signal. */
  readonly ended: Promise<unknown>
}

export interface Runtime {
  /** A folder in which the program's imports resolve. */
  readonly project: string
  readonly node: string
  readonly flags?: readonly string[]
}

/** Runs `page.mts` in a folder. A server in the program listens on a free port of loopback. */
export function start(cwd: string, { node, flags = [] }: Runtime): Running {
  const args = [...flags, '--disable-warning=ExperimentalWarning', 'page.mts']
  const env = { ...userEnvironment(), HOST: '127.0.0.1', PORT: '0' }
  const child = spawn(node, args, { cwd, env, timeout: 60_000, killSignal: 'SIGKILL' })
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

export const PAGES_WITH_PROGRAMS: readonly string[] = pages().filter(page => programOf(page) !== '')

/** Runs a page's program twice in a row, in one folder and against one broker, and checks its output each time. */
export async function runTwice(page: string, runtime: Runtime): Promise<void> {
  await using broker = await startBroker({ topics: { orders: { partitions: 3 }, demo: { partitions: 3 } } })
  await using client = connect(broker)
  const program = programOf(page)
  const cwd = mkdtempSync(join(runtime.project, '.snippet-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  writeFileSync(join(cwd, 'page.mts'), `${program.replaceAll(URL_IN_DOCS, broker.url)}\nconsole.log('${LAST_LINE}')`)
  const isEndless = ENDLESS.includes(page)
  const first = PRINTS[page] ?? /^/
  for (const [run, printed] of Object.entries({ first, second: PRINTS_AGAIN[page] ?? first })) {
    await client.topic('orders', { value: json() }).append({ key: 'c-1', value: { total: 7 } })
    const { child, output, ended } = start(cwd, runtime)
    const report = (): string => `the ${run} run has printed:\n${output()}`
    const isAtEnd = (): boolean => isEndless || output().includes(LAST_LINE)
    if (isEndless || program.includes('SIGTERM')) {
      const hasWorked = async (): Promise<boolean> =>
        printed.test(output()) &&
        (isAtEnd() || /\.finished\s*$/.test(program)) &&
        (await idleGroups(client, program)).length === 0
      await expect.poll(async () => child.exitCode !== null || (await hasWorked()), { timeout: 60_000 }).toBe(true)
      expect(child.exitCode, `it has not waited for its signal; ${report()}`).toBeNull()
      child.kill('SIGTERM')
    }
    expect(await ended, report()).toBe(isEndless ? 'SIGTERM' : 0)
    expect(output(), report()).toMatch(printed)
    expect(isAtEnd(), report()).toBe(true)
    expect(await idleGroups(client, program), report()).toEqual([])
  }
}
