/**
 * Which errors of handlers have the same reason. Most numbers in an error name a record (`no customer 17`), so a reason has
 * `#` in their place. Codes (`HTTP 404`, `exit code 3`, SMTP's `450 mailbox unavailable`) say what went wrong, and stay.
 */

/** A number that follows a word for a code. */
const NAMED_CODE = /(?<=(?:\bhttp(?:\/[\d#.]{1,3})?|smtp|status|code|\berr(?:or|no)|sqlstate)[\s:="'(]{1,4})\d+/
/** An error reply of SMTP, HTTP or FTP, which begins with its code. It may follow the words of a library, as in `failed: 450 …`. */
const REPLY_CODE = /(?<=^|: )[45]\d\d(?=[ -]\S)/
/** A code, or any other number, or the `#` that stands for one. */
const NUMBERS = new RegExp(`(${NAMED_CODE.source}|${REPLY_CODE.source})|\\d+|#`, 'gi')
const ANY_NUMBER = /\d+|#/g

/** The reason under which an error is listed. */
export function reasonOf(error: string): string {
  return error.replaceAll(NUMBERS, (_, code: string | undefined) => code ?? '#')
}

/**
 * @param reason an error, or a listed reason; `#` in it stands for any number. Empty: every error matches
 * @param counted which numbers of `reason` must be the same in the error: all of them where records are lost otherwise
 * @returns whether an error has this reason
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
