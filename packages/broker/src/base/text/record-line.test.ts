import type { RecordData } from '@millrace/record'
import { expect, test } from 'vitest'
import { renderRecord } from './record-line.ts'

const bytes = (text: string) => new TextEncoder().encode(text)

function render(record: Partial<RecordData>): Record<string, unknown> {
  return JSON.parse(line(record)) as Record<string, unknown>
}

function line(record: Partial<RecordData>): string {
  const full = { key: null, value: bytes('v'), headers: [], contentType: '', createTime: 0, ...record }
  return renderRecord({ topic: 'demo', partition: 1, offset: 42, timestamp: 7, record: full })
}

test('members have a fixed order', () => {
  expect(line({})).toBe('{"topic":"demo","partition":1,"offset":42,"timestamp":7,"key":null,"value":"v"}')
})

test('JSON values keep their text', () => {
  const contentType = 'application/json; charset=utf-8'
  expect(line({ contentType, value: bytes('{"id":9007199254740993}') })).toContain('"value":{"id":9007199254740993}')
  const indented = '{\r\n  "id": 12345678901234567890,\n\t"text": "two  spaces, \\n",\n "price": 1.10\n}\n'
  expect(line({ contentType, value: bytes(indented) })).toContain(
    '"value":{"id": 12345678901234567890,"text": "two  spaces, \\n","price": 1.10}',
  )
  expect(render({ contentType: 'application/vnd.x+json', value: bytes('null') }).value).toBeNull()
  expect(render({ contentType, value: bytes('{broken') }).value).toBe('{broken')
  expect(render({ contentType: 'text/plain', value: bytes('{"a":1}') }).value).toBe('{"a":1}')
})

test('UTF-8 is shown as a string, other bytes as base64', () => {
  expect(render({ value: bytes('ü\n"\u2028') }).value).toBe('ü\n"\u2028')
  expect(render({ value: new Uint8Array([0xff, 0xfe]) })).toMatchObject({ value: '//4=', encoding: 'base64' })
  expect(render({ key: bytes('k') }).key).toBe('k')
  expect(render({ key: new Uint8Array([0xff]) })).toMatchObject({ key: '/w==', keyEncoding: 'base64' })
  expect(render({ value: new Uint8Array() }).value).toBe('')
})

test('tombstones and headers are shown', () => {
  expect(render({ value: null })).toMatchObject({ value: null, tombstone: true })
  const headers = [
    { name: 'trace', value: bytes('1') },
    { name: 'raw', value: new Uint8Array([0xff]) },
  ]
  expect(render({ headers }).headers).toEqual({ trace: '1', raw: { base64: '/w==' } })
})

test('headers of one name: an object has the last one, and a list has all', () => {
  const headers = ['orders', 'mails'].map(hop => ({ name: 'hop', value: bytes(hop) }))
  const all = [
    { name: 'hop', value: 'orders' },
    { name: 'hop', value: 'mails' },
  ]
  expect(line({ headers })).toContain(`"headers":{"hop":"mails"},"headerList":${JSON.stringify(all)}`)
})
