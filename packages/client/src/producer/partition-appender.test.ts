import { MillraceError } from '@millrace/record'
import { describe, expect, test } from 'vitest'
import { runningMs } from '../base/running-clock.ts'
import { StatusBoard } from '../cluster/client-status.ts'
import type { ClusterDirectory } from '../cluster/cluster-directory.ts'
import type { Answer } from '../lane/answer.ts'
import type { AppendLink, BatchRequest } from '../links/append-link.ts'
import type { LinkPool } from '../links/link-pool.ts'
import { AppendBuffer } from './append-buffer.ts'
import { AppendOne } from './append-call.ts'
import { PartitionAppender } from './partition-appender.ts'
import { defaultPartitioner } from './route.ts'

const ENDED = new MillraceError('CONNECTION_LOST', 'the stream has ended')
const THROTTLED: Answer = { ok: false, code: 'THROTTLED', outcome: 'not_stored', retryable: true, message: 'wait' }
const STORED: Answer = { ok: true, baseOffset: 0, timestamp: 0 }

class FakeLink implements AppendLink {
  readonly url = 'http://a'
  readonly inflightBatchesMax = 1
  readonly ready: Promise<void> = Promise.resolve()
  readonly id: number
  readonly #answer: Answer
  /** Records of each batch that was sent. */
  readonly counts: number[] = []
  #ended = false
  #onEnd: Parameters<AppendLink['onEnd']>[0][] = []

  constructor(id: number, answer: Answer) {
    this.id = id
    this.#answer = answer
  }

  send({ count }: BatchRequest, answered: (answer: Answer) => void): void {
    this.counts.push(count)
    if (!this.#ended) queueMicrotask(() => answered(this.#answer))
  }

  onEnd(ended: Parameters<AppendLink['onEnd']>[0]): void {
    if (this.#ended) ended(ENDED)
    else this.#onEnd.push(ended)
  }

  suspect(): void {}

  close(): void {
    this.#ended = true
    for (const ended of this.#onEnd) ended(ENDED)
  }
}

function appenderWith(open: () => Promise<AppendLink>, appendTimeoutMs: number): PartitionAppender {
  const directory = { route: async () => ({ url: 'http://a', isForwarded: false }), forgetLeader: () => {} }
  const context = {
    directory: directory as unknown as ClusterDirectory,
    links: { open } as unknown as LinkPool,
    buffer: new AppendBuffer(1_000_000),
    status: new StatusBoard(),
    lane: { inflightBatchesMax: 1, attemptTimeoutMs: 1e9, backoffMinMs: 1, backoffMaxMs: 1 },
    appendTimeoutMs,
    batchBytesMax: 1_000_000,
    compression: 'none',
    topicAgeMaxMs: 1e9,
    now: runningMs,
  } as const
  return new PartitionAppender(context, { topic: 'orders', id: 1, partition: 0 })
}

const route = { partition: 0, expect: undefined, partitioner: defaultPartitioner }

test('a link that ends in the moment in which it is found again is replaced at once', async () => {
  const [first, second] = [new FakeLink(1, THROTTLED), new FakeLink(2, STORED)]
  const found = [
    async () => first,
    // The lane looks for a link, and does not hear of the end of the last one.
    async () => {
      first.close()
      return first
    },
    async () => second,
  ]
  const appender = appenderWith(() => found.shift()!(), 1e9)
  const call = new AppendOne()
  appender.add({ key: null, value: 'x', createTime: 0 }, call, 0, route, runningMs())
  expect(await call.promise).toMatchObject({ partition: 0, offset: 0 })
  expect(found).toEqual([])
})

test('records that have waited for the topic give up one by one: those of one batch were appended at about one time', async () => {
  const link = new FakeLink(1, STORED)
  const appendTimeoutMs = 10_000
  const appender = appenderWith(async () => link, appendTimeoutMs)
  const nowMs = runningMs()
  const calls = [9_000, 8_900, 5_000, 100].map(agoMs => {
    const call = new AppendOne()
    appender.add({ key: null, value: 'x', createTime: 0 }, call, 0, route, nowMs - agoMs)
    return call.promise
  })
  await Promise.all(calls)
  expect(link.counts).toEqual([2, 1, 1])
})

describe('a refusal that names a flow', () => {
  const details = { flowTopic: 'reports', flowId: 'cancelled' }
  const refused: Answer = { ...THROTTLED, code: 'INVALID_ARGUMENT', retryable: false, details }

  /** Appends a plain record, a job of the refused flow and a job of another flow, as one batch. */
  function outcomes(answers: Answer[], stepMs = 0): Promise<unknown[]> {
    const link = new FakeLink(1, STORED)
    link.send = (_, answered) => queueMicrotask(() => answered(answers.shift()!))
    const appender = appenderWith(async () => link, 1e9)
    const nowMs = runningMs()
    const calls = [undefined, 'cancelled', 'open'].map((id, i) => {
      const call = new AppendOne()
      const partOf = id === undefined ? undefined : { topic: 'reports', id }
      appender.add({ key: null, value: 'x', createTime: i * stepMs, partOf }, call, 0, route, nowMs)
      return call.promise.then(
        ({ offset }) => offset,
        ({ outcome }) => outcome,
      )
    })
    return Promise.all(calls)
  }

  test('fails only the jobs of that flow', async () => {
    expect(await outcomes([refused, STORED])).toEqual([0, 'not_stored', 1])
  })

  test('does not change a batch that an earlier attempt may have stored', async () => {
    const lost: Answer = { ...THROTTLED, code: 'LEADERSHIP_LOST', outcome: 'unknown' }
    expect(await outcomes([lost, refused])).toEqual(['unknown', 'unknown', 'unknown'])
  })

  test('fails the batch if the other records do not fit into one set', async () => {
    expect(await outcomes([refused], 20 * 86_400_000)).toEqual(['not_stored', 'not_stored', 'not_stored'])
  })
})

test.each([
  ['names a record', { code: 'INVALID_ARGUMENT', details: { records: '0' } }, ['INVALID_ARGUMENT', 0]],
  ['names none, as from an earlier node', { code: 'INVALID_ARGUMENT' }, ['INVALID_ARGUMENT', 'INVALID_ARGUMENT']],
  ['says that rules are not supported yet', { code: 'UNSUPPORTED' }, [0, 'UNSUPPORTED']],
] as const)('a refusal of scheduled records that %s', async (_, refusal, expected) => {
  const answers: Answer[] = [{ ...THROTTLED, retryable: false, ...refusal }, STORED]
  const link = new FakeLink(1, STORED)
  link.send = (_, answered) => queueMicrotask(() => answered(answers.shift()!))
  const appender = appenderWith(async () => link, 1e9)
  const calls = [{}, { rules: { times: 2 } }].map((more, i) => {
    const call = new AppendOne()
    const schedule = { id: String(i), everyMs: 1_000n, ...more }
    appender.add({ key: null, value: 'x', createTime: 0 }, call, 0, { ...route, schedule }, runningMs())
    return call.promise.then(
      ({ offset }) => offset,
      ({ code }) => code,
    )
  })
  expect(await Promise.all(calls)).toEqual(expected)
})
