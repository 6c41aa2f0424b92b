import { create } from '@bufbuild/protobuf'
import { Code, ConnectError } from '@connectrpc/connect'
import { ErrorDetailSchema } from '@millrace/proto'
import { expect, test, vi } from 'vitest'
import type { Connection } from '../../../transport/connection.ts'

let nowMs = 0
vi.mock('../../../base/running-clock.ts', () => ({ runningMs: () => nowMs }))
vi.mock('../../../base/cancellation.ts', () => ({
  sleep: async (ms: number, signal: AbortSignal) => {
    await new Promise(resolve => setImmediate(resolve))
    signal.throwIfAborted()
    nowMs += ms
  },
}))
const { StreamCheck } = await import('./stream-check.ts')

const CONNECTION = { url: 'http://127.0.0.1:7070' } as Connection
const LOST = new ConnectError('refused', Code.Unavailable)

/** An error that a node has sent. */
function nodeError(code: string): ConnectError {
  return new ConnectError(code, Code.Unavailable, undefined, [
    { desc: ErrorDetailSchema, value: create(ErrorDetailSchema, { code, message: code }) },
  ])
}

/** Asks with these answers, and with the last one from then on. @returns the second in which streams count as refused */
async function refusedAfter(answers: readonly ('ok' | Error)[], heldBackMs = 0): Promise<number | undefined> {
  let asked = 0
  nowMs = 0
  return await new Promise(resolve => {
    const check = new StreamCheck({
      ask: async () => {
        if (asked >= 60) {
          check.stop()
          resolve(undefined)
        }
        const answer = answers[Math.min(asked++, answers.length - 1)]!
        if (answer !== 'ok') throw answer
      },
      isHeldBack: () => nowMs <= heldBackMs,
      refused: () => resolve(nowMs / 1_000),
    })
    check.opening(CONNECTION)
  })
}

test('streams are refused where calls are answered all the time', async () => {
  expect(await refusedAfter(['ok'])).toBe(6)
  expect(await refusedAfter([nodeError('PERMISSION_DENIED')])).toBeDefined()
})

test('a node that is down, starts or stops refuses nothing', async () => {
  expect(await refusedAfter([LOST])).toBeUndefined()
  expect(await refusedAfter([nodeError('NO_LEADER')])).toBeUndefined()
  expect(await refusedAfter(['ok', 'ok', 'ok', LOST, 'ok'])).toBe(10)
})

test('the time in which a stream waits for its token does not count', async () => {
  expect(await refusedAfter(['ok'], 20_000)).toBe(26)
})

test('one stream that gets through is enough, also if the node ends it with an error', async () => {
  nowMs = 0
  const refused = vi.fn<(url: string) => void>()
  const ask = async (): Promise<void> => {
    if (nowMs === 3_000) check.ended(new Error('a node says no', { cause: nodeError('THROTTLED') }))
  }
  const check = new StreamCheck({ ask, isHeldBack: () => false, refused })
  check.opening(CONNECTION)
  for (let i = 0; i < 20; i++) await new Promise(resolve => setImmediate(resolve))
  expect(refused).not.toHaveBeenCalled()
})
