/** Requests that are refused before they reach a route or service. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'
import { ROUTES } from '../http/routes/route-table.ts'
import type { Metrics } from '../metrics/metrics.ts'
import { adminPortHandler, listenAdmin } from './admin-port.ts'

let node: MemoryNode
beforeEach(async () => {
  ;[node] = (await startMemoryNodes(1)) as [MemoryNode]
})
afterEach(() => node.close())

/** Sends a request without any changes, and returns the answer. */
async function raw(port: number, ...lines: string[]): Promise<string> {
  const socket = connect(port, '127.0.0.1')
  socket.write(`${lines.join('\r\n')}\r\n\r\n`)
  let text = ''
  socket.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk
  })
  await once(socket, 'end')
  socket.destroy()
  return text
}

test('health checks need no Host on either port', async () => {
  const rules = { loopback: true, allowedHosts: [], allowedOrigins: [] }
  const handle = adminPortHandler(node.context, node.access, {} as Metrics, rules)
  const admin = await listenAdmin({
    address: { host: '127.0.0.1', port: 0 },
    tls: undefined,
    handle,
    log: node.context.log,
  })
  for (const port of [Number(new URL(node.url).port), admin.address.port]) {
    expect(await raw(port, 'GET /livez HTTP/1.0')).toContain(' 200 OK')
    expect(await raw(port, 'GET /readyz HTTP/1.1', 'Host:', 'Connection: close')).toMatch(/"status":"(not )?ready"/)
    expect(await raw(port, 'GET /livez HTTP/1.0', 'Origin: http://evil.example')).toContain(' 403 Forbidden')
    expect(await raw(port, 'GET / HTTP/1.0')).toContain(' 403 Forbidden')
  }
  await admin.close(0)
})

test('a refused origin gets a header with advice, which browsers show in the console', async () => {
  const origin = 'http://localhost:5173'
  for (const method of ['GET', 'OPTIONS']) {
    const { status, headers } = await fetch(`${node.url}/v1/topics`, { method, headers: { origin } })
    expect(status).toBe(403)
    expect(headers.get('access-control-allow-origin')).toMatch(/^add-the-origin-to-http\.allowedOrigins/)
  }
  // Requests without an origin do not get the header.
  expect(
    (await fetch(`${node.url}/v1/topics`, { headers: { 'sec-fetch-site': 'cross-site' } })).headers.has(
      'access-control-allow-origin',
    ),
  ).toBe(false)
})

test('pages of an allowed origin may use the methods of all routes', async () => {
  await node.close()
  const origin = 'http://localhost:5173'
  ;[node] = (await startMemoryNodes(1, { 'http.allowedOrigins': origin })) as [MemoryNode]
  const asked = { origin, 'access-control-request-method': 'PATCH', 'access-control-request-headers': 'content-type' }
  const { status, headers } = await fetch(`${node.url}/v1/topics/demo`, { method: 'OPTIONS', headers: asked })
  expect([status, headers.get('access-control-allow-origin')]).toEqual([204, origin])
  const allowed = headers.get('access-control-allow-methods')?.split(', ')
  expect(allowed?.toSorted()).toEqual([...new Set(ROUTES.map(({ method }) => method))].toSorted())
})

test('a body that is too long for a service is refused with an error for Connect clients', async () => {
  const port = Number(new URL(node.url).port)
  const path = '/millrace.v1alpha1.LogService/Append'
  const head = [
    `POST ${path} HTTP/1.1`,
    'Host: localhost',
    'Content-Type: application/json',
    'Content-Length: 99000000',
  ]
  const answer = await raw(port, ...head, 'Expect: 100-continue')
  expect(answer).toContain(' 413 ')
  expect(JSON.parse(answer.slice(answer.indexOf('\r\n\r\n')))).toMatchObject({
    code: 'invalid_argument',
    details: [{ debug: { code: 'RECORD_TOO_LARGE' } }],
    error: { code: 'RECORD_TOO_LARGE' },
  })
})
