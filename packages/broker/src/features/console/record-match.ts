/** Matches a record against search terms. Pure; yields periodically, even within one record. */
import type { RecordHeader } from '@millrace/record'
import { isStepEnd, type Steps } from '../../base/slicing/run-sliced.ts'
import { textFinder } from './text-finder.ts'

/** Lazy access to the key, value and headers of a record being searched. */
export interface MatchedRecord {
  key(): Uint8Array | null
  value(): Uint8Array | null
  headers(): readonly RecordHeader[]
}

/**
 * A search term.
 * @returns the first match position in the value, 0 for a match elsewhere, or undefined for no match
 */
type Term = (record: OpenedRecord) => Steps<number | undefined>

const COMPARISON = /^(\S+) +(==?|!=|<=?|>=?) +([^ ].*)$/
/**
 * Matches a search term that is a comparison without spaces, such as `token=abc`, and so may also be meant as literal
 * text.
 */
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

/** @returns where the first search term matches in the record's value, or undefined unless all search terms match */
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

/**
 * How record values are decoded for a text search. `latin1` is faster, and its character positions equal byte
 * positions.
 */
type Reading = 'latin1' | 'utf8'

/** Decodes and parses a record's value once for all search terms. */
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

  /** The record's value parsed as JSON, or undefined if it is not JSON. */
  get tree(): unknown {
    this.#json ??= { tree: parsed(this.parts.value()) }
    return this.#json.tree
  }
}

function decode(bytes: Uint8Array, reading: Reading): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString(reading)
}

/**
 * Lower-cases text while preserving character positions. İ would become two characters, and sigma has two lower-case
 * forms.
 */
function lower(text: string, reading: Reading): string {
  return reading === 'latin1' ? text.toLowerCase() : text.replaceAll('İ', 'i').toLowerCase().replaceAll('ς', 'σ')
}

function parsed(value: Uint8Array | null): unknown {
  try {
    return value === null ? undefined : JSON.parse(decode(value, 'utf8'))
  } catch {
    // A value that is not JSON has no fields to match.
    return undefined
  }
}

/** Builds a search term that matches a substring of a record's key, value or headers, ignoring case. */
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

/**
 * Builds a search term that compares a JSON field; in an array, any element may match. Iterative, since JSON may nest
 * deeper than the stack.
 */
function fieldTerm(path: string, operator: Operator, wanted: string): Term {
  const names = path.split('.')
  const number = Number(wanted)
  return function* ({ tree }) {
    /**
     * Stack of the JSON arrays being traversed, each with the number of names of the dotted search path matched so far.
     */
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

/**
 * Compares a JSON value with a search term's operand, numerically if both are numbers.
 * @param number the operand parsed as a number, or NaN
 */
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
