import { readFileSync } from 'node:fs'
import { Code } from '@connectrpc/connect'
import { ErrorDetailSchema } from '@millrace/proto'
import { ERROR_MEANINGS, ERRORS, type ErrorCode, isErrorCode, MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import { fromConnectError, fromErrorDetail, toConnectError } from './connect-error.ts'

const page = readFileSync(new URL('../../../../../docs/reference/errors.md', import.meta.url), 'utf8')

test('the reference has exactly one row per code, as in the table', () => {
  const rows = page.split('\n').filter(line => /^\| `[A-Z_]+` \| (not_stored|unknown) /.test(line))
  const expected = Object.entries(ERRORS).map(
    ([code, row]) =>
      `| \`${code}\` | ${row.outcome} | ${row.retryable ? 'yes' : 'no'} | ${row.status} | ${row.connect} | ${ERROR_MEANINGS[code as ErrorCode]} |`,
  )
  expect(rows).toEqual(expected)
})

test.each(Object.keys(ERRORS))('%s is the same after it was sent', code => {
  if (!isErrorCode(code)) throw new Error(code)
  const details = code === 'NOT_LEADER' ? { leaderNode: 2, leaderUrl: 'http://h:1', term: 7 } : { limit: 'x' }
  const sent = new MillraceError(code, 'why', { outcome: 'unknown', details })
  const wire = toConnectError(sent)
  expect(Code[wire.code]?.toLowerCase()).toBe(ERRORS[code].connect.replaceAll('_', ''))
  expect(wire.findDetails(ErrorDetailSchema)).toHaveLength(1)
  const received = fromConnectError(wire)
  expect(received).toMatchObject({ code, outcome: 'unknown', retryable: sent.retryable, message: 'why' })
  expect(received.details).toMatchObject(details)
})

test('details keep their types between nodes, and are text for earlier receivers', () => {
  const details = {
    topic: '123',
    id: 'true',
    offset: 2,
    share: -0.5,
    max: Number.POSITIVE_INFINITY,
    yes: true,
    no: false,
  }
  const wire = toConnectError(new MillraceError('INVALID_ARGUMENT', 'why', { details }))
  expect(fromConnectError(wire).details).toEqual(details)
  const [detail] = wire.findDetails(ErrorDetailSchema)
  const texts = { topic: '123', id: 'true', offset: '2', share: '-0.5', max: 'Infinity', yes: 'true', no: 'false' }
  expect(detail!.details).toEqual(texts)
  // An earlier node does not say which details are numbers.
  expect(fromErrorDetail({ ...detail!, nonText: [] }).details).toEqual(texts)
})
