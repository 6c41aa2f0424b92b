import { EventEmitter } from 'node:events'
import { expect, test, vi } from 'vitest'
import { EvictionPool, UnauthenticatedConnections } from './unauthenticated-connections.ts'

let nextPort = 1

class FakeSocket extends EventEmitter {
  readonly remoteAddress: string
  readonly remotePort = nextPort++
  isOpen = true

  constructor(remoteAddress: string) {
    super()
    this.remoteAddress = remoteAddress
  }

  destroy(): void {
    this.isOpen = false
    this.emit('close')
  }
}

function connect(strangers: UnauthenticatedConnections, address: string, isPortFull = false): FakeSocket {
  const socket = new FakeSocket(address)
  strangers.add(socket, isPortFull)
  return socket
}

test('a crowd ends the oldest member of an address that has too many, and none that has left', () => {
  const crowd = new EvictionPool(10, 2)
  const ends = [vi.fn(), vi.fn(), vi.fn(), vi.fn(), vi.fn()] as const
  crowd.add('10.0.0.2', ends[0])
  crowd.add('10.0.0.1', ends[1])()
  for (const end of ends.slice(2)) crowd.add('10.0.0.1', end)
  expect(ends.map(end => end.mock.calls.length)).toEqual([0, 0, 1, 0, 0])
})

test('strangers of one address close their own oldest connections, and not those of others or known ones', () => {
  const strangers = new UnauthenticatedConnections()
  const other = connect(strangers, '10.0.0.2')
  const known = connect(strangers, '10.0.0.1')
  strangers.markKnown({ remoteAddress: known.remoteAddress, remotePort: known.remotePort })
  const flood = Array.from({ length: 2_000 }, () => connect(strangers, '10.0.0.1'))
  expect([other.isOpen, known.isOpen]).toEqual([true, true])
  expect(flood.findIndex(socket => socket.isOpen)).toBe(2_000 - 1_023)
  for (const socket of [other, ...flood]) socket.destroy()
})

test('on a full port a stranger makes room, but not the connection that has just come', () => {
  const strangers = new UnauthenticatedConnections()
  const first = connect(strangers, '10.0.0.1', true)
  expect(first.isOpen).toBe(true)
  const second = connect(strangers, '10.0.0.1', true)
  expect([first.isOpen, second.isOpen]).toEqual([false, true])
  second.destroy()
})
