import { create } from '@bufbuild/protobuf'
import { ExpectationSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import { errorDetail, toMillraceError } from '../../base/support/connect-error.ts'
import { conditionMessage, conditionsOf, withShortLists } from './key-conditions.ts'

test('conditions come out of a message as they went in, offset 0 and "none" included', () => {
  const conditions = [
    { record: 0, count: 2, after: 0 },
    { record: 2, count: 1, after: -1 },
  ]
  expect(conditionsOf(conditions.map(conditionMessage), undefined)).toEqual(conditions)
  expect(conditionsOf([], undefined)).toBeUndefined()
})

test('a request says what it expects of keys in one way only', () => {
  const absent = create(ExpectationSchema, { condition: { case: 'keyAbsent', value: true } })
  expect(() => conditionsOf([conditionMessage({ record: 0, count: 1, after: 3 })], absent)).toThrow(
    'use key_conditions',
  )
})

test('long lists of a refusal reach the client as whole numbers that belong together', () => {
  const records = Array.from({ length: 5_000 }, (_, record) => record)
  const offsets = records.map(record => 1e12 + record)
  const details = { actual: 1e12, records: records.join(), offsets: offsets.join(), partlyKnown: records.join() }
  const error = withShortLists(new MillraceError('EXPECTATION_FAILED', 'no', { details }))
  const sent = errorDetail(toMillraceError(error)).details
  const { length } = sent.records!.split(',')
  expect(length).toBeGreaterThan(100)
  const first = records.slice(0, length).join()
  expect(sent).toEqual({
    actual: `${1e12}`,
    records: first,
    offsets: offsets.slice(0, length).join(),
    partlyKnown: first,
  })
})
