import { expect, test } from 'vitest'
import { HandedOutRecord, type StoredRun } from './handed-out-record.ts'

const RUN = { baseOffset: 0, timestamp: 0 } as StoredRun

test('a handler hears that its record was taken away, and nobody else does', async () => {
  const [handled, waiting] = [new HandedOutRecord(RUN, 1, 0, 0, 1), new HandedOutRecord(RUN, 1, 1, 0, 1)]
  expect(handled.takeRun()).toBe(RUN)
  for (const record of [handled, waiting]) record.lose()
  expect([handled.signal.aborted, waiting.signal.aborted]).toEqual([true, false])
  await expect(handled.confirmed()).rejects.toMatchObject({ code: 'RECORD_TAKEN_BACK' })
})
