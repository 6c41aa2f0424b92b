import { MillraceError } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { checkFlowId } from './check-last-record.ts'

const LAST = { topic: 'reports', id: 'import', after: [], recordSet: new Uint8Array() }

test('a home that is down refuses no last record, and delays only the first of many', async () => {
  const call = vi.fn().mockRejectedValue(new MillraceError('NO_LEADER', 'down'))
  const topics = { level: { allows: () => true }, partition: () => undefined, results: { homeOf: () => 0 } }
  const results = { homesSilentUntilMs: 0 }
  const context = { call, topics, features: { results } } as unknown as BrokerContext
  for (let i = 0; i < 100; i++) await checkFlowId(context, LAST)
  expect(call).toHaveBeenCalledOnce()

  results.homesSilentUntilMs = 0
  call.mockRejectedValue(new MillraceError('INVALID_ARGUMENT', 'was cancelled'))
  await expect(checkFlowId(context, LAST)).rejects.toThrow('was cancelled')
})
