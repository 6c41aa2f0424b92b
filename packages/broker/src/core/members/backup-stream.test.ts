import { create } from '@bufbuild/protobuf'
import { BackUpGroupRequestSchema } from '@millrace/proto'
import { expect, test, vi } from 'vitest'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { backUpGroup } from './backup-stream.ts'

test('a caller that leaves while the replica catches up frees its slot', async () => {
  const counters = { backupStreams: 0 }
  const topics = { backUp: () => new Promise(() => {}) }
  const context = { counters, topics, stopping: new AbortController().signal } as unknown as BrokerContext
  const call = new AbortController()
  const head = backUpGroup(context, create(BackUpGroupRequestSchema, { group: 1n }), call.signal).next()
  expect(counters.backupStreams).toBe(1)
  call.abort()
  await expect(head).rejects.toMatchObject({ code: 'CANCELLED' })
  expect(counters.backupStreams).toBe(0)
})

test('a request to keep the lease reaches the replica', async () => {
  const topics = { backUpLater: vi.fn().mockRejectedValue(new Error('no replica')) }
  const context = { counters: { backupStreams: 0 }, topics } as unknown as BrokerContext
  const request = create(BackUpGroupRequestSchema, { group: 1n, after: 3n, until: 5n, lease: 7, keepLease: true })
  await expect(backUpGroup(context, request, new AbortController().signal).next()).rejects.toThrow('no replica')
  expect(topics.backUpLater).toHaveBeenCalledWith(1, { after: 3, until: 5, keepLease: true }, 7)
})
