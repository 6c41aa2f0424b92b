/**
 * Reads the flow that each record of a record set belongs to. Partitions do this for every record set, so no other
 * field is decoded.
 */
import { LIMITS } from '../base/limits.ts'
import type { FlowName } from './record-data.ts'
import { corruptBatch, readPacked, readText, WireReader, WireType } from './wire.ts'

const COUNT = (1 << 3) | WireType.varint
const NAMES = (18 << 3) | WireType.bytes
const INDEXES = (19 << 3) | WireType.bytes

/**
 * @param bytes an encoded `RecordSet`
 * @returns each record's flow, with one shared object per flow; undefined if no record is in a flow
 * @throws CORRUPT_BATCH
 */
export function recordSetFlows(bytes: Uint8Array): readonly (FlowName | undefined)[] | undefined {
  const reader = new WireReader(bytes)
  let count = 0
  let names: Uint8Array | undefined
  let indexes: Uint8Array | undefined
  while (reader.at < reader.end) {
    const tag = reader.uint32('tag')
    if (tag === COUNT) count = reader.varint('count')
    else if (tag === NAMES) names = reader.lengthDelimited('flow_names')
    else if (tag === INDEXES) indexes = reader.lengthDelimited('flow_indexes')
    else reader.skip(tag & 7)
  }
  if (names === undefined && indexes === undefined) return undefined
  if (names === undefined || indexes === undefined)
    throw corruptBatch('flow_names', 'needs flow_indexes, and they need it')
  if (count > LIMITS.recordsPerSetMax) throw corruptBatch('count', `${count} is above ${LIMITS.recordsPerSetMax}`)
  const flows = readNames(names, count)
  return Array.from(readPacked(indexes, count, 'flow_indexes'), index => {
    if (index > flows.length) throw corruptBatch('flow_indexes', `there is no flow ${index}`)
    return index === 0 ? undefined : flows[index - 1]
  })
}

function readNames(bytes: Uint8Array, countMax: number): readonly FlowName[] {
  const reader = new WireReader(bytes)
  const text = (bytesMax: number): string => {
    const item = reader.lengthDelimited('flow_names')
    if (item.length === 0 || item.length > bytesMax) throw corruptBatch('flow_names', `a name of ${item.length} bytes`)
    return readText(item, 'flow_names')
  }
  const flows: FlowName[] = []
  while (reader.at < reader.end) {
    if (flows.length === countMax) throw corruptBatch('flow_names', `has more than ${countMax} items`)
    flows.push({ topic: text(LIMITS.topicNameBytesMax), id: text(LIMITS.recordIdBytesMax) })
  }
  return flows
}
