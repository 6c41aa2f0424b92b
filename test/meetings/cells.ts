/** The features, and what a cell of the table can say. */

import type { ClusterOptions, TestCluster } from '../end-to-end/testkit.ts'
import type { Allowance } from './base/findings.ts'
import type { ClusterEvent, Question } from './base/parts.ts'
import { appends } from './programs/appends.ts'
import { compaction } from './programs/compaction.ts'
import { erasing } from './programs/erasing.ts'
import { flows } from './programs/flows.ts'
import { groups } from './programs/groups.ts'
import { ids } from './programs/ids.ts'
import { kafka } from './programs/kafka.ts'
import { keys } from './programs/keys.ts'
import { results } from './programs/results.ts'
import { schedules } from './programs/schedules.ts'
import { streams } from './programs/streams.ts'
import { tokens } from './programs/tokens.ts'

export const FEATURES = {
  appends,
  ids,
  groups,
  kafka,
  schedules,
  results,
  flows,
  keys,
  streams,
  tokens,
  compaction,
  erasing,
}

export type FeatureName = keyof typeof FEATURES

export const FEATURE_NAMES = Object.keys(FEATURES) as FeatureName[]

/** In every cell the feature's program runs through the event, and is checked. */
export interface Cell {
  /** What the event may do to the program. Default: nothing. */
  readonly allows?: readonly Allowance[]
  readonly asks?: Question
  /** Why the event cannot happen to this feature. */
  readonly cannotOccur?: string
}

export interface Row {
  readonly event: ClusterEvent
  readonly cells: Readonly<Record<FeatureName, Cell>>
  /** Why `pnpm chaos:meetings` does not draw the event. */
  readonly notDrawn?: string
  /** For an event that needs other nodes than the testkit's. */
  readonly startCluster?: (options: ClusterOptions) => Promise<TestCluster>
  /** What the machine lacks to run the event. */
  readonly lacks?: string | undefined
}

export function runs(...allows: readonly Allowance[]): Cell {
  return { allows }
}

export function asks(question: Question, ...allows: readonly Allowance[]): Cell {
  return { allows, asks: question }
}

/** @param question shows that it is so */
export function cannotOccur(why: string, question?: Question): Cell {
  return { cannotOccur: why, ...(question !== undefined && { asks: question }) }
}
