/** Computes and formats a flow's progress. */
import { count } from '../base/quantities.ts'
import type { Answer } from '../base/wire.ts'

export type Flow = Answer<'FlowService', 'listFlows'>['flows'][number]
export type Progress = Flow['after'][number]
type Counts = Progress['counts']

/** Flow states, keyed by their name in the page's URL. */
export const STATES = {
  waiting: { wire: 'FLOW_STATE_WAITING', title: 'Waiting' },
  unscheduled: { wire: 'FLOW_STATE_UNSPECIFIED', title: 'Not scheduled' },
  finished: { wire: 'FLOW_STATE_FINISHED', title: 'Finished' },
  cancelled: { wire: 'FLOW_STATE_CANCELLED', title: 'Cancelled' },
} as const

export function stateText({ state }: Flow): string {
  return Object.values(STATES).find(({ wire }) => wire === state)?.title ?? state
}

export function isOver({ state }: Flow): boolean {
  return state === STATES.finished.wire || state === STATES.cancelled.wire
}

export interface Jobs {
  readonly appended: number
  /** Jobs that count towards the flow's condition, whatever their outcome. */
  readonly ended: number
  readonly parked: number
  /** Number of parked jobs if the flow's condition counts them as ended, otherwise 0. */
  readonly failed: number
  /** Jobs that were appended and have neither ended nor been parked. */
  readonly open: number
}

export function jobsOf({ condition, counts }: Pick<Progress, 'condition' | 'counts'>): Jobs {
  const number = (name: keyof NonNullable<Counts>): number => Number(counts?.[name] ?? 0)
  const settled = number('done') + number('dropped') + number('cancelled') + number('removed')
  const [appended, parked] = [number('appended'), number('parked')]
  const failed = condition?.countsParked ? parked : 0
  return { appended, ended: settled + failed, parked, failed, open: Math.max(0, appended - settled - parked) }
}

/** Returns the number of jobs that the flow waits for, or the appended jobs if it has no last record yet. */
export function goalOf({ condition, counts }: Progress): number {
  const [given, appended] = [Number(condition?.done ?? 0), Number(counts?.appended ?? 0)]
  return condition?.awaitsAll ? Math.max(given, appended + Number(counts?.missing ?? 0)) : given || appended
}

/** Formats a flow's progress: `31,204 of 50,000, 3 parked`. */
export function progressText(progress: Progress): string {
  const { ended, parked, failed } = jobsOf(progress)
  const word = failed > 0 ? 'failed' : 'parked'
  return `${count(ended)} of ${count(goalOf(progress))}${parked > 0 ? `, ${count(parked)} ${word}` : ''}`
}

/** Describes the jobs that ended without being done, such as `2 dropped, 1 cancelled`. Empty if there are none. */
export function undoneText(counts: Counts): string {
  return (['dropped', 'cancelled', 'removed'] as const)
    .flatMap(way => (Number(counts?.[way] ?? 0) > 0 ? `${count(counts![way])} ${way}` : []))
    .join(', ')
}

/** Describes a flow condition's extra rules. Empty for a plain count of ended jobs. */
export function rulesText({ condition }: Progress): string {
  const rules = [
    condition?.awaitsAll && 'Jobs that are added must end too.',
    condition?.countsParked && 'Parked jobs end as failed.',
  ]
  return rules.filter(Boolean).join(' ')
}

/** Formats a flow condition as `topic → group`. The topic is omitted if jobs of any topic count. */
export function groupText({ condition }: Progress): string {
  return [condition?.topic, condition?.group].filter(Boolean).join(' → ')
}
