/** Fuzz targets for the bytes that Kafka clients send. */
import { crc32c } from '../../../packages/kafka/src/batch/crc32c.ts'
import { openLz4, packLz4 } from '../../../packages/kafka/src/batch/lz4.ts'
import { openSnappy, packSnappy } from '../../../packages/kafka/src/batch/snappy.ts'
import { writeRequest } from '../../../packages/kafka/src/codec/message-codec.ts'
import { finish } from '../../../packages/kafka/src/codec/steps.ts'
import * as members from '../../../packages/kafka/src/groups/consumer-protocol.ts'
import * as kafka from '../../../packages/kafka/src/index.ts'
import type { Target } from '../target.ts'

const TEXT = Buffer.from(`${'the same words, '.repeat(20)}abcdefghijklmnopqrstuvwxyz${'0'.repeat(300)}`)
/** The limit is above what the guard allows, so that the guard sees a length that is trusted up to the limit. */
const UNPACKED_BYTES_MAX = 2 ** 30
/** A subscription of version 1 to topic `a`, whose member owns partition 0. */
const SUBSCRIPTION = Buffer.from(
  '0001 00000001 000161 ffffffff 00000001 000161 00000001 00000000'.replaceAll(' ', ''),
  'hex',
)

function sampleOf({ type, item, fields, initial }: kafka.Field<unknown>): unknown {
  if (type === 'list') return [sampleOf(item!), sampleOf(item!)]
  if (type === 'group') return samplesOf(fields!)
  return type === 'text' ? 'name' : type === 'bytes' ? SUBSCRIPTION : initial
}

function samplesOf(fields: kafka.Fields): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, sampleOf(field)]))
}

function requestOf(api: kafka.Api, version: number): Buffer {
  const writer = new kafka.Writer()
  // The header has the key, the version, a correlation id of two words, and an empty client id.
  for (const word of [api.key, version, 0, 0, 0]) writer.int16(word)
  if (version >= api.flexibleSince) writer.uvarint(0)
  writeRequest(api, version, samplesOf(api.request), writer)
  return Buffer.concat(writer.finish())
}

function readRequest(input: Buffer): string {
  const { head, reader } = kafka.readHead(input)
  const api = kafka.apiOf(head.apiKey)
  if (api === undefined || head.version < api.versions[0] || head.version > api.versions[1]) return 'unsupported'
  kafka.readBody(api, head, reader)
  return api.name
}

/** Reads the end of a request as the subscription and as the assignment of a group's member. */
function readMember(input: Buffer): void {
  const bytes = input.subarray(Math.max(0, input.lastIndexOf(SUBSCRIPTION.subarray(0, 3))))
  members.addSubscribedTopics(new Set(), bytes, kafka.REQUEST_LIMITS.itemsMax)
  members.addAssignedTopics(new Set(), bytes, kafka.REQUEST_LIMITS.itemsMax)
  members.asksForSameTopics(bytes, SUBSCRIPTION)
  members.assignedPartitions(bytes, 'a')
}

export function requests(): Target {
  const seeds = Object.values<kafka.Api>(kafka.APIS).flatMap(api => {
    const [lowest, highest] = api.versions
    return Array.from({ length: highest - lowest + 1 }, (_, i) => requestOf(api, lowest + i))
  })
  return { seeds, parsers: [readRequest, readMember], refusals: [kafka.ProtocolError] }
}

export async function batches(): Promise<Target> {
  const plain = kafka.encodeBatch(0, [
    { timestamp: 1_000, key: TEXT.subarray(0, 3), value: TEXT.subarray(0, 80), headers: [] },
    { timestamp: 900, key: null, value: null, headers: [{ name: 'name', value: TEXT.subarray(0, 3) }] },
  ])
  return {
    seeds: await Promise.all(kafka.COMPRESSIONS.map(codec => kafka.compressBatch(plain, codec, () => undefined))),
    repair(input) {
      if (input.length < 21) return
      input.writeInt32BE(input.length - 12, 8)
      input.writeUInt32BE(crc32c(input.subarray(21)), 17)
    },
    parsers: [async input => [...(await kafka.openRecords(kafka.readBatch(input), 2_097_152))]],
    refusals: [kafka.BatchError],
  }
}

export function snappy(): Target {
  const block = finish(packSnappy(TEXT))
  const javaHead = Buffer.from('\x82SNAPPY\0\0\0\0\x01\0\0\0\x01', 'latin1')
  const framed = Buffer.concat([Uint8Array.of(0, 0, 0, block.length), block])
  return {
    seeds: [block, Buffer.concat([javaHead, framed, framed])],
    parsers: [input => finish(openSnappy(input, UNPACKED_BYTES_MAX))],
    refusals: [kafka.BatchError],
  }
}

export function lz4(): Target {
  const frames = [TEXT, TEXT.subarray(0, 10)].map(plain => finish(packLz4(plain)))
  return {
    seeds: [...frames, Buffer.concat(frames)],
    parsers: [input => finish(openLz4(input, UNPACKED_BYTES_MAX))],
    refusals: [kafka.BatchError],
  }
}
