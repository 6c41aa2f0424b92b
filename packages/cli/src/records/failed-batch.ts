/** Derives record outcomes from the error of a failed append. */
import { MillraceError, type Outcome } from '@millrace/record'

/** Record counts of a failed batch, by outcome. */
export interface FailedBatch extends Readonly<Record<Outcome, number>> {
  readonly stored: number
}

/** Reads the outcome counts from the error's details, since a batch may fail in part. */
export function failedBatch(error: unknown, count: number): FailedBatch {
  const none = { stored: 0, not_stored: 0, unknown: 0 }
  if (!(error instanceof MillraceError)) return { ...none, unknown: count }
  const { stored, notStored, unknown } = error.details
  if (typeof stored === 'number' && typeof notStored === 'number' && typeof unknown === 'number')
    return { stored, not_stored: notStored, unknown }
  return { ...none, [error.outcome]: count }
}
