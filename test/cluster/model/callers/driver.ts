/** The contract between a caller and the driver of its way. */
import type { TestCluster } from '../../../end-to-end/base/testkit.ts'
import type { Op, Request } from '../base/calls.ts'
import type { Answer } from '../base/history.ts'
import type { CallerPlan, Plan } from '../base/plan.ts'
import type { Branches } from '../cluster/branches.ts'
import type { Recorder } from '../cluster/recorder.ts'

/** The parts of a run that all callers share. */
export interface Scene {
  readonly plan: Plan
  readonly cluster: TestCluster
  readonly recorder: Recorder
  readonly branches: Pick<Branches, 'noteWait'>
  /** Each function aborts a running call. */
  readonly openCalls: Set<() => void>
  /** Fires when the workers that run have to be killed. A restore replaces it. */
  workersKilled: AbortController
}

export interface RunningCall {
  readonly id: number
  readonly node: number
  /** Fires when the caller aborts the call, or its time is up. */
  readonly signal: AbortSignal
  /** The driver fills it in. */
  readonly answer: Answer
}

/** An operation resolves if it has succeeded. It rejects with a `MillraceError` or a {@link NoAnswer}; anything else fails the run. */
export type Driver = { readonly [O in Op]?: (request: Request<O>, call: RunningCall) => Promise<unknown> }

export type NewDriver = (scene: Scene, caller: CallerPlan) => Driver

/** A failure that does not say whether the call has taken effect. */
export class NoAnswer extends Error {
  readonly code: string

  constructor(code: string, message: string) {
    super(message)
    this.code = code
  }
}

/** The URLs of all nodes, beginning with this one. */
export function urlsFrom({ urls }: TestCluster, node: number): string[] {
  return [...urls.slice(node - 1), ...urls.slice(0, node - 1)]
}
