/** Names and conditions of flows, as queries and options of the command write them. */
import type { FlowName } from '@millrace/record'

/** A condition of a flow, as the SDK takes it. */
export type AfterCondition = {
  /** Of the jobs. Default: any. */
  readonly topic?: string
  readonly group: string
} & ({ readonly jobs: number } | { readonly done: number })

/** What {@link parseFlowName} takes, to follow "is not". */
export const FLOW_NAME_FORM = 'TOPIC/ID of the last record of a flow, such as reports/import-7'

/** What {@link parseConditions} takes, to follow "is not". */
export const CONDITIONS_FORM =
  'GROUP:JOBS or TOPIC/GROUP:JOBS, where JOBS is jobs=N, done=N or N, such as rows/import:jobs=50000; commas separate several'

/** Names of topics have no slash, so all later ones belong to the id. Undefined: the text has another form. */
export function parseFlowName(text: string): FlowName | undefined {
  const [, topic, id] = /^([^/]+)\/(.+)$/s.exec(text) ?? []
  return topic === undefined || id === undefined ? undefined : { topic, id }
}

/** A bare number means `done`. Undefined: the text has another form. The names are not checked. */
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
