/** Records, groups and workers as a shop has them, with texts that are meant to break a page. */
import { type Client, json, text } from '@millrace/client'

export interface Order {
  readonly item: string
  readonly to: string
  readonly ship: string
  readonly total: number
}

export const HOSTILE: readonly string[] = [
  '<img src=x onerror=alert(1)>',
  '<script>alert(1)</script>',
  '=HYPERLINK("http://example.com")',
  'turned \u202Etxt.exe',
  'zero \0 byte',
  '{{constructor.constructor("alert(1)")()}}',
]

const ITEMS = ['lamp', 'kettle', 'desk', 'rug', 'bulb', 'shelf', 'mirror'] as const

/** `orders` has records that `packing` cannot handle, and that `billing` has done. */
export async function appendOrders(client: Client, count: number): Promise<void> {
  const orders = client.topic('orders', { value: json<Order>() })
  const all = Array.from({ length: count }, (_, i) => ({
    key: `c-${String(i % 97).padStart(4, '0')}`,
    value: {
      item: ITEMS[i % ITEMS.length]!,
      to: i % 10 === 0 ? HOSTILE[(i / 10) % HOSTILE.length]! : `${i} Mill Lane`,
      ship: i % 3 === 0 ? 'express' : 'standard',
      total: Math.round(i * 7.3) % 250,
    },
    headers: { source: i % 10 === 0 ? HOSTILE[0]! : 'shop-web' },
  }))
  for (let at = 0; at < all.length; at += 1_000) await orders.appendMany(all.slice(at, at + 1_000))
  await client.topic('orders', { value: text }).append({ key: 'big', value: 'x'.repeat(900_000) })
}

/** A worker that fails as a real one does. Ends when it has handled everything. */
export async function packOrders(client: Client): Promise<void> {
  const orders = client.topic('orders', { value: text })
  await client.groups.ensure('orders', 'packing', { attemptsMax: 1, passParked: true })
  await using worker = orders.consume({ group: 'packing', name: 'pack-7c9f-x2k4d' }).run(
    ({ value, offset }) => {
      if (value.length > 100_000) throw new Error('the value is too long')
      const { to } = JSON.parse(value) as Order
      if (!to.endsWith('Mill Lane')) throw new Error(`no such address: ${offset}`)
    },
    { logFailures: false, concurrency: 50 },
  )
  await worker.ready
  for (;;) {
    const { partitions } = await client.groups.describe('orders', 'packing')
    if (partitions.every(({ unsettled, parked }) => unsettled === parked)) return
    await new Promise(resolve => setTimeout(resolve, 50))
  }
}
