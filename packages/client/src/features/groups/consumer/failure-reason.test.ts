import { expect, test } from 'vitest'
import { failureReason } from './failure-reason.ts'

const refused = (port: number) => new Error(`connect ECONNREFUSED 127.0.0.1:${port}`)
const circular: { self?: object } = {}
circular.self = circular

test.each([
  [new TypeError('fetch failed', { cause: refused(8080) }), 'fetch failed: connect ECONNREFUSED 127.0.0.1:8080'],
  [
    new TypeError('fetch failed', { cause: new AggregateError([refused(1), refused(2)]) }),
    'fetch failed: connect ECONNREFUSED 127.0.0.1:1, connect ECONNREFUSED 127.0.0.1:2',
  ],
  [new Error('same', { cause: new Error('same') }), 'same'],
  [{ status: 'error', message: 'no such order' }, 'no such order'],
  [{ code: 7 }, '{"code":7}'],
  [circular, '[object Object]'],
  ['text', 'text'],
  [undefined, 'the handler failed'],
  [new Error(''), 'the handler failed'],
])('%o', (thrown, reason) => {
  expect(failureReason(thrown)).toBe(reason)
})
