/** Parses an append's `expect` parameter, a condition on the key's newest record. */
import { MillraceError } from '@millrace/record'
import { NO_RECORD } from '../../../core/append/key-conditions.ts'
import type { Query } from '../query.ts'
import { SCHEDULE_PARAMETERS } from './scheduled-append.ts'

/**
 * Parses a conditional append's `expect` parameter: the offset after which the key must have no record. Undefined if
 * absent.
 *
 * @throws MillraceError INVALID_ARGUMENT
 */
export function expectedOffset(query: Query): number | undefined {
  const { expect, key } = query
  if (expect === undefined) return undefined
  if (key === undefined) throw invalid('needs a key; add key=')
  const later = SCHEDULE_PARAMETERS.find(name => query[name] !== undefined)
  if (later !== undefined) throw invalid(`scheduled records (${later}) cannot have a condition`)
  if (expect === 'none') return NO_RECORD
  if (/^\d{1,16}$/.test(expect) && Number.isSafeInteger(Number(expect))) return Number(expect)
  throw invalid(`${JSON.stringify(expect)} is neither an offset nor none`)
}

function invalid(problem: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', `parameter expect: ${problem}`)
}
