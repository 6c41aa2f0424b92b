/** Parses request JSON incrementally: `JSON.parse` blocks for a tenth of a second on megabytes of small values. */
import type { Steps } from './run-sliced.ts'

/** Characters of JSON parsed between two yields. */
const PIECE = 16_384
/** Maximum nesting of JSON values that are too long to parse without yielding. Each nesting level rescans the text. */
const DEPTH_MAX = 8
/**
 * Maximum keys of a JSON object that is too long to parse without yielding. No valid request has more, and enumerating
 * them is slow.
 */
const MEMBERS_MAX = 4_096

const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const BACKSLASH = 0x5c
const isOpening = (code: number): boolean => code === 0x5b || code === 0x7b
const isClosing = (code: number): boolean => code === 0x5d || code === 0x7d

/** Estimates the number of values in a JSON text without parsing it. */
export function* countJsonValues(text: string): Steps<number> {
  let values = 1
  let pauseAt = PIECE
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === QUOTE) at = stringEnd(text, at)
    else if (code === COMMA) values++
    else if (isOpening(code) && !isClosing(text.charCodeAt(at + 1))) values++
    if (at < pauseAt) continue
    pauseAt = at + PIECE
    yield
  }
  return values
}

/**
 * Wraps the value of each JSON member called `name` in a string, so that parsing preserves its text instead of rounding
 * large numbers. The values are not validated.
 *
 * @param depth nesting depth of the members
 * @throws SyntaxError
 */
export function* quoteMembers(text: string, name: string, depth: number): Steps<string> {
  const parts: string[] = []
  let copied = 0
  let level = 0
  let lastString = 0
  let isInValue = false
  let pauseAt = PIECE
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (isInValue && level === depth && (code === COMMA || isClosing(code))) {
      parts.push(JSON.stringify(text.slice(copied, at).trim()))
      copied = at
      isInValue = false
    }
    if (code === QUOTE) {
      lastString = at
      at = stringEnd(text, at)
    } else if (isOpening(code)) level++
    else if (isClosing(code)) level--
    else if (code === COLON && level === depth && !isInValue && JSON.parse(text.slice(lastString, at)) === name) {
      parts.push(text.slice(copied, at + 1))
      copied = at + 1
      isInValue = true
    }
    if (at < pauseAt) continue
    pauseAt = at + PIECE
    yield
  }
  return parts.join('') + text.slice(copied)
}

/**
 * Incremental `JSON.parse`.
 * @throws SyntaxError for invalid JSON, excessive nesting or too many members
 */
export function* parseJsonSliced(json: string, depth: number = 0): Steps<unknown> {
  if (json.length <= PIECE) return JSON.parse(json)
  const text = json.trim()
  const brackets = `${text[0]}${text.at(-1)}`
  if (!isOpening(text.charCodeAt(0)) || text.length <= PIECE) return JSON.parse(json)
  if (brackets !== '[]' && brackets !== '{}') throw new SyntaxError('a closing bracket is missing at the end')
  if (depth === DEPTH_MAX) throw new SyntaxError(`large values are nested more than ${DEPTH_MAX} deep`)
  const inner = text.slice(1, -1)
  if (inner.trim() === '') return JSON.parse(brackets)
  const isArray = brackets === '[]'
  /** The array items or object entries parsed so far. */
  const parts: unknown[] = []
  for (const run of runsOf(inner)) {
    yield
    if (run === undefined) continue
    if (run.trim() === '') throw new SyntaxError('a value is missing beside a comma')
    if (run.length > PIECE) parts.push(yield* isArray ? parseJsonSliced(run, depth + 1) : parseMember(run, depth + 1))
    else parts.push(...(isArray ? (JSON.parse(`[${run}]`) as unknown[]) : Object.entries(JSON.parse(`{${run}}`))))
    if (!isArray && parts.length > MEMBERS_MAX) throw new SyntaxError(`an object has more than ${MEMBERS_MAX} members`)
  }
  return isArray ? parts : Object.fromEntries(parts as [string, unknown][])
}

function* parseMember(member: string, depth: number): Steps<[string, unknown]> {
  const text = member.trimStart()
  const nameEnd = stringEnd(text, 0) + 1
  const name: unknown = JSON.parse(text.slice(0, nameEnd))
  const rest = text.slice(nameEnd).trimStart()
  if (typeof name !== 'string' || !rest.startsWith(':')) throw new SyntaxError('a member needs a name and a colon')
  return [name, yield* parseJsonSliced(rest.slice(1), depth)]
}

/**
 * Splits the content of a JSON array or object at top-level commas, into runs of short values and single long values.
 * Yields undefined periodically so that the caller can pause.
 */
function* runsOf(text: string): Generator<string | undefined> {
  let start = 0
  let lastComma = -1
  let depth = 0
  let pauseAt = PIECE
  for (let at = 0; at <= text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === QUOTE) at = Math.min(stringEnd(text, at), text.length - 1)
    else if (isOpening(code)) depth++
    else if (isClosing(code)) depth--
    else if (at === text.length || (code === COMMA && depth === 0)) {
      if (at - start > PIECE && lastComma >= start) {
        yield text.slice(start, lastComma)
        start = lastComma + 1
      }
      lastComma = at
    }
    if (at < pauseAt) continue
    pauseAt = at + PIECE
    yield undefined
  }
  yield text.slice(start)
}

/** Index of the string's closing quote, or the length of the text if there is none. */
export function stringEnd(text: string, opening: number): number {
  for (let at = text.indexOf('"', opening + 1); at !== -1; at = text.indexOf('"', at + 1)) {
    let backslashes = 0
    while (text.charCodeAt(at - 1 - backslashes) === BACKSLASH) backslashes++
    if (backslashes % 2 === 0) return at
  }
  return text.length
}
