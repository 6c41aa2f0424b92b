/** The errors for a last record whose id belongs to a flow that it can neither replace nor follow. Pure. */
import { type FlowRow, FlowState } from '@millrace/proto'
import { type FlowName, MillraceError } from '@millrace/record'
import { hasOtherKey } from '../../state/flow-table.ts'

/** @param flow the flow that has the id now */
export function keyConflict(
  { topic, id }: FlowName,
  flow: FlowRow | undefined,
  recordSet: Uint8Array,
): MillraceError | undefined {
  if (!hasOtherKey(flow, recordSet)) return undefined
  const message = `flow ${id} of ${topic} was scheduled with another key; a flow is named by its id alone, so give each flow its own`
  return new MillraceError('INVALID_ARGUMENT', message)
}

/** Like {@link keyConflict}, for a job's result. It may begin a new flow, unless the jobs of the old one were cancelled. */
export function resultConflict(
  name: FlowName,
  flow: FlowRow | undefined,
  recordSet: Uint8Array,
): MillraceError | undefined {
  if (flow?.state === FlowState.WAITING) return keyConflict(name, flow, recordSet)
  if (flow === undefined || flow.cancels.length === 0) return undefined
  const message = `flow ${name.id} of ${name.topic} was cancelled with its jobs in the last day; give the new flow another id`
  return new MillraceError('INVALID_ARGUMENT', message)
}
