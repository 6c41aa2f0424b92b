import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Api, DraftOf, Field, Fields } from '../messages/fields.ts'
import { APIS } from '../messages/index.ts'
import { answerSteps, readAnswer, requestSteps, writeRequest } from './message-codec.ts'
import { LimitError, ProtocolError } from './protocol-error.ts'
import { Reader } from './reader.ts'
import { finish } from './steps.ts'
import { Writer } from './writer.ts'

const VALUES: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  bool: fc.boolean(),
  int8: fc.integer({ min: -128, max: 127 }),
  int16: fc.integer({ min: -32_768, max: 32_767 }),
  int32: fc.integer(),
  int64: fc.maxSafeInteger(),
  uuid: fc.uint8Array({ minLength: 16, maxLength: 16 }).map(bytes => Buffer.from(bytes).toString('hex')),
  text: fc.string({ maxLength: 200 }),
  bytes: fc.uint8Array({ maxLength: 200 }).map(bytes => Buffer.from(bytes)),
}

function anyValue(field: Field<unknown>, version: number): fc.Arbitrary<unknown> {
  const { type, item, fields } = field
  const one =
    type === 'list'
      ? fc.array(anyValue(item!, version), { maxLength: 3 })
      : type === 'group'
        ? groupOf(fields!, version)
        : VALUES[type]!
  return version >= field.nullSince ? fc.option(one, { nil: null }) : one
}

/** What a version does not have stays as it is described. */
function groupOf(fields: Fields, version: number): fc.Arbitrary<object> {
  const isThere = ({ since, until }: Field<unknown>): boolean => version >= since && version <= until
  return fc.record(
    Object.fromEntries(
      Object.entries(fields).map(([name, field]) => [
        name,
        isThere(field) ? anyValue(field, version) : fc.constant(field.initial),
      ]),
    ),
  )
}

const apis: readonly Api[] = Object.values(APIS)
const calls = fc.constantFrom(...apis).chain(api => {
  const [low, high] = api.versions
  return fc.integer({ min: low, max: high }).chain(version =>
    fc.record({
      api: fc.constant(api),
      version: fc.constant(version),
      request: groupOf(api.request, version),
      answer: groupOf(api.answer, version),
    }),
  )
})

function readRequest(api: Api, version: number, reader: Reader): unknown {
  return finish(requestSteps(api, version, reader))
}

function bytesOf(write: (writer: Writer) => void): Buffer {
  const writer = new Writer()
  write(writer)
  const { length } = writer
  const bytes = Buffer.concat(writer.finish())
  expect(bytes.length).toBe(length)
  return bytes
}

test('every message of every version is read as it was written', async () => {
  await fc.assert(
    fc.property(calls, ({ api, version, request, answer }) => {
      const sent = bytesOf(writer => writeRequest(api, version, request, writer))
      expect(readRequest(api, version, new Reader(sent))).toEqual(request)
      const answered = bytesOf(writer => finish(answerSteps(api, version, answer, writer)))
      expect(readAnswer(api, version, new Reader(answered))).toEqual(answer)
    }),
    { numRuns: 1_000 },
  )
})

test('damaged requests are refused, or read as another one, and nothing else happens', { tags: ['slow'] }, async () => {
  const damage = fc.array(fc.record({ at: fc.nat(), byte: fc.integer({ min: 0, max: 255 }) }), {
    minLength: 1,
    maxLength: 4,
  })
  await fc.assert(
    fc.property(calls, damage, fc.nat({ max: 20 }), ({ api, version, request }, changes, cut) => {
      const whole = bytesOf(writer => writeRequest(api, version, request, writer))
      const bytes = whole.subarray(0, Math.max(0, whole.length - cut))
      for (const { at, byte } of changes) if (bytes.length > 0) bytes[at % bytes.length] = byte
      try {
        readRequest(api, version, new Reader(bytes))
      } catch (error) {
        expect(error).toBeInstanceOf(ProtocolError)
      }
    }),
    { numRuns: 3_000 },
  )
})

test('a list that says that it is long takes no memory', () => {
  const bytes = Buffer.from([0x7f, 0xff, 0xff, 0xff, 0, 0])
  expect(() => readRequest(APIS.metadata, 1, new Reader(bytes))).toThrow(ProtocolError)
})

test('nested lists count with their total, and are refused before their items are made', () => {
  const request = (...counts: number[]): Reader => {
    const topics = counts.map(count => ({ name: 't', partitionIndexes: new Array<number>(count).fill(0) }))
    return new Reader(bytesOf(writer => writeRequest(APIS.offsetFetch, 7, { topics }, writer)))
  }
  expect([...requestSteps(APIS.offsetFetch, 7, request(50_000, 50_000))].length).toBeGreaterThan(40)
  const above = request(50_000, 50_001)
  expect(() => readRequest(APIS.offsetFetch, 7, above)).toThrow(LimitError)
  expect(above.items).toBe(50_001)
})

test('texts and tagged fields have limits', () => {
  const names = (count: number, length: number): Reader => {
    const groups = new Array<string>(count).fill('x'.repeat(length))
    return new Reader(bytesOf(writer => writeRequest(APIS.describeGroups, 5, { groups }, writer)))
  }
  expect(() => readRequest(APIS.describeGroups, 5, names(1, 32_767))).not.toThrow()
  expect(() => readRequest(APIS.describeGroups, 5, names(1, 32_768))).toThrow(/32767 bytes in one text/)
  expect(() => readRequest(APIS.describeGroups, 5, names(257, 32_767))).toThrow(/bytes in all its texts/)
  const tagged = bytesOf(writer => {
    writer.uvarint(10_001)
    writer.bytes(new Uint8Array(2 * 10_001))
  })
  expect(() => readRequest(APIS.listGroups, 3, new Reader(tagged))).toThrow(/10000 tagged fields/)
})

test('an answer has to say whether it is an error', () => {
  // @ts-expect-error: without errorCode, it would be a success on the wire, and neither that nor an error in the program
  const answer: DraftOf<typeof APIS.heartbeat.answer> = { throttleTimeMs: 0 }
  expect(answer.errorCode).toBeUndefined()
})
