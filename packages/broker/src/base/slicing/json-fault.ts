/**
 * Locates a syntax error in JSON. The errors of `JSON.parse` cannot: some have no position, and the others count from
 * the start of a slice.
 */
import { stringEnd } from './json-sliced.ts'
import type { Steps } from './run-sliced.ts'

const TOKENS_PER_STEP = 4_096
const SCALAR = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y

type Expected = 'a value' | 'a name in double quotes' | 'a colon' | 'a comma or a closing bracket' | 'the end'

/** Describes the first syntax error with its line and column. Returns undefined if `text` is JSON. */
export function* findJsonFault(text: string): Steps<string | undefined> {
  const grammar = new Grammar()
  let line = 1
  let lineStart = 0
  let at = 0
  const fault = (what: string): string => `${what} at line ${line}, column ${at - lineStart + 1}`
  for (let tokens = 1; at < text.length; tokens++) {
    if (tokens % TOKENS_PER_STEP === 0) yield
    const token = tokenAt(text, at)
    if (!' \t\r\n'.includes(token) && !grammar.accept(token)) return fault(`expected ${grammar.expected}`)
    if (token.startsWith('"') && !isString(token))
      return fault('a missing quote, a control character or a wrong escape in the string')
    at += token.length
    if (token !== '\n') continue
    line++
    lineStart = at
  }
  return grammar.expected === 'the end' ? undefined : fault(`expected ${grammar.expected}`)
}

/**
 * Describes the first syntax error of a UTF-8 request body. Returns undefined if the body is JSON.
 *
 * @param ndjsonAdvice added if each of the first two non-blank lines is a JSON value
 */
export function* findBodyFault(body: Uint8Array, ndjsonAdvice: string): Steps<string | undefined> {
  const text = new TextDecoder().decode(body)
  const fault = yield* findJsonFault(text)
  if (fault === undefined) return undefined
  const [first, second] = text.matchAll(/\S[^\r\n]*/g)
  for (const line of [first, second]) if ((yield* findJsonFault(line?.[0] ?? '')) !== undefined) return fault
  return `${fault}; it looks like NDJSON: ${ndjsonAdvice}`
}

/** The JSON token at index `at`: a string, number or literal, or else one character. */
function tokenAt(text: string, at: number): string {
  if (text[at] === '"') return text.slice(at, stringEnd(text, at) + 1)
  SCALAR.lastIndex = at
  return SCALAR.exec(text)?.[0] ?? text[at]!
}

function isString(token: string): boolean {
  try {
    return typeof JSON.parse(token) === 'string'
  } catch {
    return false
  }
}

/** The pushdown automaton of JSON's tokens. */
class Grammar {
  expected: Expected = 'a value'
  /** Closing brackets of the open arrays and objects, innermost last. */
  readonly #closers: string[] = []
  #mayClose = false

  /** Consumes the next JSON token. Returns false, and changes nothing, if the grammar does not allow it here. */
  accept(token: string): boolean {
    const next = this.#after(token)
    if (next === undefined) return false
    this.expected = next
    this.#mayClose = token === '[' || token === '{' || next === 'a comma or a closing bracket'
    return true
  }

  #after(token: string): Expected | undefined {
    if (this.#mayClose && token === this.#closers.at(-1)) {
      this.#closers.pop()
      return this.#afterValue()
    }
    switch (this.expected) {
      case 'a value':
        return this.#beginValue(token)
      case 'a name in double quotes':
        return token.startsWith('"') ? 'a colon' : undefined
      case 'a colon':
        return token === ':' ? 'a value' : undefined
      case 'a comma or a closing bracket':
        return token === ',' ? this.#nextItem() : undefined
      case 'the end':
        return undefined
    }
  }

  #beginValue(token: string): Expected | undefined {
    if (token !== '[' && token !== '{') return token.length > 1 || /["\d]/.test(token) ? this.#afterValue() : undefined
    this.#closers.push(token === '[' ? ']' : '}')
    return this.#nextItem()
  }

  #nextItem(): Expected {
    return this.#closers.at(-1) === '}' ? 'a name in double quotes' : 'a value'
  }

  #afterValue(): Expected {
    return this.#closers.length === 0 ? 'the end' : 'a comma or a closing bracket'
  }
}
