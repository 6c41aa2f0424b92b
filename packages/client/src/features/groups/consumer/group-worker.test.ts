import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { captureScope } from '../../../base/async-context.ts'
import type { GroupMember } from '../member/group-member.ts'
import { HandlerRun } from './current-handler.ts'
import { GroupWorker } from './group-worker.ts'

test('a handler that stops its worker does not end the program when results are not confirmed', async () => {
  const late = new MillraceError('CANCELLED', 'settlements of group test were not confirmed')
  const member = { stop: () => Promise.reject(late), close: async () => {} } as unknown as GroupMember
  const worker = new GroupWorker(() => member, {
    concurrency: 1,
    stopGraceMs: undefined,
    timeoutMs: undefined,
    closeTimeoutMs: 1_000,
    workers: new Set(),
  })
  const warned = Promise.withResolvers<string | Error>()
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(warned.resolve)
  onTestFinished(() => warn.mockRestore())
  await new HandlerRun(worker, captureScope()).call(() => worker.stop(), undefined, undefined)
  await worker.finished
  expect(await warned.promise).toBe(late.message)
  await expect(worker.stop()).rejects.toBe(late)
})
