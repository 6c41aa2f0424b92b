import { MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import { StatusBoard } from '../../cluster/client-status.ts'
import { RetriedCalls } from './retried-calls.ts'

test.for([
  ['SHUTTING_DOWN', undefined],
  ['CANCELLED', AbortSignal.abort()],
] as const)('after close, a call makes no attempt and fails with %s', async ([code, signal]) => {
  const calls = new RetriedCalls(new StatusBoard(), 60_000)
  calls.close(new MillraceError('SHUTTING_DOWN', 'the client is closed'))
  const call = calls.make({ what: 'flows of orders', signal }, async () => 'attempted')
  await expect(call).rejects.toMatchObject({ code, outcome: 'not_stored' })
})
