import { describe, expect, it } from 'vitest'
import { checkBalances, checkImport, checkResults } from './check-results.ts'
import type { OrderEvent } from './topics.ts'

const ORDERS = [0, 1, 2].map(number => ({ number, isWithdrawn: number === 2 }))
const result = (order: number, attempt = 'a') => ({
  key: 'k',
  value: { order, partition: 0, offset: order, attempt, fence: 5 },
})
const GOOD = [result(0), result(1)]
const event = (type: OrderEvent['type'], attempt: string, fence = 5): OrderEvent => ({ type, order: 0, attempt, fence })

describe('checkResults', () => {
  it('accepts earlier attempts that did not count', () => {
    const events = [event('begun', 'b', 4), event('refused', 'b', 4), event('begun', 'a'), event('confirmed', 'a')]
    expect(checkResults(ORDERS, { invoices: GOOD, parcels: GOOD }, events)).toEqual([])
  })

  it.for([
    ['order 1 has 0 results in parcels', [result(0)]],
    ['order 1 has 2 results in parcels', [...GOOD, result(1)]],
    ['withdrawn order 2 has 1 results in parcels', [...GOOD, result(2)]],
    ['parcels has order 0 behind order 1 of key k', GOOD.toReversed()],
    ['order 1 has results of a and b', [result(0), result(1, 'b')]],
  ] as const)('finds that %s', ([violation, parcels]) => {
    expect(checkResults(ORDERS, { invoices: GOOD, parcels }, [])).toEqual([violation])
  })

  it.for([
    ['order 0 was handed out again after a, whose results count', event('begun', 'b', 6)],
    ['order 0 was confirmed to b, whose results do not count', event('confirmed', 'b')],
    ['order 0 was refused to a, whose results count', event('refused', 'a')],
  ] as const)('finds that %s', ([violation, wrong]) => {
    expect(checkResults(ORDERS, { invoices: GOOD }, [wrong])).toEqual([violation])
  })
})

it('checkImport wants the last record once, behind every row', () => {
  expect(checkImport(2, [1, 1, 0, 'last record'])).toEqual([])
  expect(checkImport(2, [0, 1])).toEqual([expect.stringContaining('0 times')])
  expect(checkImport(2, [0, 1, 'last record', 'last record'])).toEqual([expect.stringContaining('2 times')])
  expect(checkImport(2, [0, 0, 'last record', 1])).toEqual([expect.stringContaining('before 1 of its rows')])
})

it('checkBalances finds a deposit that is lost, doubled or withdrawn', () => {
  const orders = ORDERS.map(order => ({ ...order, deposit: { account: 'a', amount: 10 ** order.number } }))
  expect(checkBalances(orders, new Map([['a', 11]]))).toEqual([])
  expect(checkBalances(orders, new Map())).toEqual(['the balance of a is 0, and its deposits sum to 11'])
  for (const sum of [10, 12, 111]) expect(checkBalances(orders, new Map([['a', sum]]))).toHaveLength(1)
})
