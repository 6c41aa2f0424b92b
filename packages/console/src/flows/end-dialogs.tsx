/** Ends a flow without waiting for its jobs. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { oneLine } from '../base/bytes.ts'
import { CallError, call } from '../base/call.ts'
import type { Request } from '../base/wire.ts'
import { FormDialog } from '../parts/dialog.tsx'
import { STATES, stateText } from './flow-progress.ts'

interface EndProps {
  readonly topic: string
  readonly id: string
  readonly onClose: () => void
}

export function FinishDialog({ topic, id, onClose }: EndProps): VNode {
  return (
    <FormDialog
      title={`Finish ${oneLine(id)}`}
      action="Append it now"
      isDangerous
      command={['flows', 'finish', topic, id]}
      onSubmit={() => end({ topic, id, finish: true })}
      onClose={onClose}
    >
      <p>The last record is appended to {topic} now, although jobs are missing. Those jobs are still handled.</p>
    </FormDialog>
  )
}

export function CancelDialog({ topic, id, onClose }: EndProps): VNode {
  const [cancelJobs, setCancelJobs] = useState(false)
  return (
    <FormDialog
      title={`Cancel ${oneLine(id)}`}
      action="Cancel the flow"
      isDangerous
      command={['flows', 'cancel', topic, id, ...(cancelJobs ? ['--jobs'] : [])]}
      onSubmit={() => end({ topic, id, cancelJobs })}
      onClose={onClose}
    >
      <p>The last record is never appended.</p>
      <label class="check">
        <input type="checkbox" checked={cancelJobs} onChange={event => setCancelJobs(event.currentTarget.checked)} />
        Also cancel the jobs that have not ended
      </label>
    </FormDialog>
  )
}

/** Cancels the jobs that a flow has left when it ended. */
export function CancelJobsDialog({ topic, id, onClose }: EndProps): VNode {
  return (
    <FormDialog
      title={`Cancel the jobs of ${oneLine(id)}`}
      action="Cancel the jobs"
      isDangerous
      command={['flows', 'cancel', topic, id, '--jobs']}
      onSubmit={() => cancelJobsOf(topic, id)}
      onClose={onClose}
    >
      <p>The jobs that have not ended are cancelled, and so are the flow's inner flows.</p>
    </FormDialog>
  )
}

/** @throws CallError if the flow was forgotten while the dialog was open */
async function cancelJobsOf(topic: string, id: string): Promise<void> {
  const { flow } = await call('FlowService', 'endFlow', { topic, id, cancelJobs: true })
  if (flow === undefined) throw new CallError('', 'Nothing was changed: there is no such flow.')
}

/**
 * @throws CallError if the flow is not in the requested state afterwards, as when it ended while the dialog was open
 */
async function end(request: Request<'FlowService', 'endFlow'>): Promise<void> {
  const { flow } = await call('FlowService', 'endFlow', request)
  if (flow?.state === STATES[request.finish ? 'finished' : 'cancelled'].wire) return
  const why = flow === undefined ? 'there is no such flow' : `the flow is ${stateText(flow).toLowerCase()}`
  throw new CallError('', `Nothing was changed: ${why}.`)
}
