// @module-tag slow
/**
 * The conformance tests of the Durable Streams protocol. A normal run uses the first and the last kind of node, and
 * `TEST_ALL=1` all four. Millrace has no subscriptions, so their tests count as not run.
 */
import { readFileSync } from 'node:fs'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { runConformanceTests } from '@durable-streams/server-conformance-tests'
import { startBroker } from '@millrace/broker'
import { samplePositions } from '@millrace/log-store/testing'
import { afterAll, beforeAll, describe, expect, vi } from 'vitest'
import { startCluster, type TestCluster, temporaryFolder } from '../../../packages/testkit/src/index.ts'
import '../../end-to-end/base/without-turbofan.mjs'

const TOPIC = 'sessions'
/** The suite sends a preflight from this origin, and waits for several long polls to end. */
const settings = { 'http.allowedOrigins': 'https://example.com', readIdleMs: '500ms' }

/** Each starts what it needs, leaves the end of that to `stack`, and resolves to the URL of the node. */
const NODES: readonly { name: string; start: (stack: AsyncDisposableStack) => Promise<string> }[] = [
  { name: 'one node in memory', start: stack => startOne(stack, undefined) },
  { name: 'one durable node', start: stack => startOne(stack, stack.use(temporaryFolder('streams')).path) },
  { name: 'a follower of three nodes', start: stack => startFollower(stack, false) },
  { name: 'a follower of three nodes with TLS and tokens', start: stack => startFollower(stack, true) },
]

async function startOne(stack: AsyncDisposableStack, dataDir: string | undefined): Promise<string> {
  return stack.use(await startBroker({ dataDir, settings, topics: { [TOPIC]: { partitions: 4, keys: true } } })).url
}

async function startFollower(stack: AsyncDisposableStack, secure: boolean): Promise<string> {
  const cluster = stack.use(await startCluster({ settings, secure }))
  const created = await cluster.fetch('/v1/topics', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ name: TOPIC, partitions: 2, keys: true }),
  })
  expect(created.status, await created.text()).toBe(201)
  // Two leaders, so that forks also have sources on another node.
  const leaders = await cluster.spreadLeaders(TOPIC)
  const follower = [1, 2, 3].find(node => !leaders.includes(node))!
  stack.defer(async () => expect(await cluster.leaders(TOPIC)).not.toContain(follower))
  if (secure) logIn(stack, cluster)
  return cluster.urls[follower - 1]!
}

/** The suite uses the global `fetch`, and knows nothing of certificates and tokens. */
function logIn(stack: AsyncDisposableStack, { access }: TestCluster): void {
  const trusted = getCACertificates()
  setDefaultCACertificates([readFileSync(String(access.tls?.ca), 'utf8')])
  stack.defer(() => setDefaultCACertificates(trusted))
  const plainFetch = fetch
  vi.stubGlobal('fetch', (url: string | URL, options: RequestInit = {}) => {
    const headers = new Headers(options.headers)
    headers.set('authorization', `Bearer ${access.token}`)
    return plainFetch(url, { ...options, headers })
  })
  stack.defer(() => void vi.unstubAllGlobals())
}

for (const at of samplePositions(NODES.length, NODES.length)) {
  const { name, start } = NODES[at]!
  describe(`Durable Streams on ${name}`, () => {
    const stack = new AsyncDisposableStack()
    const options = { baseUrl: '', subscriptions: false }
    beforeAll(async () => {
      options.baseUrl = `${await start(stack)}/v1/streams/${TOPIC}`
    }, 120_000)
    afterAll(() => stack.disposeAsync())
    runConformanceTests(options)
  })
}
