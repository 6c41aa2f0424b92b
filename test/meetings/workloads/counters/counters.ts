/** What the writers of counters and their checker agree on. */
import type { ErrorCode } from '@millrace/record'

/** The value of a record of a counter. */
export interface Counter {
  readonly count: number
  /** Names the attempt that wrote it. No two attempts have the same name. */
  readonly attempt: string
}

interface CallBase {
  readonly key: string
  readonly writer: string
  /** Both by `machineMs`, the clock that all processes share. */
  readonly calledAt: number
  readonly returnedAt: number
}

/** A call of `latest` that was answered. */
export interface Read extends CallBase {
  readonly type: 'read'
  /** Null: the counter has no record. */
  readonly found: Counter | null
}

export type RaiseResult =
  | { readonly outcome: 'stored'; readonly partition: number; readonly offset: number }
  | { readonly outcome: 'not_stored' | 'unknown'; readonly code: ErrorCode; readonly message: string }

/** An append under the condition that `expected` is still the newest record. */
export interface Raise extends CallBase {
  readonly type: 'raise'
  readonly expected: Counter | null
  readonly value: Counter
  readonly result: RaiseResult
}

export type Call = Read | Raise

/** A record of a counter, as the log has it. */
export interface StoredCounter extends Counter {
  readonly key: string
  readonly partition: number
  readonly offset: number
}
