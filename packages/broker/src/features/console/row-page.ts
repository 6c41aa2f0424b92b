/** Filters, sorts and paginates the console's lists. Pure. */
import type { RowPage } from '@millrace/proto'
import { checkNumber, MillraceError } from '@millrace/record'

const SIZE_DEFAULT = 100

/** Sort key of each column of a console table. Rows without a value come last. */
export type Columns<Row> = Readonly<Record<string, (row: Row) => string | number | bigint | undefined>>

export function isWanted(name: string, page: RowPage | undefined): boolean {
  return name.toLowerCase().includes((page?.filter ?? '').toLowerCase())
}

/** @throws MillraceError INVALID_ARGUMENT for an unknown column */
export function cutRows<Row>(rows: readonly Row[], page: RowPage | undefined, columns: Columns<Row>): Row[] {
  const { order = '', offset = 0, size = 0 } = page ?? {}
  checkNumber('pageMax', size, 'size')
  const orders = order.split(',', 2).map(one => comparison(one, columns))
  const compare = (a: Row, b: Row): number => orders.reduce((result, next) => result || next(a, b), 0)
  return rows.toSorted(compare).slice(offset, offset + (size || SIZE_DEFAULT))
}

function comparison<Row>(order: string, columns: Columns<Row>): (a: Row, b: Row) => number {
  const falling = order.startsWith('-')
  const column = order.replace(/^-/, '') || 'name'
  const read = Object.hasOwn(columns, column) ? columns[column] : undefined
  if (read === undefined) {
    const known = Object.keys(columns).join(', ')
    throw new MillraceError('INVALID_ARGUMENT', `order: ${JSON.stringify(column)} is none of ${known}`)
  }
  return (a, b) => {
    const [x, y] = [read(a), read(b)]
    if (x === undefined || y === undefined) return Number(x === undefined) - Number(y === undefined)
    return (x < y ? -1 : Number(x > y)) * (falling ? -1 : 1)
  }
}
