import * as v from 'valibot'
import { describe, expect, expectTypeOf, test } from 'vitest'
import type { Codec } from './codec.ts'
import { json, type StandardSchema } from './json-codec.ts'

const utf8 = new TextEncoder()

describe('what JSON would lose is refused, by name and path', () => {
  test.each<[unknown, string]>([
    [new Map([['a', 1]]), 'value: Map'],
    [{ a: [1, { b: new Set([1]) }] }, 'value.a[1].b: Set'],
    [new Uint8Array([1]), 'value: Uint8Array'],
    [{ empty: new Uint8Array() }, 'value.empty: Uint8Array'],
    [[new Float64Array([1])], 'value[0]: Float64Array'],
    [{ bytes: new ArrayBuffer(2) }, 'value.bytes: ArrayBuffer'],
    [Buffer.from('a'), 'value: Buffer'],
    [{ files: [{ hash: Buffer.alloc(0) }] }, 'value.files[0].hash: Buffer'],
    [Number.NaN, 'value: NaN'],
    [{ ratio: Number.NEGATIVE_INFINITY }, 'value.ratio: -Infinity'],
    [{ at: new Date(Number.NaN) }, 'value.at: Invalid Date'],
    [{ user: Promise.resolve(1) }, 'value.user: Promise'],
    [{ toJSON: () => ({ n: new Map() }) }, 'value.n: Map'],
    [{ total: 5n }, 'value.total: BigInt'],
    [() => 1, 'value: function'],
  ])('%o', (value, expected) => {
    expect(() => json().encode(value as object)).toThrow(`${expected} has no JSON form`)
  })
})

test('everything else is stored as JSON.stringify has it', () => {
  const shared = { x: null }
  class Order {
    total = 1
    empty = new (class Nothing {})()
  }
  const values = [
    {
      a: undefined,
      b: null,
      c: {},
      d: [],
      e: [undefined],
      f: new Date(0),
      g: Buffer.from('a').toJSON(),
      h: { 0: 'x' },
    },
    { at: () => 1, twice: [shared, shared], order: new Order(), none: Object.create(null) },
    'null',
    new Number(5),
  ]
  for (const value of values) expect(json().encode(value)).toBe(JSON.stringify(value))
})

describe('with a schema', () => {
  const schema = v.object({ total: v.number(), at: v.optional(v.pipe(v.string(), v.isoTimestamp())) })
  const orders = json(schema)

  test('the type is that of the schema', () => {
    expectTypeOf(orders).toEqualTypeOf<Codec<{ total: number; at?: string | undefined }>>()
  })

  test('values are checked when they are appended and when they are read', () => {
    expect(orders.encode({ total: 5 })).toBe('{"total":5}')
    expect(() => orders.encode({ total: '5' } as never)).toThrow('value.total: Invalid type: Expected number')
    expect(orders.decode(utf8.encode('{"total":5,"more":1}'))).toEqual({ total: 5 })
    expect(() => orders.decode(utf8.encode('{}'))).toThrow('value.total: Invalid key')
  })

  test('what is checked is the form that JSON stores, so that readers can read it', () => {
    const at = json(v.object({ at: v.date() }))
    expect(() => at.encode({ at: new Date(0) })).toThrow('value.at: Invalid type: Expected Date but received')
  })

  test('one that checks asynchronously is refused', () => {
    const later = json(
      v.pipeAsync(
        v.string(),
        v.checkAsync(async () => Promise.reject(new Error('no'))),
      ),
    )
    expect(() => later.encode('x')).toThrow('this schema of valibot is asynchronous')
  })

  test('a schema may be a function; anything else is none', () => {
    const validate = (value: unknown) => ({ issues: [{ message: `no ${String(value)}`, path: [{ key: 'a' }, 0] }] })
    const standard = { version: 1, vendor: 'mine', validate } as const
    const callable: StandardSchema<string> = Object.assign(() => 1, { '~standard': standard })
    expect(() => json(callable).encode('x')).toThrow('value.a.0: no x')
    expect(() => json({ total: 'number' } as never)).toThrow('json takes a Standard Schema')
  })
})
