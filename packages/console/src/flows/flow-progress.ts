/** How far a flow is, in numbers and words. Pure. */
import { count } from '../base/quantities.ts'
import type { Answer } from '../base/wire.ts'

export type Flow = Answer<'FlowService', 'listFlows'>['flows'][number]
export type Progress = Flow['after'][number]
type Counts = Progress['counts']

/** By the word in the address of the page. */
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
  /** In any way: they count for the condition. */
  readonly ended: number
  readonly parked: number
  /** The parked jobs, if the condition counts them as ended. */
  readonly failed: number
  /** Appended, and neither ended nor parked. */
  readonly open: number
}

export function jobsOf({ condition, counts }: Pick<Progress, 'condition' | 'counts'>): Jobs {
  const number = (name: keyof NonNullable<Counts>): number => Number(counts?.[name] ?? 0)
  const settled = number('done') + number('dropped') + number('cancelled') + number('removed')
  const [appended, parked] = [number('appended'), number('parked')]
  const failed = condition?.countsParked ? parked : 0
  return { appended, ended: settled + failed, parked, failed, open: Math.max(0, appended - settled - parked) }
}

/** The number that the last record waits for. Without one: the jobs that there are. */
export function goalOf({ condition, counts }: Progress): number {
  const [given, appended] = [Number(condition?.done ?? 0), Number(counts?.appended ?? 0)]
  return condition?.awaitsAll ? Math.max(given, appended + Number(counts?.missing ?? 0)) : given || appended
}

/** `31,204 of 50,000, 3 parked` */
export function progressText(progress: Progress): string {
  const { ended, parked, failed } = jobsOf(progress)
  const word = failed > 0 ? 'failed' : 'parked'
  return `${count(ended)} of ${count(goalOf(progress))}${parked > 0 ? `, ${count(parked)} ${word}` : ''}`
}

/** `2 dropped, 1 cancelled`: jobs that count although no handler has done them. Empty: there are none. */
export function undoneText(counts: Counts): string {
  return (['dropped', 'cancelled', 'removed'] as const)
    .flatMap(way => (Number(counts?.[way] ?? 0) > 0 ? `${count(counts![way])} ${way}` : []))
    .join(', ')
}

/** How the condition differs from a plain count of ended jobs. Empty: it does not. */
export function rulesText({ condition }: Progress): string {
  const rules = [
    condition?.awaitsAll && 'Jobs that are added must end too.',
    condition?.countsParked && 'Parked jobs end as failed.',
  ]
  return rules.filter(Boolean).join(' ')
}

/** `rows → import`, or the group alone where jobs of any topic count. */
export function groupText({ condition }: Progress): string {
  return [condition?.topic, condition?.group].filter(Boolean).join(' → ')
}
