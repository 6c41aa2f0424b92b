/**
 * Combines the overview's two lists of consumer groups. Nodes answer them at different moments, so each group is taken
 * from one answer and judged once. Pure.
 */
import { type GroupRow, type GroupState, numbersOfRow, stateOf } from '../groups/group-state.ts'

export type JudgedGroup = GroupRow & { readonly state: GroupState }

interface GroupList<Row> {
  readonly groups: readonly Row[]
  /** The length of the whole list, of which `groups` is the beginning. */
  readonly total: number
}

export interface OverviewGroups<Row = JudgedGroup> {
  readonly troubled: GroupList<Row>
  readonly busiest: GroupList<Row>
}

export function judgeGroups({ troubled, busiest }: OverviewGroups<GroupRow>, nowMs: number): OverviewGroups {
  const judge = (row: GroupRow): JudgedGroup => ({ ...row, state: stateOf(numbersOfRow(row), {}, nowMs) })
  const busy = busiest.groups.map(judge)
  const byId = new Map(troubled.groups.map(row => [row.group!.id, judge(row)]))
  const unlisted = troubled.total - byId.size
  // If the list is cut, its total already counts the troubled groups that it omits.
  for (const row of busy) if (unlisted === 0 || byId.has(row.group!.id)) byId.set(row.group!.id, row)
  const groups = [...byId.values()].filter(({ state }) => state.tone !== 'ok')
  return { troubled: { groups, total: groups.length + unlisted }, busiest: { groups: busy, total: busiest.total } }
}
