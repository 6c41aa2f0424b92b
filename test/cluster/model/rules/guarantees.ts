/** The guarantees that the model checks, each by a phrase of its sentence in docs/concepts/guarantees.md. */
import type { History } from '../base/history.ts'

export const GUARANTEES = {
  durable: 'An acknowledged record is synced on a majority of its replicas, and keeps its offset',
  once: 'The SDK stores a record once and in order',
  outcome: 'A failed append says whether it is',
  ids: 'An id is stored once within its window',
  reads: 'A read sees every record that was acknowledged before it began',
  gaps: 'The remaining records keep their offsets and fields',
  unlimited: 'A topic loses nothing unless somebody chooses a limit',
  retention: 'removes no record early',
  backup: 'shows one moment',
  available: 'Calls succeed while a majority is connected',
  groups: 'handles each record at least once, and each key in order',
  acknowledged: 'A job does not run again once its `ack` has resolved',
  paused: 'A paused key gets no hand-out until it is resumed or erased',
  letters: 'Each parking that lasts gets exactly one dead letter',
  wait: '`wait` resolves only for a job that is done',
  commits: 'A Kafka group resumes at its last confirmed commit',
  schedules: 'is released once, and not early',
  atomic: 'stores all records or none',
  keys: 'are linearizable',
  erasure: "An erased key's bytes leave all running nodes",
  erasedKey: 'Its records and jobs are gone from look-ups and groups',
} as const

export type Guarantee = keyof typeof GUARANTEES

export interface Violation {
  readonly guarantee: Guarantee
  readonly text: string
  /** The ids of the calls that the violation is about. */
  readonly calls: readonly number[]
}

/** A pure function that yields each violation of one rule. */
export type Rule = (history: History) => Iterable<Violation>

export function violation(guarantee: Guarantee, text: string, ...calls: readonly (number | undefined)[]): Violation {
  return { guarantee, text, calls: calls.filter(id => id !== undefined) }
}
