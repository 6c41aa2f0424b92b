/** The features, and what a cell of the table can say. */

import type { ClusterOptions, TestCluster } from '../../end-to-end/base/testkit.ts'
import type { Allowance } from './base/findings.ts'
import type { ClusterEvent, Question } from './base/parts.ts'
import { flows } from './programs/flows.ts'
import { kafka } from './programs/kafka.ts'
import { results } from './programs/results.ts'
import { streams } from './programs/streams.ts'
import { tokens } from './programs/tokens.ts'
import { billing } from './workloads/billing/program.ts'
import { jobs } from './workloads/jobs/program.ts'
import { sessions } from './workloads/sessions/program.ts'

const FEATURES = { kafka, results, flows, streams, tokens }

export type FeatureName = keyof typeof FEATURES

export const FEATURE_NAMES = Object.keys(FEATURES) as FeatureName[]

/** Heavier programs with many concurrent callers. Their checks excuse nothing, so only rows that lose nothing name them. */
const WORKLOADS = { jobs, billing, sessions }

export type WorkloadName = keyof typeof WORKLOADS

export const WORKLOAD_NAMES = Object.keys(WORKLOADS) as WorkloadName[]

export const PROGRAMS = { ...FEATURES, ...WORKLOADS }

export type ProgramName = FeatureName | WorkloadName

/** In every cell the feature's program runs through the event, and is checked. */
export interface Cell {
  /** What the event may do to the program. Default: nothing. */
  readonly allows?: readonly Allowance[]
  /** Why the event cannot happen to this feature. */
  readonly cannotOccur?: string
}

export interface Row {
  readonly event: ClusterEvent
  /** Without cells, the programs of the features do not run. */
  readonly cells?: Readonly<Record<FeatureName, Cell>>
  /** The questions that are asked around the event, unless it is drawn. */
  readonly asks?: readonly Question[]
  readonly workloads?: readonly WorkloadName[]
  /** The features whose programs run, if the event is too costly for all. */
  readonly only?: readonly FeatureName[]
  /** Default: both, and on real processes only at night. */
  readonly runsIn?: 'simulation' | 'processes' | 'both, for each commit'
  /** Why the event is not drawn. */
  readonly notDrawn?: string
  /** For an event that needs other nodes than the testkit's. */
  readonly startCluster?: (options: ClusterOptions) => Promise<TestCluster>
  /** What the machine lacks to run the event. */
  readonly lacks?: string | undefined
}

export function cellOf({ cells }: Row, name: ProgramName): Cell {
  return (cells as Partial<Record<ProgramName, Cell>> | undefined)?.[name] ?? {}
}

/** The programs that can undergo a row's event. */
export function programsOf({ cells, only = FEATURE_NAMES, workloads = [] }: Row): ProgramName[] {
  return [...(cells === undefined ? [] : only), ...workloads]
}

export function runs(...allows: readonly Allowance[]): Cell {
  return { allows }
}

export function cannotOccur(why: string): Cell {
  return { cannotOccur: why }
}
