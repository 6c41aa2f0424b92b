/** The values that programs write, and reads of whole topics. */
import { type Client, json, type Topic } from '@millrace/client'

export interface Value {
  /** No two writes of a program have the same name. */
  readonly name: string
  /** Makes a value larger. */
  readonly note: string
  readonly padding: string
}

export interface Place {
  readonly partition: number
  readonly offset: number
}

export interface StoredRecord extends Place {
  readonly name: string
  readonly key: string | null
  readonly timestamp: number
}

const VALUE_BYTES = 20_000

/** The limit of every wait. It only has to end a test that would otherwise hang. */
export const WAIT_MS = 60_000

export function named(name: string, note: string = ''): Value {
  return { name, note, padding: ''.padEnd(VALUE_BYTES, `<${name}>`) }
}

export function topicOf(client: Client, name: string): Topic<Value> {
  return client.topic(name, { value: json<Value>() })
}

export function placeText({ partition, offset }: Place): string {
  return `${partition}/${offset}`
}

/** Those of a partition are in its order. Tombstones are left out. @throws Error if a value is not as it was written */
export async function readRecords(client: Client, topic: string): Promise<StoredRecord[]> {
  const stored: StoredRecord[] = []
  const options = { from: 'earliest', signal: AbortSignal.timeout(WAIT_MS) }
  for await (const { records } of topicOf(client, topic).read(options))
    for (const { partition, offset, key, timestamp, value } of [...records].filter(record => !record.isTombstone)) {
      const { name, padding } = value
      if (padding !== named(name).padding) throw new Error(`the value of ${name} has changed`)
      stored.push({ name, key, partition, offset, timestamp })
    }
  return stored
}

export async function readNames(client: Client, topic: string): Promise<string[]> {
  return (await readRecords(client, topic)).map(({ name }) => name)
}
