import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { SwappableHandler } from './port-handler.ts'

let server: Server
let url: string
beforeEach(async () => {
  server = createServer(new SwappableHandler().handle)
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})
afterEach(async () => {
  server.closeAllConnections()
  server.close()
  await once(server, 'close')
})

test('a starting node is not ready, and sends each kind of client a retryable error', async () => {
  expect((await fetch(`${url}/readyz`)).status).toBe(503)
  const records = `${url}/v1/topics/demo/records`
  const plain = await fetch(records)
  expect([plain.status, await plain.json()]).toMatchObject([503, { error: { code: 'NO_LEADER', retryable: true } }])
  // Any other status would close an EventSource for good.
  const events = await fetch(records, { headers: { accept: 'text/event-stream' } })
  expect([events.status, await events.text()]).toEqual([
    200,
    expect.stringMatching(/^retry: \d{4}\nevent: error\ndata: /),
  ])
  const call = await fetch(`${url}/millrace.v1alpha1.LogService/Append`, { method: 'POST', body: '{}' })
  expect([call.status, await call.json()]).toMatchObject([
    503,
    { code: 'unavailable', details: [{ debug: { code: 'NO_LEADER', outcome: 'OUTCOME_NOT_STORED' } }] },
  ])
})
