/** When `cluster status` may call a cluster healthy, and what it names otherwise. */
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import { NodeStatusResponseSchema, TopicSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { type ClusterExpectation, problemsOf, warningsOf } from './cluster-problems.ts'
import { type NodeReport, summarize } from './cluster-summary.ts'

const follower = (node: number, learner = false) => ({ node, learner, recentlyActive: true })
const leader = (...followers: ReturnType<typeof follower>[]) => ({
  topic: 'orders',
  partition: 0,
  role: 'leader',
  followers,
})

function report(
  node: number,
  status: Omit<MessageInitShape<typeof NodeStatusResponseSchema>, '$typeName'> = {},
): NodeReport {
  const replicas = node === 1 ? [] : [{ topic: 'orders', role: 'follower', leaderNode: 1 }]
  return { node, url: `http://node-${node}`, status: create(NodeStatusResponseSchema, { node, replicas, ...status }) }
}

function expected(over: Partial<ClusterExpectation> = {}): ClusterExpectation {
  const orders = { name: 'orders', config: { partitions: 1, replication: 3 }, partitions: [{ partition: 0 }] }
  return { topics: [create(TopicSchema, orders)], unreachable: [], ...over }
}

const WHOLE = [report(1, { replicas: [leader(follower(2), follower(3))] }), report(2), report(3)]

test('nothing is wrong where every partition has its replicas', () => {
  expect(problemsOf(summarize(WHOLE), expected())).toEqual([])
})

test('a partition with fewer replicas than its topic should have is named, one that only learns not counted', () => {
  const nodes = [report(1, { replicas: [leader(follower(2), follower(3, true))] }), report(2), report(3)]
  expect(problemsOf(summarize(nodes), expected())).toEqual([expect.stringMatching(/^orders\/0 has 2 of 3 replicas/)])
})

test('a lag of one entry is a problem once it stands', () => {
  const problemsWith = (stalled: boolean): string[] => {
    const behind = { ...follower(3), lag: 1n, stalled }
    const nodes = [report(1, { replicas: [leader(follower(2), behind)] }), report(2), report(3)]
    return problemsOf(summarize(nodes), expected())
  }
  expect(problemsWith(false)).toEqual([])
  expect(problemsWith(true)).toEqual(['orders/0 is under-replicated: node 3 by 1 (does not advance)'])
})

test('a replica that does not count is named, although its leader sees no lag', () => {
  const nodes = [WHOLE[0]!, report(2, { replicas: [{ topic: 'orders', leaderNode: 1, lostEnd: true }] }), report(3)]
  expect(problemsOf(summarize(nodes), expected())).toEqual([
    'orders/0 is under-replicated: node 2 has lost the end of its log',
  ])
})

test('a partition of which nothing is left is named', () => {
  const problems = problemsOf(summarize([report(1)]), expected())
  expect(problems).toEqual(['orders/0 has no replica on any node that answers'])
})

test('what a node knows of itself counts', () => {
  const problems = [
    { code: 'CLOCK_IN_DOUBT', message: 'its clock is a day ahead' },
    { code: 'REPLICA_CLOSED', message: 'stands among the refused groups' },
  ]
  const nodes = [WHOLE[0]!, report(2, { problems }), report(3)]
  expect(problemsOf(summarize(nodes), expected())).toEqual(['node 2: its clock is a day ahead'])
})

test.each(['CERTIFICATE_ENDS', 'DISK_FILLS', 'PROVIDER_AWAY', 'MEMORY_FULL'])(
  '%s is a warning, and no problem',
  code => {
    const problems = [{ code, message: 'look at it' }]
    const summary = summarize([WHOLE[0]!, report(2, { problems }), report(3)])
    expect(problemsOf(summary, expected())).toEqual([])
    expect(warningsOf(summary)).toEqual(['node 2: look at it'])
  },
)

test('a member that another one cannot reach is named once', () => {
  const unreachable = [{ node: 3, from: 1, peerAddress: 'c:7080' }]
  expect(problemsOf(summarize(WHOLE), expected({ unreachable }))).toEqual(['node 1 cannot reach node 3 at c:7080'])
  const problems = [{ code: 'PEER_UNREACHABLE', message: 'node 3 cannot be reached at c:7080: refused' }]
  const nodes = [report(1, { replicas: WHOLE[0]!.status!.replicas, problems }), report(2), report(3)]
  expect(problemsOf(summarize(nodes), expected({ unreachable }))).toEqual([
    'node 1: node 3 cannot be reached at c:7080: refused',
  ])
})

const TEN = Array.from({ length: 10 }, (_, partition) => partition)
const NO_TOPICS = expected({ topics: [] })
const SILENT: NodeReport = { node: 3, url: 'http://node-3', status: undefined }
const following = TEN.map(partition => ({ topic: 'orders', partition, group: BigInt(partition), leaderNode: 1 }))
const leading = (third: object = follower(3)) =>
  following.map(replica => ({ ...replica, role: 'leader', followers: [follower(2), third] }))

test('a node that does not answer is one problem, whatever its peers and partitions report', () => {
  const problems = [{ code: 'PEER_UNREACHABLE', message: 'node 3 cannot be reached at c:7080: refused' }]
  const nodes = [
    report(1, { replicas: leading({ node: 3 }), problems }),
    report(2, { replicas: following, problems }),
    SILENT,
  ]
  expect(problemsOf(summarize(nodes), NO_TOPICS)).toEqual([
    'node 3 does not answer at http://node-3, and cannot be reached at c:7080: refused; 10 partitions are under-replicated',
  ])
})

test('a full disk refuses appends only in the partitions that its node leads', () => {
  const problemsWith = (full: number): string[] => {
    const replicas = [leading(), following, following]
    const nodes = [1, 2, 3].map(node =>
      report(node, { replicas: replicas[node - 1]!, disk: { acceptsAppends: node !== full } }),
    )
    return problemsOf(summarize(nodes), NO_TOPICS)
  }
  expect(problemsWith(3)).toEqual(['node 3: its disk is full; 10 partitions are under-replicated'])
  expect(problemsWith(1)).toEqual([expect.stringContaining('appends are refused in the 10 partitions that it leads')])
})

test('many partitions with the same problem share a line', () => {
  const cutOff = [leading({ node: 3 }), following, following].map((replicas, at) => report(at + 1, { replicas }))
  expect(problemsOf(summarize(cutOff), NO_TOPICS)).toEqual([
    'orders/0 is under-replicated: node 3 away (and 9 more partitions)',
  ])
  const refused = TEN.map(group => ({ group: BigInt(group + 10), reason: 'no space' }))
  const leaderless = following.map(replica => ({ ...replica, leaderNode: 0 }))
  expect(problemsOf(summarize([report(2, { replicas: leaderless, refused })]), NO_TOPICS)).toEqual([
    'node 2 refuses group 10: no space (and 9 more partitions)',
    'orders/0 has no leader (and 9 more partitions)',
  ])
})

test('a running node whose replica is replaced is not away, and its copy shows how far it is', () => {
  const problemsWith = (...third: readonly object[]): string[] => {
    const nodes = [
      report(1, { replicas: [{ ...leader(), followers: [follower(2), ...third] }] }),
      report(2),
      report(3, { replicas: [{ topic: 'orders', leaderNode: 1, replica: 4 }] }),
    ]
    return problemsOf(summarize(nodes), expected())
  }
  const old = { node: 3, replica: 3 }
  const copy = { ...follower(3, true), replica: 4, match: 400n, lag: 1_234n }
  const copying = ['orders/0 is under-replicated: node 3 by 1,234 (copying: entry 400 of 1,634)']
  expect(problemsWith(old)).toEqual(['orders/0 is under-replicated: node 3 does not have its replica yet'])
  expect(problemsWith(old, copy)).toEqual(copying)
  expect(problemsWith(copy)).toEqual(copying)
  expect(problemsWith({ ...copy, lag: 5n })).toEqual([
    'orders/0 has 2 of 3 replicas; node 3 by 5 (copying: entry 400 of 405)',
  ])
})

test('a rebuild that waits for disk space is no reason to add a node', () => {
  const nodes = [
    report(1, { replicas: [leader(follower(2), { ...follower(3, true), recentlyActive: false })] }),
    report(2),
    report(3, { replicas: [], refused: [{ reason: 'it waits for space' }] }),
  ]
  expect(problemsOf(summarize(nodes), expected())).toEqual([
    'node 3 refuses group 0: it waits for space',
    'orders/0 is under-replicated: node 3 has an unfit replica',
  ])
})

test('without a list of topics the cluster is not called healthy', () => {
  expect(problemsOf(summarize(WHOLE), expected({ topics: undefined }))).toHaveLength(1)
})
