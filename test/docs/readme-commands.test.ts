import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  appendOne,
  createTopic,
  hasProgram,
  startCluster,
  type TestCluster,
  waitFor,
} from '../end-to-end/base/testkit.ts'

const README = readFileSync(new URL('../../README.md', import.meta.url), 'utf8')

/** The curl commands of the README, without trailing comments. */
const README_LINES = README.split('\n')
  .map(line => line.trim())
  .filter(line => line.startsWith('curl '))
  .map(line => line.replace(/\s+#.*$/, ''))

/** Commands that must work even if the README does not show them. */
const ALWAYS = [
  `curl --data-binary 'hello' localhost:7070/v1/topics/demo/records`,
  `curl -N 'localhost:7070/v1/topics/demo/records?from=earliest&live=true'`,
  `curl -N -H 'Accept: text/event-stream' 'localhost:7070/v1/topics/demo/records?from=earliest&live=true'`,
  `curl 'localhost:7070/v1/topics/demo/records?from=earliest'`,
  `curl -H 'Content-Type: application/json' -d '{"topic":"demo","records":{"records":[{"value":"aGVsbG8="}]}}' localhost:7070/millrace.v1alpha1.LogService/Append`,
  `curl -H 'Content-Type: application/json' -d '{}' localhost:7070/millrace.v1alpha1.TopicService/ListTopics`,
]

/** Three processes compile the sources, which takes longer than the hooks of other unit tests may. */
const START_TIMEOUT_MS = 120_000

describe('Every curl line in README succeeds against each of the three nodes while leaders are spread', () => {
  let cluster: TestCluster
  beforeAll(async () => {
    // As `dev` runs it, which the README starts.
    cluster = await startCluster({ secure: false })
    await createTopic(cluster, 'demo')
    await cluster.spreadLeaders('demo')
    for (const partition of [0, 1, 2]) await appendOne(cluster, 'demo', 'first', partition)
  }, START_TIMEOUT_MS)
  afterAll(() => cluster?.[Symbol.asyncDispose]())

  it('README shows how to append and how to read', () => {
    expect(README_LINES.length).toBeGreaterThanOrEqual(2)
  })

  it.for([...new Set([...README_LINES, ...ALWAYS])])('%s', async (line, { skip }) => {
    if (!hasProgram('curl')) skip('no curl on this machine')
    for (const { layout } of cluster.nodes) {
      const command = line
        .replaceAll('localhost:7070', `localhost:${layout.ports.client}`)
        .replace(/^curl /, 'curl -sS --fail-with-body ')
      await (line.includes('live=true') ? keepsWaiting(command) : succeeds(command))
    }
  })

  interface Started {
    readonly process: ChildProcess
    readonly output: () => string
  }

  function start(command: string): Started {
    let output = ''
    // `exec` replaces the shell by curl, so that killing the process ends curl.
    const child = spawn('sh', ['-c', `exec ${command}`], { stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => {
        output += text
      })
    return { process: child, output: () => output }
  }

  async function succeeds(command: string): Promise<void> {
    const { process, output } = start(command)
    const exitCode = await new Promise(resolve => process.once('close', resolve))
    expect(exitCode, `${command}\n${output()}`).toBe(0)
    expect(output(), command).not.toBe('')
  }

  /** Checks that a live read returns existing records, then new ones, and keeps waiting. */
  async function keepsWaiting(command: string): Promise<void> {
    const { process, output } = start(command)
    try {
      const mark = `mark ${Math.random()}`
      if (command.includes('from=earliest'))
        await waitFor(() => output().includes('first'), {
          what: `records of ${command}: ${output()}`,
          timeoutMs: 10_000,
        })
      await waitFor(
        async () => {
          await appendOne(cluster, 'demo', mark, 1)
          return output().includes(mark)
        },
        { what: `a new record in ${command}`, timeoutMs: 10_000, everyMs: 200 },
      )
      expect(process.exitCode, output()).toBeNull()
    } finally {
      process.kill('SIGKILL')
    }
  }
})
