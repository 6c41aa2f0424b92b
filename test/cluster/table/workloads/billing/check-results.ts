/** Compares the results and the import with what was appended, and with what the workers wrote. No check uses a clock. */
import type { ImportEntry, Order, OrderEvent, Result } from './topics.ts'

/** The records of a topic of results. Those of a partition are in its order. */
export type Results = readonly { readonly key: string | null; readonly value: Result }[]

/**
 * Each order has one result in each topic, in the order of its key, and a withdrawn one has none. The results are those of the
 * one attempt that has ended the order.
 *
 * @returns what is wrong
 */
export function checkResults(
  orders: readonly Order[],
  topics: Readonly<Record<string, Results>>,
  events: readonly OrderEvent[],
): readonly string[] {
  const violations: string[] = []
  const counted = new Map<number, Result>()
  for (const [topic, results] of Object.entries(topics)) {
    violations.push(...orderViolations(topic, results))
    const byOrder = Map.groupBy(results, ({ value }) => value.order)
    for (const { number, isWithdrawn } of orders) {
      const own = byOrder.get(number) ?? []
      if (own.length !== (isWithdrawn ? 0 : 1))
        violations.push(`${isWithdrawn ? 'withdrawn ' : ''}order ${number} has ${own.length} results in ${topic}`)
      for (const { value } of own.slice(0, 1)) {
        const { attempt } = counted.get(number) ?? value
        if (attempt !== value.attempt) violations.push(`order ${number} has results of ${attempt} and ${value.attempt}`)
        counted.set(number, value)
      }
    }
  }
  return violations.concat(events.flatMap(event => attemptViolation(event, counted.get(event.order)) ?? []))
}

function orderViolations(topic: string, results: Results): readonly string[] {
  const newest = new Map<string | null, Result>()
  return results.flatMap(({ key, value }) => {
    const before = newest.get(key)
    newest.set(key, value)
    if (before === undefined || before.offset <= value.offset) return []
    return `${topic} has order ${value.order} behind order ${before.order} of key ${key}`
  })
}

function attemptViolation({ type, order, attempt, fence }: OrderEvent, result: Result | undefined): string | undefined {
  if (type === 'begun' && result !== undefined && fence > result.fence)
    return `order ${order} was handed out again after ${result.attempt}, whose results count`
  if (type === 'confirmed' && attempt !== result?.attempt)
    return `order ${order} was confirmed to ${attempt}, whose results do not count`
  if (type === 'refused' && attempt === result?.attempt)
    return `order ${order} was refused to ${attempt}, whose results count`
  return undefined
}

/**
 * The last record is there once, and behind an entry of each row.
 *
 * @param rows their numbers are those below this one
 * @returns what is wrong
 */
export function checkImport(rows: number, entries: readonly ImportEntry[]): readonly string[] {
  const lastRecords = entries.filter(entry => entry === 'last record').length
  if (lastRecords !== 1) return [`the last record of the import came ${lastRecords} times`]
  const before = new Set(entries.slice(0, entries.indexOf('last record')))
  const missing = Array.from({ length: rows }, (_, row) => row).filter(row => !before.has(row))
  if (missing.length === 0) return []
  return [
    `the last record of the import came before ${missing.length} of its rows, the first of which is ${missing[0]}`,
  ]
}

/**
 * The balance of each account is the sum of its deposits, without the withdrawn ones.
 *
 * @returns what is wrong
 */
export function checkBalances(orders: readonly Order[], balances: ReadonlyMap<string, number>): readonly string[] {
  const expected = new Map<string, number>()
  for (const { deposit, isWithdrawn } of orders)
    if (deposit !== undefined)
      expected.set(deposit.account, (expected.get(deposit.account) ?? 0) + (isWithdrawn ? 0 : deposit.amount))
  return [...expected].flatMap(([account, sum]) => {
    const balance = balances.get(account) ?? 0
    return balance === sum ? [] : `the balance of ${account} is ${balance}, and its deposits sum to ${sum}`
  })
}
