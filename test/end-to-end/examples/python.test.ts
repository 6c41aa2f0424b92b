/** The programs of docs/python.md, against three nodes. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { buffer } from 'node:stream/consumers'
import { startBroker } from '@millrace/broker'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { Shell } from '../../docs/shell.ts'
import { hasProgram, readAll, startCluster, type TestCluster } from '../base/testkit.ts'

interface Payment {
  readonly account: string
  readonly amount: number
}

const ROOT = join(import.meta.dirname, '../../..')
const FIRST: Payment = { account: 'ada', amount: 7 }
const FAILING_WORKER = `
from worker import book, work
def handle(job):
    if job["attempt"] == 1 and job["value"]["amount"] % 20 == 0:
        raise ValueError("declined")
    book(job)
work("payments", "failing", handle, lease_ms=15_000)`

const linesOf = (payments: readonly Payment[]): string => payments.map(one => `${JSON.stringify(one)}\n`).join('')
const byAccount = (payments: readonly Payment[]) => Object.groupBy(payments, ({ account }) => account)

describe.runIf(hasProgram('python3'))('the Python programs (need python3)', () => {
  let cluster: TestCluster
  beforeAll(async () => {
    cluster = await startCluster()
  })
  afterAll(() => cluster[Symbol.asyncDispose]())

  function python(args: readonly string[], urls: readonly string[] = cluster.urls) {
    const { MILLRACE_CA: SSL_CERT_FILE, MILLRACE_TOKEN } = cluster.env
    const env = { PATH: process.env.PATH, MILLRACE_URL: urls.join(), MILLRACE_TOKEN, SSL_CERT_FILE }
    const child = spawn('python3', ['-B', ...args], { cwd: join(ROOT, 'examples/python'), env })
    onTestFinished(() => void child.kill('SIGKILL'))
    const printed: Payment[] = []
    createInterface(child.stdout).on('line', line => printed.push(JSON.parse(line)))
    const ended = Promise.all([once(child, 'close'), buffer(child.stderr)])
    return { child, printed, ended: ended.then(([[code], stderr]) => ({ code, stderr: String(stderr) })) }
  }

  it("print the payment twice with the page's commands", async () => {
    await using broker = await startBroker()
    const [, shown] = /^```sh\n(.*?)^```$/ms.exec(readFileSync(join(ROOT, 'docs/python.md'), 'utf8'))!
    const commands = shown!.replaceAll(/http:[/\d.:]+/g, broker.url)
    const shell = new Shell(join(ROOT, 'examples/python'), `export PYTHONDONTWRITEBYTECODE=1\n${commands}`)
    onTestFinished(() => shell.signal('SIGKILL'))
    await expect.poll(() => shell.output.match(/"amount": 7/g)).toHaveLength(2)
  })

  it('keep the order of each key, without loss or duplicates, while jobs fail and their node is killed', async () => {
    const others = Array.from({ length: 120 }, (_, amount) => ({ account: `a\u2028 &${amount % 7}`, amount }))
    const producer = python(['producer.py'])
    producer.child.stdin.write(linesOf([FIRST, ...others.slice(0, 40)]))
    await expect.poll(() => readAll(cluster, 'payments')).toHaveLength(41)
    const reader = python(['reader.py'])
    const workers = [python(['worker.py']), python(['-c', FAILING_WORKER])]
    for (const { printed } of [reader, ...workers]) await expect.poll(() => printed.length).toBeGreaterThan(20)
    producer.child.stdin.write(linesOf(others.slice(40, 100)))
    await expect.poll(() => reader.printed.length).toBeGreaterThan(45)
    await cluster.nodes[0]!.crash()
    producer.child.stdin.end(linesOf(others.slice(100)))
    expect(await producer.ended).toMatchObject({ code: 0 })

    for (const { printed } of [reader, ...workers]) {
      // The jobs of a lost answer wait for their lease of a minute.
      await expect.poll(() => printed.length, { timeout: 120_000 }).toBeGreaterThan(others.length)
      expect(byAccount(printed)).toEqual(byAccount([FIRST, ...others]))
    }
    for (const { child } of workers) child.kill('SIGTERM')
    expect(await workers[0]!.ended).toMatchObject({ code: 0 })
    expect(await workers[1]!.ended).toEqual({ code: 0, stderr: expect.stringContaining('declined') })
  })

  it('store a record once if its answer is lost', async () => {
    const node = cluster.via(2)
    await using lossy = createServer(async (request, response) => {
      const headers = { 'content-type': 'application/json' }
      const answer = await node.fetch(request.url!, { method: 'POST', headers, body: await buffer(request) })
      if (request.url!.includes('/records')) response.destroy()
      else response.end(await answer.text())
    })
    await once(lossy.listen(0, '127.0.0.1'), 'listening')
    const producer = python(
      ['producer.py'],
      [`http://127.0.0.1:${(lossy.address() as AddressInfo).port}`, ...node.urls],
    )
    producer.child.stdin.end(linesOf([{ account: 'once', amount: 1 }]))
    expect(await producer.ended).toEqual({ code: 0, stderr: expect.stringContaining('WARNING') })
    const stored = (await readAll(node, 'payments')).map(({ value }) => value as Payment)
    expect(byAccount(stored).once).toHaveLength(1)
  })

  it('do not repeat a refused call', async () => {
    const { ended } = python(['-c', 'from reader import follow; next(follow("none"))'])
    expect(await ended).toEqual({ code: 1, stderr: expect.stringMatching(/RuntimeError: 404 .*UNKNOWN_TOPIC/) })
  })
})
