import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { MessageSplitter } from './message-splitter.ts'
import { ProtocolError } from './protocol-error.ts'

function withLength(message: Uint8Array): Buffer {
  const length = Buffer.alloc(4)
  length.writeInt32BE(message.length)
  return Buffer.concat([length, message])
}

test('messages come out whole, however the connection cuts them', async () => {
  const messages = fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 8 })
  await fc.assert(
    fc.property(messages, fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1 }), (sent, cuts) => {
      const bytes = Buffer.concat(sent.map(withLength))
      const splitter = new MessageSplitter()
      const received: string[] = []
      for (let at = 0, i = 0; at < bytes.length; i++) {
        const to = at + cuts[i % cuts.length]!
        splitter.add(bytes.subarray(at, to))
        for (let message = splitter.take(); message !== undefined; message = splitter.take())
          received.push(Buffer.from(message).toString('hex'))
        at = to
      }
      expect(received).toEqual(sent.map(message => Buffer.from(message).toString('hex')))
    }),
  )
})

test('a length is known before the message has come, and a negative one is refused', () => {
  const lengthOf = (hex: string): number | undefined => {
    const splitter = new MessageSplitter()
    splitter.add(Buffer.from(hex, 'hex'))
    return splitter.nextLength()
  }
  expect(lengthOf('7fffff')).toBeUndefined()
  expect(lengthOf('7fffffff')).toBe(0x7fff_ffff)
  expect(() => lengthOf('ffffffff')).toThrow(ProtocolError)
})
