/** Parses flow names and flow conditions from HTTP queries and CLI options. */
import type { FlowName } from '@millrace/record'

/** A flow condition in the form that the SDK accepts. */
export type AfterCondition = {
  /** Topic of the jobs to count. Default: any topic. */
  readonly topic?: string
  readonly group: string
} & ({ readonly jobs: number } | { readonly done: number })

/** Describes the syntax of a flow name, for error messages of the form "X is not …". */
export const FLOW_NAME_FORM = 'TOPIC/ID of the last record of a flow, such as reports/import-7'

/** Describes the syntax of flow conditions, for error messages of the form "X is not …". */
export const CONDITIONS_FORM =
  'GROUP:JOBS or TOPIC/GROUP:JOBS, where JOBS is jobs=N, done=N or N, such as rows/import:jobs=50000; commas separate several'

/** Parses `TOPIC/ID`, splitting at the first slash because topic names contain none. Returns undefined if malformed. */
export function parseFlowName(text: string): FlowName | undefined {
  const [, topic, id] = /^([^/]+)\/(.+)$/s.exec(text) ?? []
  return topic === undefined || id === undefined ? undefined : { topic, id }
}

/**
 * Parses comma-separated flow conditions; a bare number means `done=N`. Returns undefined if malformed. Names are not
 * validated.
 */
export function parseConditions(text: string): readonly AfterCondition[] | undefined {
  const conditions: AfterCondition[] = []
  for (const part of text.split(',')) {
    const [, topic, group, kind, digits] = /^(?:([^/]+)\/)?(.+):(?:(jobs|done)=)?(\d{1,15})$/.exec(part.trim()) ?? []
    if (group === undefined) return undefined
    const goal = kind === 'jobs' ? { jobs: Number(digits) } : { done: Number(digits) }
    conditions.push({ ...(topic !== undefined && { topic }), group, ...goal })
  }
  return conditions
}
