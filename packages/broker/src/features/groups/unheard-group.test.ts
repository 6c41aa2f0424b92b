/** Another node has created a group, and this one has not heard of it yet. */
import { create } from '@bufbuild/protobuf'
import { ConsumeRequestSchema, TakeRecordsRequestSchema } from '@millrace/proto'
import { beforeEach, expect, test } from 'vitest'
import type { CallRights } from '../../access/call-rights.ts'
import { HeldBytes } from '../../access/held-bytes.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'
import { consumeStream } from './consume/consume-stream.ts'
import { takeRecords } from './take/take-records.ts'

const signal = new AbortController().signal
const held = new HeldBytes(2 ** 28).of('member')
const access = {
  held,
  address: '127.0.0.1',
  identity: '',
  caller: { type: 'anyone', isNode: false },
  may: () => true,
} as Partial<CallRights> as CallRights
let context: BrokerContext

beforeEach(async () => {
  const [node] = await startMemoryNodes(1)
  await node!.topics.create({ name: 'jobs', config: { partitions: 1 }, ifNotExists: false })
  let isCurrent = false
  const consumers = { find: () => (isCurrent ? { id: 7, name: 'billing' } : undefined) }
  const changes = {
    consumers: { value: consumers },
    catalogue: { value: { leading: false, leaderNode: 3, term: 1 } },
    partition: { value: () => undefined },
    waitCatalogue: {
      value: async () => {
        isCurrent = true
      },
    },
  }
  context = node!.context
  Object.defineProperties(context.topics, changes)
})

test('a call of take that was passed on finds the group', async () => {
  const request = create(TakeRecordsRequestSchema, { topic: 'jobs', group: 'billing' })
  const call = { forwarded: true, signal, access, deadline: Number.POSITIVE_INFINITY } as never
  expect(await takeRecords(context, request, call)).toEqual({ records: [] })
})

test('a member that knows the group is not told that it was deleted', async () => {
  const first = create(ConsumeRequestSchema, { topic: 'jobs', group: 'billing', groupId: 7n, member: 1n })
  const requests = (async function* () {
    yield first
  })()
  const { value } = await consumeStream(context, requests, signal, { forwarded: false, access }).next()
  expect(value).toMatchObject({ groupId: 7n })
})
