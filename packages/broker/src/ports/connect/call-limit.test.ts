import { expect, test, vi } from 'vitest'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'
import { dropLongLimits } from './call-limit.ts'

test.each([
  ['connect-timeout-ms', '2147483647', true],
  ['connect-timeout-ms', '2592000000', false],
  ['connect-timeout-ms', 'soon', true],
  ['grpc-timeout', '596H', true],
  ['grpc-timeout', '720H', false],
  ['grpc-timeout', '99999999S', false],
  ['grpc-timeout', '99999999m', true],
])('%s: %s is passed on: %s', (name, value, isKept) => {
  const headers = new Headers({ [name]: value })
  dropLongLimits(headers)
  expect(headers.has(name)).toBe(isKept)
})

test('an append that is in flight at its deadline is not called cancelled', async () => {
  await using node = (await startMemoryNodes(1))[0]!
  await node.topics.create({ name: 'demo', config: { partitions: 1 }, ifNotExists: false })
  using _unanswered = vi.spyOn(node.topics.partition('demo', 0)!, 'append').mockImplementation(() => {})
  const answer = await fetch(`${node.url}/millrace.v1alpha1.LogService/Append`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'connect-timeout-ms': '50' },
    body: JSON.stringify({ topic: 'demo', records: { records: [{ value: 'eA==' }] } }),
  })
  expect(await answer.json()).toMatchObject({
    code: 'deadline_exceeded',
    details: [{ debug: { code: 'APPEND_TIMEOUT' } }],
  })
})
