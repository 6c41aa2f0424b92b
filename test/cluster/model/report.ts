/** Tells the story of a failed run: its cluster, and its calls and faults in their order. */
import { FIRST_AUDIT_ID } from './base/calls.ts'
import type { Handling } from './base/history.ts'
import type { Plan } from './base/plan.ts'
import { answerText, faultText, requestText } from './base/texts.ts'
import type { Struck } from './cluster/fault-runner.ts'
import type { Recorder } from './cluster/recorder.ts'
import { GUARANTEES, type Violation } from './rules/guarantees.ts'
import { groupPartitions } from './rules/jobs.ts'
import { placeText, senderOf } from './rules/queries.ts'

const LINES_MAX = 60

export function violationText({ guarantee, text, calls }: Violation): string {
  const about = calls.length === 0 ? '' : ` (call ${[...new Set(calls)].join(', ')})`
  return `breaks "${GUARANTEES[guarantee]}": ${text}${about}`
}

/** @param about the calls that are shown in any case */
export function storyOf(plan: Plan, recorder: Recorder, struck: readonly Struck[], about: readonly number[]): string[] {
  const seconds = (ms: number): string => (Number.isFinite(ms) ? (ms / 1_000).toFixed(3) : '').padStart(7)
  const drawn = recorder.attempts.filter(({ id }) => id < FIRST_AUDIT_ID)
  const shown = recorder.attempts.filter(
    each => about.includes(each.id) || (drawn.includes(each) && drawn.length <= LINES_MAX),
  )
  const events = [
    ...shown.map(attempt => {
      const { id, caller, way, request, beganMs, endedMs } = attempt
      const answer = answerText(attempt, recorder.history)
      return { beganMs, text: `${seconds(endedMs)}  call ${id}, ${way} ${caller}: ${requestText(request)} → ${answer}` }
    }),
    ...handlingsAbout(recorder, about).map(({ worker, record, beganMs, endedMs, ending, confirmedMs, lostMs }) => {
      const settled = Number.isFinite(confirmedMs) ? `, confirmed at ${seconds(confirmedMs).trim()}` : ''
      const end = `${ending ?? 'no end'}${lostMs === undefined ? settled : ', refused as lost'}`
      return { beganMs, text: `${seconds(endedMs)}  worker ${worker} runs ${placeText(record)} → ${end}` }
    }),
    ...struck.map(({ fault, beganMs, host }) => ({
      beganMs,
      text: `${seconds(Number.NaN)}  fault ${fault.id}${host === undefined ? '' : ` at ${host}`}: ${faultText(fault)}`,
    })),
  ]
  const { hosts: _, ...cluster } = plan.cluster
  const { topics, groups, idWindowMs, idleMs, forced, programs, callers } = plan
  return [
    ...[cluster, { topics, groups, idWindowMs, idleMs, programs }, { callers }, { forced }].map(part =>
      JSON.stringify(part).replaceAll('"', ''),
    ),
    ...events.sort((a, b) => a.beganMs - b.beganMs).map(({ beganMs, text }) => `${seconds(beganMs)} ${text}`),
  ]
}

/** The handlers that ran the records which these calls have sent. */
function handlingsAbout({ histories }: Recorder, calls: readonly number[]): Handling[] {
  const handlings = histories.flatMap(groupPartitions).flatMap(({ certainJobs }) => certainJobs)
  return handlings.filter(({ stored }) => calls.includes(senderOf(stored)!)).slice(0, LINES_MAX / 2)
}
