/** Shows one flow's progress and open jobs, with buttons to finish or cancel it. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { oneLine } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import { count, counted } from '../base/quantities.ts'
import { clock } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { Button } from '../parts/button.tsx'
import { Heads } from '../parts/heads.tsx'
import type { Missing } from '../parts/session.tsx'
import { Freshness } from '../parts/sheet.tsx'
import { CancelDialog, CancelJobsDialog, FinishDialog } from './end-dialogs.tsx'
import {
  type Flow,
  goalOf,
  groupText,
  isOver,
  jobsOf,
  type Progress,
  progressText,
  rulesText,
  STATES,
  undoneText,
} from './flow-progress.ts'

const COLUMNS = [
  { title: 'Jobs that have not ended' },
  { title: 'To do', isNumber: true },
  { title: 'Parked', isNumber: true },
  { title: 'Ended', isNumber: true, isMinor: true },
]

interface FlowViewProps {
  readonly topic: string
  readonly id: string
  readonly missing: Missing
}

export function FlowView({ topic, id, missing }: FlowViewProps): VNode {
  const polled = usePoll(signal => call('FlowService', 'describeFlow', { topic, id }, signal), `${topic}/${id}`)
  const [dialog, setDialog] = useState<'cancel' | 'cancelJobs' | 'finish'>()
  const flow = polled.data?.flow
  const close = (): void => {
    setDialog(undefined)
    polled.reload()
  }
  const openJobs = Number(flow?.openJobs ?? 0)
  const needsRecord = flow?.state === STATES.unscheduled.wire ? 'its last record is not scheduled' : undefined
  return (
    <section class="sheet flow" aria-label="Flow">
      <div class="head">
        <h2 class="code">{oneLine(id)}</h2>
        <a href={link(['topics', topic, 'flows'])}>All flows</a>
        {flow !== undefined && !isOver(flow) && (
          <div class="end">
            <Button missing={missing('append') ?? needsRecord} onClick={() => setDialog('finish')}>
              Finish now…
            </Button>
            <Button kind="danger" missing={missing('append')} onClick={() => setDialog('cancel')}>
              Cancel…
            </Button>
          </div>
        )}
        {openJobs > 0 && (
          <div class="end">
            <span class="warn">Still open: {counted(openJobs, 'job')}</span>
            <Button kind="danger" missing={missing('append')} onClick={() => setDialog('cancelJobs')}>
              Cancel the jobs…
            </Button>
          </div>
        )}
      </div>
      <Freshness {...polled} />
      {polled.data !== undefined && (
        <p class="empty" role="status">
          {flow === undefined ? 'There is no such flow. One that is over is remembered for a day.' : stateLine(flow)}
        </p>
      )}
      {flow?.after.map(progress => (
        <Condition key={groupText(progress)} progress={progress} isOver={isOver(flow)} />
      ))}
      {dialog === 'finish' && <FinishDialog topic={topic} id={id} onClose={close} />}
      {dialog === 'cancel' && <CancelDialog topic={topic} id={id} onClose={close} />}
      {dialog === 'cancelJobs' && <CancelJobsDialog topic={topic} id={id} onClose={close} />}
    </section>
  )
}

function stateLine({ state, topic, startTime, endTime }: Flow): string {
  switch (state) {
    case STATES.waiting.wire:
      return `Its last record has waited since ${clock(startTime)}.`
    case STATES.finished.wire:
      return `Finished at ${clock(endTime)}: its last record was released to ${topic}.`
    case STATES.cancelled.wire:
      return `Cancelled at ${clock(endTime)}: its last record never comes.`
    default:
      return 'Jobs name this flow, and its last record is not scheduled yet.'
  }
}

function Condition({ progress, isOver }: { readonly progress: Progress; readonly isOver: boolean }): VNode {
  const { topic = '', group = '' } = progress.condition ?? {}
  const { appended, ended } = jobsOf(progress)
  const goal = goalOf(progress)
  const undone = undoneText(progress.counts)
  const rules = rulesText(progress)
  const name = groupText(progress)
  const fromCaller = Number(progress.missingFromCaller ?? 0)
  return (
    <div class="condition">
      <div class="head">
        <strong>{progressText(progress)}</strong>
        {topic === '' ? <span>{name}</span> : <a href={link(['groups', topic, group])}>{name}</a>}
        {rules !== '' && <span class="soft">{rules}</span>}
        {undone !== '' && <span class="warn">Counted without being done: {undone}</span>}
        <progress max={goal} value={ended} aria-label={`Progress of ${name}`} />
        {!isOver && appended < goal && (
          <span class="warn">Not appended yet: {counted(goal - appended, 'job')} that the flow waits for.</span>
        )}
        {fromCaller > 0 && (
          <span class="soft">
            The flow waits for its caller to add {counted(fromCaller, 'job')}. Jobs that its own jobs or its inner flows
            add through ack do not count for that. If none will follow, use “Finish now”.
          </span>
        )}
      </div>
      {progress.open.length > 0 && (
        <div class="scroll">
          <table>
            <Heads columns={COLUMNS} />
            <tbody>
              {progress.open.map(jobs => (
                <OpenRow key={`${jobs.topic}/${jobs.partition}`} jobs={jobs} progress={progress} />
              ))}
            </tbody>
          </table>
        </div>
      )}
    </div>
  )
}

function OpenRow({ jobs, progress }: { readonly jobs: Progress['open'][number]; readonly progress: Progress }): VNode {
  const { open, parked, ended } = jobsOf({ ...progress, ...jobs })
  const href = link(['groups', jobs.topic, progress.condition?.group ?? ''])
  return (
    <tr>
      <td>
        <a href={href}>
          {jobs.topic}, partition {jobs.partition}
        </a>
      </td>
      <td class="n">{count(open)}</td>
      <td class="n">
        {parked === 0 ? (
          0
        ) : (
          <a class="bad" href={href}>
            {count(parked)} parked
          </a>
        )}
      </td>
      <td class="n minor">{count(ended)}</td>
    </tr>
  )
}
