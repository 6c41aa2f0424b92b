import { create } from '@bufbuild/protobuf'
import { NodeStatusResponseSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { upgradeHints } from './cluster-status.ts'

const NEW = { version: '1.2.0', commit: 'aaaaaaaa' }
const hintsOf = (...nodes: readonly object[]): readonly string[] =>
  upgradeHints(nodes.map((status, i) => create(NodeStatusResponseSchema, { node: i + 1, ...status })))

test('a half-done upgrade is pointed out, also with nodes that report no commit or version', () => {
  expect(hintsOf(NEW, NEW)).toEqual([])
  expect(hintsOf(NEW, { ...NEW, commit: 'bbbbbbbb' })).toHaveLength(1)
  expect(hintsOf(NEW, NEW, { version: '0.1.0' }, {})).toEqual([
    'the nodes run different versions: 1.2.0+aaaaaaaa on nodes 1, 2; 0.1.0 on node 3; unknown on node 4',
  ])
})

test('a node that holds the feature level is named once', () => {
  const held = { ...NEW, levelHeldBy: [2] }
  expect(hintsOf(held, held)).toEqual([expect.stringMatching(/^node 2 has holdFeatureLevel.*cluster upgrade$/)])
})
