import { MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import type { ReaderContext } from '../../reader/reader-context.ts'
import type { StreamCalls } from './stream-calls.ts'
import { StreamLeases } from './stream-leases.ts'

test('a renewal reaches another node although each round begins at a dead one', async () => {
  const dead = { streams: { renewLeases: () => Promise.reject(new MillraceError('UNREACHABLE', 'down')) } }
  const alive = { streams: { renewLeases: async () => ({ ended: [1] }) } }
  const ignore = () => undefined
  const context = {
    now: Date.now,
    connections: { get: () => dead },
    directory: { call: (send: (node: object) => unknown) => send(alive) },
    status: { report: ignore, clear: ignore, remove: ignore },
  }
  const calls = { route: () => ({ url: 'dead' }), failed: ignore }
  const leases = new StreamLeases(context as unknown as ReaderContext, calls as unknown as StreamCalls)
  const reason = new Promise(ended => leases.add({ topic: 't', stream: 's', id: 1, partition: 0, leaseMs: 5, ended }))
  expect(await reason).toMatchObject({ code: 'STREAM_CLOSED' })
})
