/**
 * Encodes record headers, which are a list with repeatable names, although first-release messages have only a map. The
 * map is always sent, with each name's last value. The list is added if the map loses information.
 */
import type { ReadRecord } from './gen/millrace/v1alpha1/log_pb.ts'

/** A record header. `isNull` marks a null value, which only Kafka clients distinguish from an empty one. */
interface Header {
  readonly name: string
  readonly value: Uint8Array
  readonly isNull?: true
}

export function encodeHeaders(headers: readonly Header[]): {
  readonly headers: Record<string, Uint8Array>
  readonly headerList: Header[]
} {
  const map = Object.fromEntries(headers.map(({ name, value }) => [name, value]))
  // Compare the headers' order too, since JavaScript objects reorder numeric keys.
  const names = Object.keys(map)
  const isWhole = headers.every(({ name, isNull }, i) => name === names[i] && isNull !== true)
  return { headers: map, headerList: isWhole ? [] : [...headers] }
}

export function decodeHeaders({ headers, headerList }: Pick<ReadRecord, 'headers' | 'headerList'>): readonly Header[] {
  if (headerList.length === 0) return Object.entries(headers).map(([name, value]) => ({ name, value }))
  return headerList.map(({ name, value, isNull }) => (isNull ? { name, value, isNull } : { name, value }))
}
