import { expect, test } from 'vitest'
import { HeldBytes } from './held-bytes.ts'

const MIB = 1_048_576
const signal = new AbortController().signal

test('a caller gets a quarter, and others do not notice', () => {
  const node = new HeldBytes(64 * MIB)
  const hold = node.of('shop').hold('answer', 15 * MIB)
  node.of('shop').hold('answer', MIB)
  expect(() => node.of('shop').hold('answer', 1)).toThrow(/16777216 bytes for calls of shop.*limits.heldBytesMax/)
  node.of('mail').hold('answer', 16 * MIB)
  hold.release()
  hold.release()
  hold.resize(MIB)
  expect(node.bytes).toBe(17 * MIB)
  expect(node.limited).toBe(1)
})

test('on a full node, each caller still gets one batch of each stage, and a node everything', () => {
  const node = new HeldBytes(64 * MIB)
  for (const name of 'abcd') node.of(name).hold('answer', 16 * MIB)
  expect(node.of('e').hasRoom('answer', 5 * MIB)).toBe(false)
  for (const name of 'ae') {
    node.of(name).hold('request', 3 * MIB)
    expect(node.of(name).hasRoom('request', 1)).toBe(false)
    expect(node.of(name).hasRoom('unpacked', 2 * MIB)).toBe(true)
  }
  node.of('node 2', true).hold('request', 100 * MIB)
  node.of('node 2', true).hold('request', 100 * MIB)
})

test('something larger than a share passes alone', () => {
  const node = new HeldBytes(64 * MIB)
  const hold = node.of('a').hold('request', 100 * MIB)
  expect(node.of('b').hasRoom('request', 100 * MIB)).toBe(false)
  hold.release()
  expect(node.of('b').hasRoom('request', 100 * MIB)).toBe(true)
})

test('room goes to as many waiting calls as fit, the oldest first', async () => {
  const node = new HeldBytes(64 * MIB)
  const shop = node.of('shop')
  const first = shop.hold('answer', 16 * MIB)
  const served: number[] = []
  const waits = [1, 2, 3].map(n => shop.waitToHold('answer', 8 * MIB, { signal }).finally(() => served.push(n)))
  first.release()
  const [hold] = await Promise.all(waits.slice(0, 2))
  expect([served, node.bytes]).toEqual([[1, 2], 16 * MIB])
  hold!.resize(0)
  await waits[2]
  expect(node.bytes).toBe(16 * MIB)
})

test('a wait that ends by its time or its signal holds nothing', async () => {
  const node = new HeldBytes(64 * MIB)
  const first = node.of('shop').hold('answer', 16 * MIB)
  await expect(node.of('shop').waitToHold('answer', 1, { ms: 1, signal })).rejects.toMatchObject({ code: 'THROTTLED' })
  const cancel = new AbortController()
  const wait = node.of('shop').waitToHold('answer', 1, { signal: cancel.signal })
  cancel.abort()
  first.release()
  await expect(wait).rejects.toMatchObject({ code: 'CANCELLED' })
  expect(node.bytes).toBe(0)
})

test('half of a share and of the node can be kept, whatever calls hold, and a little by everybody', () => {
  const node = new HeldBytes(64 * MIB)
  node.of('a').hold('answer', 16 * MIB)
  expect(node.of('a').hasRoom('kept', 8 * MIB + 1)).toBe(false)
  for (const name of 'abcd') node.of(name).hold('kept', 8 * MIB)
  expect(node.of('a').hasRoom('kept', 1)).toBe(false)
  expect(node.of('a').hasRoom('request', MIB)).toBe(true)
  expect([MIB, 10_000].map(bytes => node.of('e').hasRoom('kept', bytes))).toEqual([false, true])
})

test('a call that waits for room on a full node gets it when another caller releases', async () => {
  const node = new HeldBytes(64 * MIB)
  const holds = [...'abcd'].map(name => node.of(name).hold('answer', 16 * MIB))
  node.of('e').hold('answer', MIB)
  const wait = node.of('e').waitToHold('answer', 2 * MIB, { signal })
  holds[0]!.resize(15 * MIB)
  holds[1]!.release()
  await wait
  expect(node.bytes).toBe(50 * MIB)
})

test('what cannot wait goes a quarter beyond the share, and small things half', () => {
  const shop = new HeldBytes(64 * MIB).of('shop')
  shop.hold('answer', 16 * MIB)
  const body = shop.count('request', MIB)
  expect([3 * MIB, 3 * MIB + 1].map(bytes => shop.hasSpareRoom('request', bytes))).toEqual([true, false])
  // The only request passes, whatever its size.
  expect(shop.hasSpareRoom('request', 9 * MIB, MIB)).toBe(true)
  body.resize(7 * MIB)
  expect(shop.hasSpareRoom('request', 1_000)).toBe(true)
  body.resize(8 * MIB)
  expect(shop.hasSpareRoom('request', 1_000)).toBe(false)
})
