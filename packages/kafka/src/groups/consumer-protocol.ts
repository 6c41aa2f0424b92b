/**
 * Extracts topics from Kafka's ConsumerProtocolSubscription and ConsumerProtocolAssignment. Clients may send arbitrary
 * bytes, so a malformed list counts as empty.
 */
import { ProtocolError } from '../codec/protocol-error.ts'
import { Reader } from '../codec/reader.ts'

/** The protocol type of ordinary Kafka consumers. */
export const CONSUMER_PROTOCOL = 'consumer'

/** The first subscription version that lists the member's owned partitions. */
const OWNED_VERSION = 1
const PARTITION_BYTES = 4

/**
 * Adds the topics that a member subscribes to or still reads.
 *
 * @returns false if a list is longer than `max`
 */
export function addSubscribedTopics(topics: Set<string>, metadata: Uint8Array, max: number): boolean {
  return whileReadable(metadata, reader => {
    const version = reader.int16()
    if (!addList(topics, reader, max, readName)) return false
    if (version < OWNED_VERSION || reader.left === 0) return true
    const userDataBytes = reader.int32()
    reader.bytes(Math.max(0, userDataBytes))
    return reader.left === 0 || addList(topics, reader, max, readNameOfPartitions)
  })
}

/** Whether two subscriptions name the same topics, ignoring owned partitions. */
export function asksForSameTopics(one: Uint8Array, other: Uint8Array): boolean {
  return askedTopics(one).symmetricDifference(askedTopics(other)).size === 0
}

function askedTopics(metadata: Uint8Array): ReadonlySet<string> {
  const topics = new Set<string>()
  whileReadable(metadata, reader => {
    reader.int16()
    return addList(topics, reader, Number.POSITIVE_INFINITY, readName)
  })
  return topics
}

/** Returns a topic's partitions in an assignment, up to any malformed part. The partitions need not exist. */
export function assignedPartitions(assignment: Uint8Array, topic: string): readonly number[] {
  const partitions: number[] = []
  whileReadable(assignment, reader => {
    reader.int16()
    for (let topics = reader.int32(); topics > 0; topics--) {
      const isWanted = readName(reader) === topic
      const numbers = new Reader(reader.bytes(Math.max(0, reader.int32()) * PARTITION_BYTES))
      while (isWanted && numbers.left > 0) partitions.push(numbers.int32())
    }
    return true
  })
  return partitions
}

/**
 * Adds the topics of which a member gets partitions.
 *
 * @returns false if the list is longer than `max`
 */
export function addAssignedTopics(topics: Set<string>, assignment: Uint8Array, max: number): boolean {
  return whileReadable(assignment, reader => {
    reader.int16()
    return addList(topics, reader, max, readNameOfPartitions)
  })
}

function whileReadable(bytes: Uint8Array, read: (reader: Reader) => boolean): boolean {
  if (bytes.length === 0) return true
  try {
    return read(new Reader(bytes))
  } catch (error) {
    if (error instanceof ProtocolError) return true
    throw error
  }
}

function addList(topics: Set<string>, reader: Reader, max: number, readItem: (reader: Reader) => string): boolean {
  const count = reader.int32()
  if (count > reader.left) throw new ProtocolError('a list is longer than its message')
  if (count > max) return false
  const names = Array.from({ length: Math.max(0, count) }, () => readItem(reader))
  for (const name of names) topics.add(name)
  return true
}

function readName(reader: Reader): string {
  return reader.text(reader.int16())
}

function readNameOfPartitions(reader: Reader): string {
  const name = readName(reader)
  reader.bytes(Math.max(0, reader.int32()) * PARTITION_BYTES)
  return name
}
