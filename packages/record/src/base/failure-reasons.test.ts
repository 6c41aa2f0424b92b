import { expect, test } from 'vitest'
import { reasonMatcher, reasonOf } from './failure-reasons.ts'

test.each([
  ['no customer 17', 'no customer #'],
  ['HTTP 404 from 10.0.0.7', 'HTTP 404 from #.#.#.#'],
  ['HTTP/1.1 503 after 20 ms', 'HTTP/#.# 503 after # ms'],
  ['Request failed with status code 429', 'Request failed with status code 429'],
  ['{"statusCode":500,"order":12}', '{"statusCode":500,"order":#}'],
  ['send.sh ended with exit code 3: order #12', 'send.sh ended with exit code 3: order ##'],
  ['450 mailbox 17 unavailable', '450 mailbox # unavailable'],
  ['Message failed: 550-5.1.1 no such user', 'Message failed: 550-#.#.# no such user'],
  ['no customer: 450', 'no customer: #'],
  ['4500 rows are invalid', '# rows are invalid'],
  ['120 rows are invalid', '# rows are invalid'],
  ['http://10.0.0.7/a', 'http://#.#.#.#/a'],
])('%s is listed as %s, which selects it', (error, reason) => {
  expect([reasonOf(error), reasonOf(reason)]).toEqual([reason, reason])
  expect(reasonMatcher(reason, 'numbers')(error)).toBe(true)
})

test.each([
  ['HTTP 404 for 1', 'HTTP 503 for 1', false, false],
  ['HTTP 404 for 1', 'HTTP 404 for 2', true, false],
  ['HTTP 404 for 1', 'HTTP 404 for 12', true, false],
  ['HTTP # for #', 'HTTP 503 for 2', true, true],
  ['450 mailbox unavailable', '550 mailbox unavailable', false, false],
  ['no stock', 'no stock left', false, false],
])('%s selects %s: by codes %s, by numbers %s', (reason, error, byCodes, byNumbers) => {
  expect([reasonMatcher(reason, 'codes')(error), reasonMatcher(reason, 'numbers')(error)]).toEqual([byCodes, byNumbers])
})
