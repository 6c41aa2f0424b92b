import { create } from '@bufbuild/protobuf'
import { EndFlowRequestSchema, FlowSchema, FlowState } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { withCancels } from './flow-calls.ts'

type Call = Parameters<ReturnType<typeof withCancels>>[2]

test('a flow is not cancelled without its jobs if the token ends while they are looked for', async () => {
  const flow = create(FlowSchema, { state: FlowState.WAITING, after: [{ condition: { group: 'packing' } }] })
  const context = {
    call: async () => ({ flow }),
    topics: { list: () => [{ id: 1, name: 'paid' }], consumers: { find: () => ({}) } },
  } as unknown as BrokerContext
  const access = {
    may: () => false,
    recheck: () => {
      throw new MillraceError('UNAUTHENTICATED', 'the token has expired')
    },
  }
  const end = vi.fn()
  const request = create(EndFlowRequestSchema, { topic: 'reports', id: 'all', cancelJobs: true })
  const cancelled = withCancels(end)(context, request, { access, forwarded: false } as unknown as Call)
  await expect(cancelled).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  expect(end).not.toHaveBeenCalled()
})
