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
  /** Appended, and neither ended nor parked. */
  readonly open: number
}

export function jobsOf(counts: Counts): Jobs {
  const number = (name: keyof NonNullable<Counts>): number => Number(counts?.[name] ?? 0)
  const ended = number('done') + number('dropped') + number('cancelled') + number('removed')
  const [appended, parked] = [number('appended'), number('parked')]
  return { appended, ended, parked, open: Math.max(0, appended - ended - parked) }
}

/** The number that the last record waits for. Without one: the jobs that there are. */
export function goalOf({ condition, counts }: Progress): number {
  return Number(condition?.done ?? 0) || jobsOf(counts).appended
}

/** `31,204 of 50,000, 3 parked` */
export function progressText(progress: Progress): string {
  const { ended, parked } = jobsOf(progress.counts)
  return `${count(ended)} of ${count(goalOf(progress))}${parked > 0 ? `, ${count(parked)} parked` : ''}`
}

/** `2 dropped, 1 cancelled`: jobs that count although no handler has done them. Empty: there are none. */
export function undoneText(counts: Counts): string {
  return (['dropped', 'cancelled', 'removed'] as const)
    .flatMap(way => (Number(counts?.[way] ?? 0) > 0 ? `${count(counts![way])} ${way}` : []))
    .join(', ')
}

/** `rows → import`, or the group alone where jobs of any topic count. */
export function groupText({ condition }: Progress): string {
  return [condition?.topic, condition?.group].filter(Boolean).join(' → ')
}
