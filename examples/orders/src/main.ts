/** Gives one command to an order, and shows its history. */
import { connect } from 'millrace'
import { cancel, pay, place, Refused, type Rule } from './order.ts'
import { decide, historyOf, openOrders } from './store.ts'

const [command = '', id = '', customer = '', cents = ''] = process.argv.slice(2)
const rules = new Map<string, Rule>([
  ['pay', pay],
  ['cancel', cancel],
  ['show', () => []],
])
if (/^\d+$/.test(cents)) rules.set('place', place(customer, Number(cents)))
const rule = rules.get(command)
if (rule === undefined || id === '') {
  process.stderr.write('usage: place ORDER CUSTOMER CENTS | pay ORDER | cancel ORDER | show ORDER\n')
  process.exit(2)
}

await using client = connect(process.env.MILLRACE_URL ?? 'http://127.0.0.1:7070', { token: process.env.MILLRACE_TOKEN })
const orders = await openOrders(client)
try {
  await decide(orders, id, rule)
} catch (error) {
  if (!(error instanceof Refused)) throw error
  process.stderr.write(`${id}: ${error.message}\n`)
  process.exitCode = 1
}
const history = await historyOf(orders, id)
process.stdout.write(`${id}: ${history.map(({ value }) => value.type).join(', ') || 'no events'}\n`)
