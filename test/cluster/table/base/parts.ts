/** The contracts of events and questions. */
import type { Span } from './findings.ts'
import type { Stage } from './stage.ts'

/** The running programs, as an event sees them. */
export interface Programs {
  /** Topic and name of their consumer groups. */
  readonly groups: readonly (readonly [topic: string, group: string])[]
  /** Waits until the programs have begun and completed so many rounds. Default: 3 rounds of all. */
  progress(rounds?: number, isAwaited?: (program: string) => boolean): Promise<void>
  /** Ends their pauses, and resolves while a write is under way. A fault would otherwise mostly meet an idle cluster. */
  amidWrites(): Promise<void>
  /** Stops their workers as the manual shows, while a handler runs. New ones take their place. */
  stopWorkers(): Promise<void>
  /** Kills a worker's process of each workload. A new one takes its place. */
  killWorkers(): Promise<void>
  /** Runs the step `during` of the event's questions. */
  ask(): Promise<void>
}

/**
 * Does something to the cluster, and ends with three nodes that serve.
 *
 * @returns the time whose calls it may have undone or repeated. Default: its own duration
 */
export type ClusterEvent = (stage: Stage, programs: Programs) => Promise<Span | undefined>

/**
 * Asks what the programs cannot show, in topics of its own. It is called before the event, and returns its further steps.
 * A wrong answer is an `AssertionError`.
 */
export type Question = (stage: Stage) => Promise<{
  /** Runs while the event is held open. */
  during?(): Promise<void>
  /** Runs when the programs have recovered. */
  after?(): Promise<void>
}>
