/** Structures with correct checksums and impossible fields count as damaged. */
import { crc32 } from '@millrace/record'
import { expect, test } from 'vitest'
import { makeSample } from '../testing/sample-log.ts'
import { decodeBaseFile } from './base-file.ts'
import { COUNTER_MAX, sealStructure } from './format.ts'
import { decodeJournalRecord, encodeJournalRecord } from './journal-record.ts'
import { decodeMark, encodeMark } from './mark-file.ts'
import { decodeRoundRecord, ROUND_RECORD_BYTES } from './round-record.ts'
import { decodeSegmentHeader } from './segment-header.ts'
import { decodeVoteSlot } from './vote-slot.ts'

const UNSAFE = 2n ** 53n
const { clean } = await makeSample()

test.for([
  ['MLB1', 128, decodeBaseFile],
  ['MLS1', 128, decodeSegmentHeader],
  ['MLR1', ROUND_RECORD_BYTES, decodeRoundRecord],
  ['MLV1', 128, (bytes: Uint8Array) => decodeVoteSlot(bytes, 0)],
] as const)('a number above 2^53 − 1 is invalid in %s', ([magic, length, decode]) => {
  const file = clean
    .files()
    .map(path => Buffer.from(clean.contentOf(path)))
    .find(content => content.includes(magic))!
  const bytes = file.subarray(file.indexOf(magic))
  expect(decode(bytes)).toBeTypeOf('object')
  bytes.writeBigUInt64LE(UNSAFE, 40)
  sealStructure(bytes.subarray(0, length))
  expect(decode(bytes)).toBe('invalid field or padding')
})

test.for([
  ['sequence', 16, BigInt(COUNTER_MAX)],
  ['journal record', 32, BigInt(COUNTER_MAX)],
  ['group', 64, UNSAFE],
  ['last index', 88, UNSAFE],
] as const)('a mark with an impossible %s is invalid', ([, at, value]) => {
  const entries = new Map([[1, { generation: 1, position: 512, lastIndex: 2, lastTerm: 1 }]])
  const bytes = Buffer.from(encodeMark({ sequence: 1, clean: true, journalRecord: 0, entries }, 0))
  const decodeWith = (number: bigint) => {
    bytes.writeBigUInt64LE(number, at)
    bytes.writeUInt32LE(crc32(bytes.subarray(64)), 56)
    sealStructure(bytes.subarray(0, 64))
    return decodeMark(bytes)
  }
  expect(decodeWith(value - 1n)).not.toBeNull()
  expect(decodeWith(value)).toBeNull()
})

test.for([
  ['nothing wrong', 24, 5n, { claims: [{ group: 1 }] }],
  ['an impossible number', 24, BigInt(COUNTER_MAX), null],
  ['a length below its header', 8, 40n, null],
  ['a part of a claim', 8, 60n, { claims: null }],
  ['frames beyond its end', 64, 8n << 32n, { claims: null }],
  ['an impossible index', 72, UNSAFE, { claims: null }],
] as const)('a journal record with %s', ([, at, value, expected]) => {
  const salt = new Uint8Array(8)
  const claim = { group: 1, replicaId: 1, generation: 1, lastIndex: 2, lastTerm: 1, ballotTerm: 1, commit: 1 }
  const bytes = Buffer.from(encodeJournalRecord({ number: 1, salt, position: 0 }, [claim], []))
  bytes.writeBigUInt64LE(value, at)
  bytes.writeUInt32LE(crc32(bytes.subarray(48, bytes.readUInt32LE(8))), 40)
  sealStructure(bytes.subarray(0, 48))
  expect({ record: decodeJournalRecord(bytes, salt, 0) }).toMatchObject({ record: expected })
})
