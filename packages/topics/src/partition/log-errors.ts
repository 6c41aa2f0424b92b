/** Converts errors of the log to errors for clients. */
import { LogDamaged, LogError } from '@millrace/log-store'
import { MillraceError } from '@millrace/record'

/**
 * @param outOfRange creates the error for an offset that the log no longer has
 * @returns the error to answer with; errors that do not come from the log are returned unchanged
 */
export function readError(
  error: unknown,
  { topic, partition }: { readonly topic: string; readonly partition: number },
  outOfRange: () => MillraceError,
): unknown {
  if (!(error instanceof LogError)) return error
  if (error instanceof LogDamaged) {
    const { before, last } = error.hole
    const [firstOffset, nextOffset] = [before.nextOffset, last.nextOffset]
    const records = `the records from offset ${firstOffset} to before ${nextOffset}, where reading can continue`
    const what = error.isAbandoned
      ? 'an operator has abandoned'
      : `${error.message}, which are asked for them; they hold`
    const message = `${topic}/${partition}: ${what} ${records}`
    return new MillraceError('RANGE_DAMAGED', message, {
      cause: error,
      details: { topic, partition, firstOffset, nextOffset },
    })
  }
  switch (error.code) {
    case 'COMPACTED':
    case 'OUT_OF_RANGE':
      return outOfRange()
    case 'CLOSED':
      return new MillraceError('SHUTTING_DOWN', 'the log is being closed', { cause: error })
    default:
      return new MillraceError('PARTITION_HALTED', `the log cannot be read: ${error.message}`, { cause: error })
  }
}

/**
 * The error for damage that blocks a feature until it is repaired or abandoned.
 * @param name the partition, as `topic/partition`
 */
export function blockingDamage(name: string, what: string, cause: LogDamaged): MillraceError {
  const { before, last } = cause.hole
  const message = `${what}. If no other replica has them, see millrace cluster lost-range ${name.replace('/', ' ')}`
  const details = { firstOffset: before.nextOffset, nextOffset: last.nextOffset }
  return new MillraceError('RANGE_DAMAGED', message, { cause, details })
}
