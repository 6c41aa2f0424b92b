/** Parses the flow parameters of an append's query. */
import { type FlowName, MillraceError } from '@millrace/record'
import {
  type AfterCondition,
  CONDITIONS_FORM,
  FLOW_NAME_FORM,
  parseConditions,
  parseFlowName,
} from '../../../base/text/flow-text.ts'
import type { Query } from '../query.ts'
import { SCHEDULE_PARAMETERS } from './scheduled-append.ts'

export const FLOW_PARAMETERS = ['partOf', 'after', 'onParked'] as const

/** A flow's last record, which is appended once the conditions on its jobs hold. */
export interface LastRecord {
  readonly id: string
  readonly after: readonly AfterCondition[]
  /** Whether parked jobs count as finished, in all of the flow's conditions. */
  readonly countsParked: boolean
}

/**
 * The flow that the appended jobs belong to; undefined without `partOf`.
 * @throws MillraceError INVALID_ARGUMENT
 */
export function flowOfJobs(query: Query): FlowName | undefined {
  const { partOf } = query
  if (partOf === undefined) return undefined
  const later = SCHEDULE_PARAMETERS.find(name => query[name] !== undefined)
  if (later !== undefined) throw invalid('partOf', `scheduled records (${later}) cannot be jobs of a flow`)
  const flow = parseFlowName(partOf)
  if (flow === undefined) throw invalid('partOf', `${JSON.stringify(partOf)} is not ${FLOW_NAME_FORM}`)
  return flow
}

/**
 * Parses the parameters of a flow's last record; undefined without `after`.
 * @throws MillraceError INVALID_ARGUMENT
 */
export function lastRecordOf(query: Query): LastRecord | undefined {
  const { id, onParked = 'wait' } = query
  if (query.after === undefined) {
    if (query.onParked !== undefined) throw invalid('onParked', 'applies to the last record of a flow; add after=')
    return undefined
  }
  if (onParked !== 'wait' && onParked !== 'count')
    throw invalid('onParked', `${JSON.stringify(onParked)} is none of wait, count`)
  const after = parseConditions(query.after)
  if (after === undefined) throw invalid('after', `${JSON.stringify(query.after)} is not ${CONDITIONS_FORM}`)
  if (id === undefined) throw invalid('after', 'jobs name their flow by the id of its last record; add id=')
  const other = ['partition', 'expect', 'idWindowMs', ...SCHEDULE_PARAMETERS].find(name => query[name] !== undefined)
  if (other !== undefined) throw invalid('after', `the last record of a flow cannot have ${other}`)
  return { id, after, countsParked: onParked === 'count' }
}

function invalid(name: (typeof FLOW_PARAMETERS)[number], problem: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', `parameter ${name}: ${problem}`)
}
