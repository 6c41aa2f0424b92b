import { expect, test } from 'vitest'
import type { GroupRow } from '../groups/group-state.ts'
import { judgeGroups } from './overview-groups.ts'

const row = (id: string, parked: number) =>
  ({ group: { id, settings: {} }, open: '0', handedOut: 0, waiting: 0, delayed: 0, parked }) as GroupRow

function problems(troubled: GroupRow[], total: number, busiest: GroupRow[]) {
  const judged = judgeGroups({ troubled: { groups: troubled, total }, busiest: { groups: busiest, total: 50 } }, 0)
  return [judged.troubled.groups.map(({ group }) => group!.id), judged.troubled.total]
}

test('a group that changes between the two answers is a problem exactly if it is painted as one', () => {
  const busiest = [row('healed', 0), row('failed', 1)]
  expect(problems([row('healed', 1), row('quiet', 1)], 2, busiest)).toEqual([['quiet', 'failed'], 2])
})

test('a busy group beyond the end of a cut list is not counted twice', () => {
  expect(problems([row('first', 9)], 20, [row('last', 1)])).toEqual([['first'], 20])
})
