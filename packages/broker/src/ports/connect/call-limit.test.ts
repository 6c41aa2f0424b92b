import { expect, test } from 'vitest'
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
