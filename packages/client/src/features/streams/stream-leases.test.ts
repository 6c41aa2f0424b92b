import { MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import type { ReaderContext } from '../../reader/reader-context.ts'
import type { StreamCalls } from './stream-calls.ts'
import { StreamLeases } from './stream-leases.ts'

const node = (renewLeases: () => Promise<unknown>) => ({ streams: { renewLeases } })
const dead = node(() => Promise.reject(new MillraceError('UNREACHABLE', 'down')))
const refusing = node(() => Promise.reject(new MillraceError('UNAUTHENTICATED', 'no token', { retryable: true })))
const alive = node(async () => ({ ended: [1] }))

/** Each round begins at a dead node, continues at the next of `others`, and takes longer than the lease. */
function endOfLease(...others: object[]) {
  const ignore = () => undefined
  let round = 0
  const context = {
    now: () => round * 10,
    connections: { get: () => dead },
    directory: { call: (send: (node: unknown) => unknown) => send(others[round++] ?? alive) },
    status: { report: ignore, clear: ignore, remove: ignore },
  }
  const calls = { route: () => ({ url: 'dead' }), failed: ignore }
  const leases = new StreamLeases(context as unknown as ReaderContext, calls as unknown as StreamCalls)
  return new Promise(ended => leases.add({ topic: 't', stream: 's', id: 1, partition: 0, leaseMs: 5, ended }))
}

test('a renewal reaches another node although each round begins at a dead one', async () => {
  expect(await endOfLease(alive)).toMatchObject({ code: 'STREAM_CLOSED' })
})

test('only an unbroken series of refusals ends a lease', async () => {
  expect(await endOfLease(dead, refusing, dead, refusing, alive)).toMatchObject({ code: 'STREAM_CLOSED' })
  expect(await endOfLease(refusing, refusing)).toMatchObject({ code: 'UNAUTHENTICATED' })
})
