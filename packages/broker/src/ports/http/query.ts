/** Decodes paths and queries. Invalid percent-encoding or UTF-8 is an error, not a replacement character. */
import { MillraceError } from '@millrace/record'
import { nearestName } from '../../base/config/nearest-name.ts'
import { parseBoolean } from '../../base/text/plain-value.ts'
import { readQuantity } from '../../base/text/quantity.ts'

/** Splits a URL into its path and query. */
export function splitUrl(url: string): { readonly path: string; readonly query: string } {
  const mark = url.indexOf('?')
  return mark < 0 ? { path: url, query: '' } : { path: url.slice(0, mark), query: url.slice(mark + 1) }
}

/** Decodes a name in a path. @throws MillraceError INVALID_NAME */
export function decodeSegment(segment: string, kind: 'topic' | 'stream' = 'topic'): string {
  try {
    return decodeURIComponent(segment)
  } catch (error) {
    throw new MillraceError('INVALID_NAME', `${kind} name ${segment}: is not percent-encoded UTF-8`, { cause: error })
  }
}

export type Query = Readonly<Record<string, string>>

/**
 * Parses the parameters of a query. A parameter without a value has the value `''`.
 *
 * @param known names of all parameters of the route
 * @throws MillraceError INVALID_ARGUMENT for an unknown, repeated or undecodable parameter
 */
export function parseQuery(text: string, known: readonly string[]): Query {
  const query: Record<string, string> = {}
  for (const part of text.split('&')) {
    if (part === '') continue
    const mark = part.indexOf('=')
    const name = decodeParameter(mark < 0 ? part : part.slice(0, mark))
    const value = mark < 0 ? '' : decodeParameter(part.slice(mark + 1))
    if (!known.includes(name)) throw unknownParameter(name, known)
    if (Object.hasOwn(query, name)) throw new MillraceError('INVALID_ARGUMENT', `parameter ${name}: is given twice`)
    query[name] = value
  }
  return query
}

function decodeParameter(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll('+', '%20'))
  } catch (error) {
    throw new MillraceError('INVALID_ARGUMENT', `query ${text}: is not percent-encoded UTF-8`, { cause: error })
  }
}

function unknownParameter(name: string, known: readonly string[]): MillraceError {
  const nearest = nearestName(name, known)
  const hint = nearest === undefined ? `known are ${known.join(', ') || 'none'}` : `did you mean ${nearest}?`
  return new MillraceError('INVALID_ARGUMENT', `unknown parameter ${JSON.stringify(name)}: ${hint}`)
}

/**
 * Parses an integer parameter, or a duration such as `20s` if its name ends with `Ms`. Undefined if absent.
 * @throws INVALID_ARGUMENT
 */
export function numberParameter(
  query: Query,
  name: string,
  kind: 'duration' | 'number' = name.endsWith('Ms') ? 'duration' : 'number',
): number | undefined {
  const text = query[name]
  if (text === undefined) return undefined
  const value = readQuantity(text, { kind })
  if (typeof value === 'number') return value
  throw new MillraceError('INVALID_ARGUMENT', `parameter ${name}: ${JSON.stringify(text)} is not ${value}`)
}

/**
 * Parses a boolean query parameter; one without a value is true.
 * @throws INVALID_ARGUMENT
 */
export function booleanParameter(query: Query, name: string): boolean {
  const text = query[name]
  if (text === undefined) return false
  const value = text === '' ? true : parseBoolean(text)
  if (value !== undefined) return value
  throw new MillraceError('INVALID_ARGUMENT', `parameter ${name}: ${JSON.stringify(text)} is neither true nor false`)
}

/** Whether `streams=all` asks for the control records of streams, too. @throws INVALID_ARGUMENT */
export function wantsControl({ streams = 'data' }: Query): boolean {
  if (streams === 'data' || streams === 'all') return streams === 'all'
  throw new MillraceError('INVALID_ARGUMENT', `parameter streams: ${JSON.stringify(streams)} is neither data nor all`)
}

/** Restores the `+` of a time zone, which query decoding turns into a space: `…T12:00:00 02:00`. */
export function withPlus(text: string): string {
  return text.replace(/(:\d\d(?:[.,]\d+)?) (\d\d(?::?\d\d)?)$/, '$1+$2')
}

/** @throws MillraceError INVALID_ARGUMENT if the `key` parameter is missing */
export function keyParameter({ key }: Query): string {
  if (key === undefined) throw new MillraceError('INVALID_ARGUMENT', 'parameter key: is missing; add ?key=KEY')
  return key
}
