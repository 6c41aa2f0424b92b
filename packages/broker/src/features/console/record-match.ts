/** Whether a record is one that somebody looks for. Pure. The work for one record is done in steps. */
import type { RecordHeader } from '@millrace/record'
import { isStepEnd, type Steps } from '../../base/pieces/in-pieces.ts'
import { textFinder } from './text-finder.ts'

/** Parts of a record, read when they are needed. */
export interface MatchedRecord {
  key(): Uint8Array | null
  value(): Uint8Array | null
  headers(): readonly RecordHeader[]
}

/** @returns where in the value it matches first; 0 for another part; undefined: it does not match */
type Term = (record: OpenedRecord) => Steps<number | undefined>

const COMPARISON = /^(\S+) +(==?|!=|<=?|>=?) +([^ ].*)$/
/** Without spaces on both sides it may be text as well, as in `token=abc`. */
const CLOSE_COMPARISON = /^([^\s=!<>]+) *(==?|!=|<=?|>=?) *([^ ].*)$/

export function parseTerms(texts: readonly string[]): readonly Term[] {
  return texts.map(text => {
    const comparison = comparisonIn(text, COMPARISON)
    if (comparison !== undefined) return comparison
    const asText = textTerm(text)
    const asField = comparisonIn(text, CLOSE_COMPARISON)
    if (asField === undefined) return asText
    return function* (record) {
      return (yield* asText(record)) ?? (yield* asField(record))
    }
  })
}

function comparisonIn(text: string, form: RegExp): Term | undefined {
  const [, path, operator, value] = form.exec(text.trim()) ?? []
  return path === undefined ? undefined : fieldTerm(path, operator as Operator, unquoted(value!))
}

/** @returns where in the value the first term matches; undefined: not all terms match */
export function* matchAll(terms: readonly Term[], record: MatchedRecord): Steps<number | undefined> {
  const opened = new OpenedRecord(record)
  let first: number | undefined
  for (const term of terms) {
    if (first !== undefined) yield
    const at = yield* term(opened)
    if (at === undefined) return undefined
    first ??= at
  }
  return first ?? 0
}

/** As `latin1`, each byte is one character: faster, and the place of a match is that in the bytes. */
type Reading = 'latin1' | 'utf8'

/** Decodes and parses the value once for all terms. */
class OpenedRecord {
  readonly parts: MatchedRecord
  readonly #texts: Partial<Record<Reading, string>> = {}
  #json: { readonly tree: unknown } | undefined

  constructor(parts: MatchedRecord) {
    this.parts = parts
  }

  lowerValue(value: Uint8Array, reading: Reading): string {
    this.#texts[reading] ??= lower(decode(value, reading), reading)
    return this.#texts[reading]
  }

  /** Undefined: the value is no JSON. */
  get tree(): unknown {
    this.#json ??= { tree: parsed(this.parts.value()) }
    return this.#json.tree
  }
}

function decode(bytes: Uint8Array, reading: Reading): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString(reading)
}

/** Each character keeps its place. Two letters need help: one has two characters in lower case, and one two forms. */
function lower(text: string, reading: Reading): string {
  return reading === 'latin1' ? text.toLowerCase() : text.replaceAll('İ', 'i').toLowerCase().replaceAll('ς', 'σ')
}

function parsed(value: Uint8Array | null): unknown {
  try {
    return value === null ? undefined : JSON.parse(decode(value, 'utf8'))
  } catch {
    // It is no JSON, so it has no fields.
    return undefined
  }
}

/** Text that the key, the value or a header contains, in any case. */
function textTerm(text: string): Term {
  const reading = /^[\0-\x7f]*$/.test(text) ? 'latin1' : 'utf8'
  const find = textFinder(lower(text, reading))
  const isIn = (bytes: Uint8Array | null): boolean =>
    bytes !== null && find(lower(decode(bytes, reading), reading)) !== -1
  return function* (record) {
    const value = record.parts.value()
    const at = value === null ? -1 : find(record.lowerValue(value, reading))
    if (at !== -1) return reading === 'latin1' ? at : Buffer.byteLength(decode(value!, reading).slice(0, at))
    if (isIn(record.parts.key())) return 0
    for (const [i, header] of record.parts.headers().entries()) {
      if (isStepEnd(i)) yield
      if (find(lower(header.name, reading)) !== -1 || isIn(header.value)) return 0
    }
    return undefined
  }
}

type Operator = '=' | '==' | '!=' | '<' | '<=' | '>' | '>='

/** In a list, one item is enough. Without recursion, since JSON may be nested deeper than the stack. */
function fieldTerm(path: string, operator: Operator, wanted: string): Term {
  const names = path.split('.')
  const number = Number(wanted)
  return function* ({ tree }) {
    /** Lists that are being looked through, and how many names lead to each. */
    const open = [{ items: [tree].values(), depth: 0 }]
    for (let step = 0; open.length > 0; step++) {
      if (isStepEnd(step)) yield
      const { items, depth } = open.at(-1)!
      const { done, value } = items.next()
      if (done) open.pop()
      else if (Array.isArray(value)) open.push({ items: value.values(), depth })
      else if (typeof value !== 'object' || value === null) {
        if (depth === names.length && compare(value, operator, wanted, number)) return 0
      } else if (depth < names.length && Object.hasOwn(value, names[depth]!)) {
        open.push({ items: [(value as Readonly<Record<string, unknown>>)[names[depth]!]].values(), depth: depth + 1 })
      }
    }
    return undefined
  }
}

/** @param number the same as `wanted`; NaN where that is none */
function compare(value: unknown, operator: Operator, wanted: string, number: number): boolean {
  const isNumeric = typeof value === 'number' && !Number.isNaN(number)
  const [a, b] = isNumeric ? [value, number] : [String(value), wanted]
  switch (operator) {
    case '=':
    case '==':
      return a === b
    case '!=':
      return a !== b
    case '<':
      return a < b
    case '<=':
      return a <= b
    case '>':
      return a > b
    case '>=':
      return a >= b
  }
}

function unquoted(text: string): string {
  return /^"(.*)"$/.exec(text)?.[1] ?? text
}
