import { MillraceError } from '@millrace/record'
import { describe, expect, test, vi } from 'vitest'
import { untilAborted } from '../base/cancellation.ts'
import { StatusBoard } from './client-status.ts'
import { type Attempt, type ReadOptions, retryRead, retryWrite, type WriteOptions } from './retry.ts'

const NO_LEADER = new MillraceError('NO_LEADER', 'there is an election')
/** A write that fails with this error may have been stored. */
const LOST = new MillraceError('LEADERSHIP_LOST', 'the leader has changed')
const DENIED = new MillraceError('PERMISSION_DENIED', 'may not append')
const NEVER = new Promise<never>(() => {})

const COMMON = {
  backoff: { backoffMinMs: 1, backoffMaxMs: 1 },
  leftMs: () => 60_000,
  timeoutError: (last: MillraceError | undefined) => new MillraceError('APPEND_TIMEOUT', `last: ${last?.code}`),
}
const READ: ReadOptions = { ...COMMON, signal: undefined }
const WRITE: WriteOptions = { ...COMMON, signals: [] }

/** A call that fails with each of the errors in turn, and then succeeds. */
function failing(...errors: MillraceError[]) {
  return vi.fn(async (): Promise<string> => {
    const error = errors.shift()
    if (error !== undefined) throw error
    return 'answer'
  })
}

describe('retryRead', () => {
  test('retries transient errors, but no permanent one', async () => {
    expect(await retryRead(READ, failing(NO_LEADER, LOST))).toBe('answer')
    await expect(retryRead(READ, failing(NO_LEADER, DENIED))).rejects.toBe(DENIED)
  })

  test.for<[string, Partial<ReadOptions>]>([
    ['the deadline has passed', { leftMs: () => 0 }],
    ['the client is closed', { isClosed: () => true }],
  ])('throws the last error when %s', async ([, options]) => {
    await expect(retryRead({ ...READ, ...options }, failing(NO_LEADER))).rejects.toBe(NO_LEADER)
  })

  test('an attempt that hangs ends at the deadline, with the error of the attempt before it', async () => {
    const attempt = vi.fn<() => Promise<never>>().mockRejectedValueOnce(NO_LEADER).mockReturnValue(NEVER)
    const leftMs = (): number => (attempt.mock.calls.length < 2 ? 5 : 0)
    await expect(retryRead({ ...READ, leftMs }, attempt)).rejects.toThrow('last: NO_LEADER')
  })

  test('a call that is cancelled already makes no attempt', async () => {
    const read = retryRead({ ...READ, signal: AbortSignal.abort() }, failing())
    await expect(read).rejects.toMatchObject({ code: 'CANCELLED' })
  })
})

describe('retryWrite', () => {
  test.for([
    ['not_stored', [NO_LEADER, DENIED]],
    ['unknown', [LOST, NO_LEADER, DENIED]],
  ] as const)('a refusal is %s after these attempts: %#', async ([outcome, errors]) => {
    const send = failing(...errors)
    await expect(retryWrite(WRITE, ({ write }) => write(send))).rejects.toMatchObject({ code: DENIED.code, outcome })
  })

  test('a failure outside of write leaves the outcome certain', async () => {
    await expect(retryWrite(WRITE, failing(LOST, DENIED))).rejects.toMatchObject({ outcome: 'not_stored' })
  })

  test('attempts are in doubt from the first one that may have been stored', async () => {
    const send = failing(NO_LEADER, LOST, NO_LEADER)
    const implausibleAnswers: boolean[] = []
    await retryWrite(WRITE, ({ write, uncertainMs }) => {
      implausibleAnswers.push(uncertainMs() > 0)
      return write(send)
    })
    expect(implausibleAnswers).toEqual([false, false, true, true])
  })

  test('a call that is cancelled while its request is in flight has an unknown outcome', async () => {
    const caller = new AbortController()
    const write = retryWrite({ ...WRITE, signals: [undefined, caller.signal] }, ({ write, signal }) =>
      write(() => untilAborted(NEVER, signal)),
    )
    caller.abort()
    await expect(write).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'unknown' })
  })

  test('a call that is cancelled before its request does not send it', async () => {
    const controller = new AbortController()
    const write = retryWrite({ ...WRITE, controller }, ({ write }) => {
      controller.abort()
      return write(failing())
    })
    await expect(write).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
  })

  test('a call without a token was not sent, also if it is cancelled meanwhile', async () => {
    const controller = new AbortController()
    const send = async (): Promise<never> => {
      controller.abort()
      throw new MillraceError('UNAUTHENTICATED', 'there is no token')
    }
    const write = retryWrite({ ...WRITE, controller }, ({ write }) => write(send))
    await expect(write).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
  })

  test('a timeout names the last error, and is not_stored if every attempt was refused', async () => {
    const refused = ({ write }: Attempt): Promise<never> => write(() => Promise.reject(NO_LEADER))
    await expect(retryWrite({ ...WRITE, leftMs: () => 5 }, refused)).rejects.toMatchObject({
      code: 'APPEND_TIMEOUT',
      message: expect.stringContaining('last: NO_LEADER'),
      outcome: 'not_stored',
    })
  })
})

describe('the status', () => {
  test('is reconnecting between attempts', async () => {
    const board = new StatusBoard()
    const seen: unknown[] = []
    board.status$.subscribe(status => seen.push(status))
    await retryRead({ ...READ, status: { board, what: 'read of orders' } }, failing(NO_LEADER))
    const reconnecting = { state: 'reconnecting', what: 'read of orders', reason: NO_LEADER.message }
    expect(seen).toEqual([{ state: 'idle' }, reconnecting, { state: 'connected' }])
  })

  test('stays reconnecting after a call has given up, until another call succeeds', async () => {
    const board = new StatusBoard()
    const options = { ...WRITE, status: { board, what: 'append to orders' } }
    await expect(retryWrite(options, failing(NO_LEADER, DENIED))).rejects.toBe(DENIED)
    expect(board.needsAnswer).toBe(true)
    await retryWrite(options, failing())
    expect(board.current).toEqual({ state: 'connected' })
  })
})
