/** What a check has found, and whether an event excuses it. Checks are strict; only the table allows anything. No I/O. */
import type { ErrorCode } from '@millrace/client'

/** By `Date.now()`, which the nodes use for their records too. */
export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

/**
 * - `lost`: an acknowledged write is gone.
 * - `missing`: what follows from a write has not happened, such as its delivery. The checks wait for that.
 * - `repeated`, `reordered`: something has happened twice, or in the wrong order.
 */
const ANOMALIES = ['lost', 'missing', 'repeated', 'reordered'] as const

/** An anomaly, or the code of an error that a program got. */
export type Allowance = (typeof ANOMALIES)[number] | ErrorCode

export interface Finding {
  /** Nothing excuses `wrong`. */
  readonly kind: Allowance | 'wrong'
  readonly text: string
  /** The time of the call that it is about. */
  readonly span: Span
}

/** What one event may have done to one program. */
export interface Excuse {
  readonly allows: readonly Allowance[]
  /** Errors are excused from the start of the event until the programs have recovered. */
  readonly duration: Span
  /** Anomalies are excused for calls of this time. For a restore it begins with the backup. */
  readonly reach: Span
}

export function finding(kind: Finding['kind'], text: string, span: Span = since(Date.now())): Finding {
  return { kind, text, span }
}

/** The findings of a check that no event excuses. */
export function violated(violations: readonly string[]): Finding[] {
  return violations.map(text => finding('wrong', text))
}

export function since(fromMs: number): Span {
  return { fromMs, toMs: Date.now() }
}

export function isExcused({ kind, span }: Finding, excuses: readonly Excuse[]): boolean {
  const isAnomaly = ANOMALIES.some(anomaly => anomaly === kind)
  return excuses.some(({ allows, duration, reach }) => {
    const { fromMs, toMs } = isAnomaly ? reach : duration
    return allows.some(allowed => allowed === kind) && span.fromMs <= toMs && span.toMs >= fromMs
  })
}
