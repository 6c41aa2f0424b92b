import { create } from '@bufbuild/protobuf'
import { BackUpGroupRequestSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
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
