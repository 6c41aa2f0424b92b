import { expect, test } from 'vitest'
import { NodeAddresses } from './node-addresses.ts'

const at = (node: number, host: string) => ({ node, clientUrl: `http://${host}:7070`, peerAddress: `${host}:7080` })
const chosen = (node: number, host: string) => ({ ...at(node, host), isChosen: true as const })

test('the address of a node that is not configured comes from the catalogue', () => {
  const addresses = new NodeAddresses([at(1, 'a')])
  expect(addresses.follow([at(1, 'a'), at(2, 'b')], false)).toEqual([at(2, 'b')])
  expect(addresses.follow([at(1, 'a'), at(2, 'b')], true)).toEqual([])
  expect(addresses.follow([at(1, 'a'), at(2, 'c')], true)).toEqual([at(2, 'c')])
})

test("an operator's address replaces the configured one, and is not registered back after a replacement", () => {
  const addresses = new NodeAddresses([at(1, 'a')])
  addresses.follow([at(1, 'a')], true)
  expect(addresses.follow([chosen(1, 'b')], true)).toEqual([at(1, 'b')])
  expect(addresses.follow([at(1, 'b')], true)).toEqual([])
  expect(addresses.unregistered(() => at(1, 'b'))).toEqual([])
})

test('the configuration wins over a restored or replayed address, and over that of another configuration', () => {
  const addresses = new NodeAddresses([at(1, 'a')])
  expect(addresses.follow([chosen(1, 'restored')], false)).toEqual([])
  expect(addresses.follow([chosen(1, 'replayed')], true)).toEqual([])
  expect(addresses.follow([{ ...chosen(1, 'replayed'), rack: 'west' }], true)).toEqual([])
  expect(addresses.follow([at(1, 'other')], true)).toEqual([])
  expect(addresses.unregistered(() => at(1, 'other'))).toEqual([at(1, 'a')])
})

test('a change of one address leaves the other as configured', () => {
  const addresses = new NodeAddresses([at(1, 'a')])
  addresses.follow([chosen(1, 'restored')], true)
  const clientUrl = 'http://b:7070'
  expect(addresses.follow([{ ...chosen(1, 'restored'), clientUrl }], true)).toEqual([{ ...at(1, 'a'), clientUrl }])
})

test('a command counts once, even if the catalogue has its address already', () => {
  const addresses = new NodeAddresses([at(1, 'a')])
  addresses.follow([chosen(1, 'b')], true)
  addresses.recordUpdate(1, { rack: 'west' })
  expect(addresses.follow([chosen(1, 'b')], true)).toEqual([])
  addresses.recordUpdate(1, { peerAddress: 'b:7080' })
  addresses.recordUpdate(1, { rack: 'east' })
  expect(addresses.follow([chosen(1, 'b')], true)).toEqual([{ ...at(1, 'a'), peerAddress: 'b:7080' }])
  expect(addresses.follow([chosen(1, 'b')], true)).toEqual([])
})

test('a replayed command does not count later', () => {
  const addresses = new NodeAddresses([at(1, 'a')])
  addresses.follow([at(1, 'a')], false)
  addresses.recordUpdate(1, { peerAddress: 'b:7080' })
  expect(addresses.follow([chosen(1, 'b')], true)).toEqual([])
  expect(addresses.follow([chosen(1, 'b')], true)).toEqual([])
})
