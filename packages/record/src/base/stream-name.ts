/** The rule for names of streams. A name is a path, so it must mean the same after a URL was normalized. */
import { MillraceError } from './errors.ts'
import { LIMITS } from './limits.ts'

const utf8 = new TextEncoder()

export function validateStreamName(name: string): void {
  const problem = problemOf(name)
  if (problem === undefined) return
  throw new MillraceError('INVALID_NAME', `stream name ${JSON.stringify(String(name).slice(0, 80))}: ${problem}`)
}

function problemOf(name: string): string | undefined {
  if (typeof name !== 'string' || name === '') return 'must be a text that is not empty, such as chat/42'
  const max = LIMITS.streamNameBytesMax
  if (name.length * 3 > max && utf8.encode(name).length > max) return `is above ${max} bytes (streamNameBytesMax)`
  if (/[\p{Cc}\p{Cs}]/u.test(name)) return 'must not contain control characters or halves of surrogate pairs'
  return /(^|\/)\.{0,2}(\/|$)/.test(name) ? 'no part between slashes may be empty, "." or ".."' : undefined
}
