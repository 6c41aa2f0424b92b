import { create } from '@bufbuild/protobuf'
import { NodeRowSchema } from '@millrace/proto'
import type { Topics } from '@millrace/topics'
import { expect, test } from 'vitest'
import { lostPartitions } from './lost-partitions.ts'

/** The nodes of each partition. Its Raft group has the number of the partition. */
const PLACES = [[1, 2, 3], [1, 4, 5], [4], [3]]
const partitions = PLACES.map((nodes, i) => ({ partition: i, group: i, replicas: nodes.map(node => ({ node })) }))
const topics = { list: () => [{ name: 'orders', partitions }] } as unknown as Topics
const context = { topics, nodeId: 1, isConnected: (node: number) => node <= 3 }
const row = (node: number, groups: bigint[], partitionsWithoutLeader = groups.length) =>
  create(NodeRowSchema, { node, groupsWithoutLeader: groups, partitionsWithoutLeader })

test('a partition is lost if no replica knows a leader, or none can be reached; a slow node loses none', () => {
  expect(lostPartitions(context, [row(1, [0n, 1n]), row(2, [])])).toMatchObject([
    { topic: 'orders', partitions: [1, 2], nodesMissing: [4, 5] },
  ])
})

test('an older node that only counts them does not hide one', () => {
  expect(lostPartitions(context, [row(1, [0n]), row(2, [], 1)])[0]!.partitions).toEqual([0, 2])
})
