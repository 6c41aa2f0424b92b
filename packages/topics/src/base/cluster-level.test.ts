import { AboveLevelError, ConsumerGroupChangeSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { ClusterLevel } from './cluster-level.ts'

test.each([
  [6, false, 'UNSUPPORTED', 'upgrade node 2, node 3'],
  [7, true, 'UNSUPPORTED', 'run millrace cluster upgrade'],
  [7, false, 'CHANGE_IN_PROGRESS', 'try again in a second'],
  [0, false, 'CHANGE_IN_PROGRESS', 'start node 2, node 3'],
])('where others know level %i and holding is %s, a refusal is %s: %s', (known, holds, code, advice) => {
  const nodes = [1, 2, 3].map(node => ({ node, known: node === 1 ? 7 : known, holds }))
  const level = new ClusterLevel(
    () => 6,
    () => nodes,
  )
  const message = `Kafka clients need feature level 7, and the cluster is at 6: ${advice}`
  expect(level.refusal(ConsumerGroupChangeSchema.field.commit)).toMatchObject({ code, message, outcome: 'not_stored' })
  expect(level.refusal(ConsumerGroupChangeSchema.field.cancelled)).toBeUndefined()
})

test('what is never stored is a defect, and nobody is told to upgrade', () => {
  const error = new AboveLevelError('PERMISSION_NODE', Number.POSITIVE_INFINITY, 8)
  const encoder = (): never => {
    throw error
  }
  expect(() => new ClusterLevel().encode(encoder)).toThrow(error)
})
