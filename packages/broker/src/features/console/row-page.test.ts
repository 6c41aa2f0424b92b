import { create } from '@bufbuild/protobuf'
import { type RowPage, RowPageSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { cutRows, isWanted } from './row-page.ts'

interface Row {
  readonly name: string
  readonly size?: bigint
}
const rows: Row[] = [{ name: 'b', size: 1n }, { name: 'c' }, { name: 'a', size: 10n }, { name: 'd', size: 9n }]
const cut = (page?: Partial<Omit<RowPage, '$typeName'>>) =>
  cutRows(rows, page && create(RowPageSchema, page), { name: row => row.name, size: row => row.size })
    .map(({ name }) => name)
    .join('')

test('rows are sorted by a column, and those without a value come last', () => {
  expect([cut(), cut({ order: '-name' }), cut({ order: 'size' }), cut({ order: '-size' })]).toEqual([
    'abcd',
    'dcba',
    'bdac',
    'adbc',
  ])
})

test('a page is a part of them', () => {
  expect([cut({ size: 2 }), cut({ size: 2, offset: 2 }), cut({ offset: 9 })]).toEqual(['ab', 'cd', ''])
})

test.each(['price', 'toString', '--name'])('an unknown column %s is refused by name', order => {
  expect(() => cut({ order })).toThrow('is none of name, size')
})

test('the filter finds parts of names in any case', () => {
  const isIn = (filter: string) => isWanted('Orders/packing', create(RowPageSchema, { filter }))
  expect([isIn('orders'), isIn('S/P'), isIn(''), isIn('mails')]).toEqual([true, true, true, false])
  expect(isWanted('x', undefined)).toBe(true)
})
