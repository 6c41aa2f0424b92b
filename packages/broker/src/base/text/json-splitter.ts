/**
 * Splits JSON into records, chunk by chunk: one per line. If the first line begins a value without completing it, the
 * text is one JSON document over several lines, and its items are the records.
 */
import { JsonItems } from './json-items.ts'
import { LineSplitter, type Splitter, type SplitterOptions } from './line-splitter.ts'
import { UnfinishedRecord } from './unfinished-record.ts'

const LF = 0x0a
const CR = 0x0d

export interface JsonSplitterOptions extends SplitterOptions {
  /** Take the items of an array as records even if it is on one line. Default: such an array is one record. */
  readonly items?: boolean
}

export class JsonSplitter implements Splitter {
  readonly #options: SplitterOptions
  #splitter: Splitter | undefined
  /** Text received before the first line is complete. */
  readonly #head = new UnfinishedRecord()

  constructor({ items = false, ...options }: JsonSplitterOptions) {
    this.#options = options
    if (items) this.#splitter = new JsonItems(options)
  }

  /** The word for a record in error messages. */
  get unit(): 'line' | 'item' {
    return this.#splitter instanceof JsonItems ? 'item' : 'line'
  }

  push(chunk: Uint8Array, records: Buffer[]): void {
    let next = chunk
    if (this.#splitter === undefined) {
      this.#head.add(Buffer.from(chunk))
      const isShort = this.#head.bytes <= this.#options.recordBytesMax
      if (isShort && !chunk.includes(LF) && !chunk.includes(CR)) return
      const head = this.#head.take()
      const first = firstLine(head)
      if (first === undefined && isShort) {
        this.#head.add(head)
        return
      }
      this.#begin(first)
      next = head
    }
    this.#splitter?.push(next, records)
  }

  end(records: Buffer[]): void {
    if (this.#splitter === undefined) this.#begin(undefined).push(this.#head.take(), records)
    this.#splitter?.end(records)
  }

  #begin(first: Buffer | undefined): Splitter {
    const isMultiline = first !== undefined && isUnfinished(first)
    this.#splitter = isMultiline ? new JsonItems(this.#options) : new LineSplitter(this.#options)
    return this.#splitter
  }
}

/** The first line that is not blank, if it is complete. */
function firstLine(text: Buffer): Buffer | undefined {
  const begin = text.findIndex(byte => byte > 0x20)
  if (begin === -1) return undefined
  const ends = [text.indexOf(LF, begin), text.indexOf(CR, begin)].filter(at => at !== -1)
  return ends.length === 0 ? undefined : text.subarray(begin, Math.min(...ends))
}

/** Whether a line begins a JSON value that continues on the next line. False for a line that is not JSON. */
function isUnfinished(line: Buffer): boolean {
  const items = new JsonItems({ recordBytesMax: line.length })
  try {
    items.push(line)
  } catch {
    return false
  }
  return items.isOpen
}
