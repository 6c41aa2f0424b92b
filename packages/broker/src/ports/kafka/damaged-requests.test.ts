/** Whatever bytes come to the port for Kafka clients: they are refused, and others go on. */
import { connect } from 'node:net'
import { APIS, BatchError, encodeBatch, ProtocolError, readBody, readHead } from '@millrace/kafka'
import { MillraceError } from '@millrace/record'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { startBroker } from '../../node/start-broker.ts'
import { ConnectionEnd } from './kafka-call.ts'
import { appendBatchOf, receivedBatch } from './record-conversion.ts'
import { servedApi } from './router.ts'
import { WorkMeter } from './work-meter.ts'

/** A request of any kind and version, with random bytes behind its head. */
const message = fc
  .tuple(fc.constantFrom(...Object.values(APIS)), fc.nat(17), fc.uint8Array({ maxLength: 200 }), fc.boolean())
  .map(([{ key }, version, bytes, isNamed]) => {
    const head = Buffer.alloc(10)
    head.writeInt16BE(key, 0)
    head.writeInt16BE(version, 2)
    head.writeInt16BE(isNamed ? 0 : -1, 8)
    return Buffer.concat([head, bytes])
  })

test('a request is read, or refused by name', async () => {
  await fc.assert(
    fc.property(fc.oneof(message, fc.uint8Array({ maxLength: 60 })), bytes => {
      try {
        const { head, reader } = readHead(bytes)
        readBody(servedApi(head), head, reader)
      } catch (error) {
        expect(error instanceof ProtocolError || error instanceof ConnectionEnd, String(error)).toBe(true)
      }
    }),
    { numRuns: 3_000 },
  )
})

test('a batch is stored whole, or refused', async () => {
  const records = Array.from({ length: 20 }, (_, i) => {
    return { timestamp: i, key: Buffer.from(`${i}`), value: Buffer.alloc(i), headers: [{ name: 'a', value: null }] }
  })
  const batch = encodeBatch(0, records)
  const damage = fc.record({ at: fc.nat(batch.length - 1), byte: fc.nat(255), cut: fc.nat(batch.length) })
  await fc.assert(
    fc.property(damage, async ({ at, byte, cut }) => {
      const bytes = Buffer.from(batch)
      bytes[at] = byte
      const store = async () =>
        await appendBatchOf(receivedBatch(cut % 4 === 0 ? bytes.subarray(0, cut) : bytes), 0, new WorkMeter(), true)
      const stored = await store().catch((error: unknown) => error)
      const isRefusal = stored instanceof BatchError || stored instanceof MillraceError
      expect(isRefusal || (stored as { count: number }).count === records.length, String(stored)).toBe(true)
    }),
  )
})

test('a connection with other bytes is ended, and the next one is served', async () => {
  await using broker = await startBroker({ kafka: true })
  const [host, port] = broker.kafka.split(':')
  const send = (bytes: Buffer): Promise<string> =>
    new Promise(resolve => {
      const socket = connect(Number(port), host)
      socket.once('data', data => {
        resolve(data.toString('hex'))
        socket.destroy()
      })
      socket.once('close', () => resolve('closed'))
      socket.on('error', () => undefined)
      socket.write(bytes)
    })
  expect(await send(Buffer.from('GET / HTTP/1.1\r\nhost: x\r\n\r\n'))).toBe('closed')
  expect(await send(Buffer.from('0000000affffffff00000001ffff', 'hex'))).toBe('closed')
  // ApiVersions, version 0, request 7.
  expect(await send(Buffer.from('0000000a0012000000000007ffff', 'hex'))).toMatch(/^[0-9a-f]{8}000000070000/)
})
