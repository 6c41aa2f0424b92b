/** Takes out of answers what has to differ between two servers: ids, addresses, the wording of errors, and the order of lists. */
import { openRecords, readBatch } from '../../../../packages/kafka/src/index.ts'

/** Fields whose values a server chooses, by the kind of value. Equal values stay equal, and different ones different. */
const CHOSEN: Readonly<Record<string, string>> = {
  clusterId: 'cluster',
  topicId: 'topic',
  producerId: 'producer',
  memberId: 'member',
  leader: 'member',
  host: 'host',
  port: 'port',
}
const NOTHING: ReadonlySet<unknown> = new Set([null, '', -1, '0'.repeat(32)])
/** The first of these that an item of a list has is its name. */
const NAMES = ['apiKey', 'name', 'resourceName', 'groupId', 'key', 'memberId', 'partitionIndex', 'index', 'topic']

export class Normaliser {
  readonly #aliases = new Map<string, string>()
  #request = ''
  #newAliases = 0

  /** A chosen value is named after the request in whose answer it came first. */
  answerTo(request: string, answer: unknown): Promise<unknown> {
    this.#request = request
    this.#newAliases = 0
    return this.#normalised(answer)
  }

  async #normalised(value: unknown, field = ''): Promise<unknown> {
    const kind = CHOSEN[field]
    if (kind !== undefined) return NOTHING.has(value) ? value : this.#alias(kind, value)
    if (value instanceof Uint8Array)
      return field === 'records' ? await batchesIn(value) : Buffer.from(value).toString('hex')
    if (Array.isArray(value)) return await this.#byName(value)
    if (typeof value !== 'object' || value === null) return value
    const fields: Record<string, unknown> = {}
    for (const [name, inner] of Object.entries(value))
      if (!/errorMessage$/i.test(name)) fields[name] = await this.#normalised(inner, name)
    return fields
  }

  /** Numbers and texts stay a list. */
  async #byName(list: readonly unknown[]): Promise<unknown> {
    if (list.some(item => typeof item !== 'object')) return list
    const items: Record<string, unknown> = {}
    for (const [at, raw] of list.entries()) {
      const item = new Map(Object.entries(Object(await this.#normalised(raw))))
      let name = String(NAMES.map(field => item.get(field)).find(given => given !== undefined && given !== '') ?? at)
      while (name in items) name += ' again'
      items[name] = Object.fromEntries(item)
    }
    return items
  }

  #alias(kind: string, value: unknown): string {
    const key = `${kind} ${value}`
    if (!this.#aliases.has(key)) this.#aliases.set(key, `${kind} ${++this.#newAliases} of ${this.#request}`)
    return this.#aliases.get(key)!
  }
}

/** Each record with its offset and its compression. How records are grouped in batches is left to the server. */
async function batchesIn(bytes: Uint8Array): Promise<Record<string, string>> {
  const text = (part: Uint8Array | null): string | null => part && Buffer.from(part).toString()
  const records: Record<string, string> = {}
  for (let at = 0; at < bytes.length; ) {
    const batch = readBatch(bytes.subarray(at))
    for (const [i, { timestamp, key, value, headers }] of [...(await openRecords(batch, 2 ** 21))].entries()) {
      const pairs = headers.map(header => [header.name, text(header.value)])
      records[batch.baseOffset + i] = JSON.stringify([batch.compression, timestamp, text(key), text(value), pairs])
    }
    at += batch.length
  }
  return records
}
