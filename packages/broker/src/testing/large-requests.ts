/** Requests for every method, made from its descriptor: with each list at and above its limit, and each text large. */
import {
  type DescField,
  type DescMessage,
  type DescMethod,
  fromJson,
  type JsonObject,
  type JsonValue,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import {
  AccessService,
  BackupService,
  ClusterService,
  ConsoleService,
  ErasureService,
  FlowService,
  GroupService,
  LogService,
  RebuildService,
  ResultService,
  StreamService,
  TopicService,
} from '@millrace/proto'
import { encodeRecordSet, LIMITS } from '@millrace/record'
import { isList, itemsMaxOf } from '../calls/request-limits.ts'

export const METHODS: readonly DescMethod[] = [
  TopicService,
  GroupService,
  LogService,
  ClusterService,
  AccessService,
  BackupService,
  RebuildService,
  ConsoleService,
  StreamService,
  ResultService,
  ErasureService,
  FlowService,
].flatMap(service => service.methods as DescMethod[])

/** The requests name this topic, with one partition, and this group. */
export const LARGE: { readonly topic: string; readonly group: string } = { topic: 'large', group: 'readers' }
/** Those about streams name this one, which has `keys`. */
export const LARGE_STREAMS = 'large-streams'

export interface LargeRequest {
  readonly name: string
  readonly encoding: 'json' | 'proto'
  readonly body: () => Uint8Array
  /** Whether it is to be refused for a list, and for which. Absent: it may be refused for its size. */
  readonly list?: { readonly name: string; readonly isAbove: boolean }
}

/** A little less than a message may have. */
const MESSAGE_BYTES = 3_000_000
const TEXT_BYTES = 1_000_000

export function largeRequests({ input }: DescMethod): readonly LargeRequest[] {
  const unknown = `"${'x'.repeat(TEXT_BYTES)}":1`
  return [
    { name: 'unknown fields', encoding: 'proto', body: () => Buffer.alloc(MESSAGE_BYTES, Buffer.of(0xf8, 0x7f, 0)) },
    { name: 'a long unknown field', encoding: 'json', body: () => Buffer.from(`{${unknown}}`) },
    ...pathsIn(input).flatMap(path => [...withLongList(input, path), ...withLargeText(input, path)]),
  ]
}

/** An AppendRequest of 131 KB with as many records as it may have. */
export function emptyRecords(topic: string): Uint8Array {
  const { input } = LogService.method.append
  const records = Array.from({ length: LIMITS.recordsPerSetMax }, () => ({}))
  return toBinary(input, fromJson(input, { topic, records: { records } }))
}

/** The fields that lead from a request to one of them. */
type Path = readonly DescField[]

function pathsIn(type: DescMessage): readonly Path[] {
  return type.fields.flatMap(field => [
    [field],
    ...(field.message === undefined ? [] : pathsIn(field.message).map(path => [field, ...path])),
  ])
}

function withLongList(type: DescMessage, path: Path): readonly LargeRequest[] {
  const field = path.at(-1)!
  if (!isList(field)) return []
  const max = itemsMaxOf(field)
  const withItems = (count: number): readonly LargeRequest[] => {
    const items = (): JsonValue[] => Array.from({ length: count }, (_, at) => itemOf(field, at))
    const value = (): JsonValue =>
      field.fieldKind === 'map' ? Object.fromEntries(items().map((item, at) => [`k${at}`, item])) : items()
    const list = { name: field.localName, isAbove: count > max }
    const requests = encoded(type, path, `${count} items`, value).map(request => ({ ...request, list }))
    // To save time, the longest lists of messages come in one encoding at their limit, and in the other above it.
    const isSlow = max > 32_768 && field.message !== undefined && field.localName !== 'records'
    return isSlow ? requests.filter(({ encoding }) => (encoding === 'json') === list.isAbove) : requests
  }
  const full = { name: `${nameOf(path)}: a message full of items`, list: { name: field.localName, isAbove: true } }
  return [
    ...withItems(max),
    ...withItems(max + 1),
    { ...full, encoding: 'proto', body: () => fullBinary(path) },
    // A large map is refused by the parser, which does not know its name.
    { ...(field.fieldKind === 'map' ? { name: full.name } : full), encoding: 'json', body: () => fullJson(type, path) },
  ]
}

function withLargeText(type: DescMessage, path: Path): readonly LargeRequest[] {
  const field = path.at(-1)!
  if (field.scalar !== ScalarType.STRING && field.scalar !== ScalarType.BYTES) return []
  const text = 'x'.repeat(TEXT_BYTES)
  const inField = field.fieldKind === 'list' ? [text] : field.fieldKind === 'map' ? { k: text } : text
  return encoded(type, path, 'a large text', () => inField)
}

function encoded(type: DescMessage, path: Path, what: string, value: () => JsonValue): readonly LargeRequest[] {
  const name = `${nameOf(path)}: ${what}`
  return [
    { name, encoding: 'json', body: () => Buffer.from(JSON.stringify(requestWith(type, path, value()))) },
    { name, encoding: 'proto', body: () => toBinary(type, fromJson(type, requestWith(type, path, value()))) },
  ]
}

function nameOf(path: Path): string {
  return path.map(({ localName }) => localName).join('.')
}

function requestWith(type: DescMessage, [field, ...rest]: Path, value: JsonValue): JsonObject {
  if (rest.length === 0) return { ...usual(type), [field!.jsonName]: value }
  const inner = requestWith(field!.message!, rest, value)
  return { ...usual(type), [field!.jsonName]: field!.fieldKind === 'list' ? [inner] : inner }
}

const recordSet = Buffer.from(encodeRecordSet([{ value: 'x', createTime: 1 }]).bytes).toString('base64')

/** What messages need to get past the first checks of their handlers. */
const USUAL: Readonly<Record<string, (at: number) => JsonObject>> = {
  ConsumeRequest: () => ({ member: 1, joins: [{}] }),
  SettledRecords: () => ({ offsets: { runs: [16] }, outcome: 1 }),
  BegunRecords: () => ({ offsets: { runs: [16] } }),
  ReceiptSettlement: at => ({ receipt: `0-1-${at}`, outcome: 1 }),
  PlainRecord: () => ({ key: 'a2V5', value: 'dmFsdWU=' }),
  GetRecordsRequest: () => ({ valueBytesMax: 100 }),
  RecordAddress: at => ({ offset: at }),
  ReadPartitionsRequest: () => ({ partitions: [{ from: { latest: true } }] }),
  ReadRequest: () => ({ from: { latest: true } }),
  CreateStreamRequest: () => ({ topic: LARGE_STREAMS, stream: 'created' }),
  AppendToStreamRequest: () => ({
    topic: LARGE_STREAMS,
    stream: 'appended',
    contentType: 'text/plain',
    body: 'eA==',
    creates: true,
  }),
  RenewLeasesRequest: () => ({ topic: LARGE_STREAMS, stream: 'created', partitions: [{}] }),
  DeleteStreamRequest: () => ({ topic: LARGE_STREAMS, stream: 'created' }),
  DescribeStreamRequest: () => ({ topic: LARGE_STREAMS, stream: 'appended' }),
  ReadStreamRequest: () => ({ topic: LARGE_STREAMS, stream: 'appended' }),
  AddressedRecords: () => ({ recordSet }),
  AppendAllRequest: () => ({ recordSet, others: [{ topic: LARGE_STREAMS, recordSet }] }),
  FlowCondition: at => ({ group: `${LARGE.group}-${at}`, done: 1 }),
  StartFlowRequest: () => ({ id: 'flow', after: [{ group: LARGE.group, done: 1 }], recordSet }),
  DescribeFlowRequest: () => ({ id: 'flow' }),
  EndFlowRequest: () => ({ id: 'flow' }),
  ReportJobsRequest: () => ({ fromTopic: LARGE.topic }),
  CloseJobsRequest: () => ({ closed: { topic: LARGE.topic } }),
  ClosedFlow: at => ({ id: `flow-${at}` }),
  JobsReport: at => ({ id: `flow-${at}`, appended: 1 }),
  GroupJobs: at => ({ group: `${LARGE.group}-${at}`, counts: { appended: 1 } }),
  SeekGroupRequest: () => ({ to: { earliest: true } }),
  Identity: () => ({ name: 'large', usesCertificate: true }),
  Grant: at => ({ permission: 'PERMISSION_READ', topics: `topic-${at}` }),
}

function usual(type: DescMessage, at: number = 0): JsonObject {
  const names = Object.entries(LARGE).filter(([name]) => type.field[name]?.scalar === ScalarType.STRING)
  return { ...Object.fromEntries(names), ...USUAL[type.name]?.(at) }
}

/** Items with which a handler has the most to do. */
const ITEMS: Readonly<Record<string, (at: number) => JsonValue>> = {
  terms: at => `total > ${-at}`,
  series: at => `node/${at}/busy`,
  hashes: at => Buffer.alloc(16, String(at)).toString('base64'),
  partitions: () => 0,
  states: () => 'FLOW_STATE_WAITING',
  runs: at => (at < 32_768 ? 1 : 0),
}

function itemOf(list: DescField, at: number): JsonValue {
  if (list.message !== undefined) return usual(list.message, at)
  const isText = list.scalar === ScalarType.STRING || list.scalar === ScalarType.BYTES
  return ITEMS[list.localName]?.(at) ?? (isText ? 'eA==' : at)
}

/** Each item has the fewest bytes that it can have. */
function fullBinary([field, ...rest]: Path): Uint8Array {
  const writer = new BinaryWriter().tag(field!.number, WireType.LengthDelimited)
  if (rest.length > 0) return writer.bytes(fullBinary(rest)).finish()
  if (field!.fieldKind === 'list' && field!.packed) return writer.bytes(new Uint8Array(MESSAGE_BYTES)).finish()
  return Buffer.alloc(MESSAGE_BYTES, writer.uint32(0).finish())
}

function fullJson(type: DescMessage, path: Path): Uint8Array {
  const field = path.at(-1)!
  const item = field.message === undefined ? '0' : '{}'
  const items = `${`${item},`.repeat(MESSAGE_BYTES / (item.length + 1))}${item}`
  const value =
    field.fieldKind === 'map' ? `{${Array.from({ length: 200_000 }, (_, at) => `"${at}":""`).join()}}` : `[${items}]`
  return Buffer.from(JSON.stringify(requestWith(type, path, 'ITEMS')).replace('"ITEMS"', value))
}
