import { PassThrough } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { answerCalls } from './answer-calls.ts'

function serve() {
  const requests = new PassThrough({ objectMode: true })
  const stop = new AbortController()
  const running: (() => void)[] = []
  const run = async (answer: string) => {
    await new Promise<void>(finish => running.push(finish))
    return { answer, bytes: 0, sent() {} }
  }
  const answers = answerCalls({ requests, callsOf: (call: string) => [call], run, callsMax: 2, signal: stop.signal })
  const send = async (...calls: string[]) => {
    for (const call of calls) requests.write(call)
    await nextTurn()
  }
  return { requests, stop, running, answers, send, first: answers.next() }
}

test('a client that does not take its answers cannot start further calls', async () => {
  const { running, answers, send, first } = serve()
  await send('a', 'b', 'c')
  running[1]!()
  expect((await first).value).toEqual(['b'])
  expect(running).toHaveLength(2)
  void answers.next()
  await expect.poll(() => running.length).toBe(3)
})

test('an error of the requests comes after the answers of the running calls', async () => {
  const { requests, running, answers, send, first } = serve()
  await send('a')
  requests.destroy(new Error('revoked'))
  await nextTurn()
  running[0]!()
  expect((await first).value).toEqual(['a'])
  await expect(answers.next()).rejects.toThrow('revoked')
})

test('no call runs after the last answer of a stopping node', async () => {
  const { stop, running, send, first } = serve()
  stop.abort()
  await send('late')
  expect((await first).done).toBe(true)
  expect(running).toEqual([])
})
