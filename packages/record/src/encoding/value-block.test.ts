import { expect, test } from 'vitest'
import { encodeRecordSet } from './record-set-builder.ts'
import { RecordSetReader } from './record-set-reader.ts'

test('each record has its own header names, whatever the record before it has', () => {
  // The UTF-8 bytes of "é" are the character codes of "Ã©".
  const names = [['ab', 'cd'], ['ab', 'cd'], ['cd'], ['ce', ''], ['c'], [''], ['Ã©'], ['é'], ['é']]
  const value = new Uint8Array(1)
  const records = names.map(own => ({ value, createTime: 1, headers: own.map(name => ({ name, value })) }))
  const reader = new RecordSetReader(encodeRecordSet(records).bytes)
  expect(Array.from(reader, ({ headers }) => headers.map(({ name }) => name))).toEqual(names)
})
