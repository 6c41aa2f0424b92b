/**
 * Groups handler errors by reason. Most numbers in an error identify a record (`no customer 17`), so a reason replaces
 * them with `#`. Status codes (`HTTP 404`, `exit code 3`, SMTP's `450 mailbox unavailable`) describe the failure, and
 * are kept.
 */

/** Matches a number after a word such as "status", "code" or "errno". */
const NAMED_CODE = /(?<=(?:\bhttp(?:\/[\d#.]{1,3})?|smtp|status|code|\berr(?:or|no)|sqlstate)[\s:="'(]{1,4})\d+/
/**
 * Matches the leading code of an SMTP, HTTP or FTP error reply, possibly after a library's prefix, as in `failed: 450
 * …`.
 */
const REPLY_CODE = /(?<=^|: )[45]\d\d(?=[ -]\S)/
/**
 * Matches the numbers in an error message: a status code (captured), any other number, or the wildcard `#` that stands
 * for one.
 */
const NUMBERS = new RegExp(`(${NAMED_CODE.source}|${REPLY_CODE.source})|\\d+|#`, 'gi')
const ANY_NUMBER = /\d+|#/g

/** Normalizes an error message for grouping, by replacing all numbers except status codes with `#`. */
export function reasonOf(error: string): string {
  return error.replaceAll(NUMBERS, (_, code: string | undefined) => code ?? '#')
}

/**
 * @param reason an error message or listed reason, in which `#` matches any number. An empty one matches every error
 * @param counted which numbers must match exactly: only status codes, or all, for operations that discard records
 * @returns a predicate on error messages
 */
export function reasonMatcher(reason: string, counted: 'codes' | 'numbers'): (error: string) => boolean {
  if (reason === '') return () => true
  const words = reason.replaceAll(ANY_NUMBER, '#')
  const wanted = (counted === 'codes' ? reasonOf(reason) : reason).match(ANY_NUMBER) ?? []
  return error => {
    if (error.replaceAll(ANY_NUMBER, '#') !== words) return false
    const found = error.match(ANY_NUMBER) ?? []
    return wanted.every((number, at) => number === '#' || number === found[at])
  }
}
