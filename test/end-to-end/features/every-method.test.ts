// @module-tag secure
/**
 * Every unary method answers on every node, whichever node leads, also while leaders move. With `OLD=CHECKOUT`, an installed
 * checkout of the first version with consumer groups, one node is of that version.
 */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { text } from '@millrace/client'
import { expect, it } from 'vitest'
import {
  AccessService,
  BackupService,
  ClusterService,
  ConsoleService,
  FlowService,
  GroupService,
  LogService,
  RebuildService,
  ResultService,
  StreamService,
  TopicService,
} from '../../../packages/proto/src/index.ts'
import { encodeRecordSet } from '../../../packages/record/src/index.ts'
import { EARLIER_ENV } from '../base/earlier-version.ts'
import { configureCluster, startCluster, TestCluster, temporaryFolder, waitFor } from '../base/testkit.ts'

const isSecure = process.env.SECURE === '1'
const NODES = [1, 2, 3]
const SERVICES = [
  TopicService,
  GroupService,
  LogService,
  ClusterService,
  AccessService,
  BackupService,
  RebuildService,
  ConsoleService,
  StreamService,
  ResultService,
  FlowService,
]

/** Only nodes may call it, and without authentication everybody is taken for one. */
const forNodes = isSecure ? 'permission_denied' : 'ok'

const recordSet = Buffer.from(encodeRecordSet([{ value: 'a', createTime: 1 }]).bytes).toString('base64')

/** What a method is called with in turn: a request, and the outcome where it is not `ok`. */
type Calls = readonly (readonly [method: string, request: object, outcome?: string])[]

/** @param own a name that no other calls have */
function callsOf(own: string): Calls {
  const group = { topic: own, group: 'billing' }
  const stream = { topic: 'sessions', stream: own }
  const flow = { topic: own, id: 'import' }
  const identity = { name: own, grants: [{ permission: 'PERMISSION_READ', topics: own }] }
  return [
    ['TopicService/CreateTopic', { name: own, config: { partitions: 3, replication: 3 } }],
    ['TopicService/AlterTopic', { name: own, config: { retentionMs: '60000' } }],
    ['TopicService/DescribeTopic', { name: own }],
    ['TopicService/ListTopics', {}],
    ['LogService/Append', { topic: own, partition: 1, records: { records: [{ value: 'YQ==' }] } }],
    ['LogService/ListOffsets', { topic: own }],
    // The topic has no index by key, since an old node may take part.
    ['LogService/Latest', { topic: own, key: 'YQ==' }, 'unimplemented'],
    ['LogService/Erase', { topic: own, key: 'YQ==' }, 'unimplemented'],
    ['LogService/ListErasable', { topic: own, prefix: 'YQ==' }, 'unimplemented'],
    ['LogService/EraseKeys', { topic: own, keys: ['YQ=='] }, 'unimplemented'],
    ['LogService/DescribeErasure', { topic: own, key: 'YQ==' }],
    ['LogService/CancelScheduled', { topic: own, id: 'one' }],
    ['LogService/CancelScheduledByPrefix', { topic: own, partition: 2, prefix: 'o' }],
    ['LogService/FindUnfinished', { ...group, partition: 1, offsets: ['0'] }, forNodes],
    ['LogService/ListScheduled', { topic: own, partition: 2 }],
    ['GroupService/CreateGroup', group],
    ['GroupService/ListGroups', { topic: own }],
    ['GroupService/TakeRecords', { ...group, waitMs: 5000 }],
    ['GroupService/SettleRecords', { ...group, settlements: [{ receipt: '1-1-0', outcome: 'SETTLED_AS_DONE' }] }],
    ['GroupService/AlterGroup', { ...group, settings: { attemptsMax: 2 } }],
    ['GroupService/DescribeGroup', group],
    ['GroupService/ListOpenRecords', group],
    ['GroupService/FindRecord', { ...group, partition: 1, offset: '0' }],
    ['GroupService/CancelRecord', { ...group, partition: 1, offset: '0' }],
    ['GroupService/SeekGroup', { ...group, to: { earliest: true } }],
    ['GroupService/ReleaseParked', group],
    ['GroupService/ReleaseMatching', { ...group, error: 'no such address' }],
    ['GroupService/ReleaseKey', { ...group, key: 'aw==' }],
    ['GroupService/PauseKey', { ...group, key: 'aw==' }],
    ['GroupService/ListBlockedKeys', group],
    ['GroupService/ResumeKey', { ...group, key: 'aw==' }],
    ['GroupService/TakeBack', group],
    ['ConsoleService/ListTopicRows', { topic: own }],
    ['ConsoleService/ListGroupRows', { topic: own }],
    ['ConsoleService/SearchRecords', { topic: own, terms: ['a'] }],
    ['ConsoleService/GetRecords', { topic: own, records: [{ partition: 1, offset: '0' }] }],
    ['ConsoleService/DescribeRecord', { topic: own, partition: 1, offset: '0' }],
    ['ConsoleService/ListNextScheduled', { topic: own, partition: 2 }],
    ['ConsoleService/RetryNow', group],
    ['LogService/FindIds', { topic: own, partition: 1, from: 0 }, forNodes],
    ['ClusterService/ReadKept', { group: '0' }, isSecure ? forNodes : 'not_found'],
    ['BackupService/HoldCommits', { node: 9 }, isSecure ? forNodes : 'unavailable'],
    ['BackupService/ReleaseCommits', {}, forNodes],
    ['GroupService/FinishTake', { member: '1' }, forNodes],
    ['GroupService/OpenKeys', { ...group, partition: 1, keys: [7] }, forNodes],
    [
      'GroupService/CommitOffsets',
      { group: 'billing', positions: [{ topic: own, partition: 1, offset: '0' }] },
      forNodes,
    ],
    ['GroupService/CommittedOffsets', { group: 'billing', positions: [{ topic: own, partition: 1 }] }, forNodes],
    [
      'ResultService/AppendAll',
      { topic: own, partition: 0, recordSet, others: [{ topic: own, partition: 2, recordSet }] },
    ],
    ['ResultService/DescribeOutbox', { topic: own }],
    ['ResultService/Transfer', { topic: own, partition: 2, source: '999999', number: '1', recordSet }, forNodes],
    ['FlowService/StartFlow', { ...flow, after: [{ ...group, done: '5' }], recordSet }],
    ['FlowService/DescribeFlow', flow],
    ['FlowService/ListFlows', { topic: own }],
    ['FlowService/ReportJobs', { topic: own, partition: 1, fromTopic: own }, forNodes],
    ['FlowService/FindOuterFlow', { topic: own, id: 'f' }, forNodes],
    ['FlowService/CloseJobs', { topic: own, partition: 1, closed: { topic: own } }, forNodes],
    ['FlowService/EndFlow', { ...flow, cancelJobs: true }],
    ['GroupService/DeleteGroup', group],
    ['TopicService/TrimPartition', { topic: own, partition: 1, beforeOffset: '1' }],
    ['TopicService/DeleteTopic', { name: own }],
    ['StreamService/CreateStream', { ...stream, contentType: 'text/plain' }],
    ['StreamService/AppendToStream', { ...stream, contentType: 'text/plain', body: 'YQ==' }],
    ['StreamService/DescribeStream', stream],
    ['StreamService/ListStreams', { topic: stream.topic }],
    ['StreamService/FindCreations', { topic: stream.topic, ends: [{}], creationsMax: 1, bytesMax: 1 }, forNodes],
    ['ConsoleService/ViewStream', stream],
    ['StreamService/RenewLeases', stream],
    ['StreamService/DeleteStream', stream],
    ['ClusterService/DescribeCluster', {}],
    ['ClusterService/NodeStatus', {}],
    ['ClusterService/DescribeMembers', {}],
    ['ClusterService/AdmitNode', { node: 9 }],
    ['ClusterService/RemoveNode', { node: 9 }, 'invalid_argument'],
    ['ClusterService/DrainNode', { node: 2, undo: true }],
    ['ClusterService/AnnounceStop', { node: 2 }],
    ['ClusterService/UpdateNode', { node: 2, rack: own }],
    ['ClusterService/BalanceCluster', { dryRun: true }],
    ['ClusterService/UpgradeCluster', { dryRun: true }],
    [
      'ClusterService/JoinCluster',
      { node: 9, clusterId: 'another' },
      isSecure ? 'permission_denied' : 'invalid_argument',
    ],
    [
      'RebuildService/RenewReplica',
      { node: 9, clusterId: 'another' },
      isSecure ? 'permission_denied' : 'invalid_argument',
    ],
    ['BackupService/TakeCut', {}, 'invalid_argument'],
    ['BackupService/RecordBackup', { time: '0' }, 'invalid_argument'],
    ['ClusterService/GiveUpRange', { topic: 'kept', partition: 1 }, 'invalid_argument'],
    ['ClusterService/TransferLeadership', { topic: 'kept', partition: 1 }],
    ['AccessService/CreateIdentity', { identity, tokenHash: Buffer.alloc(32, own).toString('base64') }],
    ['AccessService/ListIdentities', {}],
    ['AccessService/NoteUses', { day: 1 }, forNodes],
    ['AccessService/RevokeIdentity', { name: own }],
    ['AccessService/ReadmitAccount', { name: `https://login.example.com#${own}` }, 'invalid_argument'],
    ['ConsoleService/DescribeCaller', {}],
    ['ConsoleService/DescribeNodes', {}],
    ['ConsoleService/ReadHistory', { series: ['node/1/appended'] }],
    ['ConsoleService/ListEvents', {}],
  ]
}

/** What the first version with consumer groups does not know. */
const NEWER = [
  'GroupService/ListOpenRecords',
  'GroupService/FindRecord',
  'GroupService/CancelRecord',
  'GroupService/ReleaseMatching',
  'GroupService/ReleaseKey',
  'GroupService/PauseKey',
  'GroupService/ResumeKey',
  'GroupService/ListBlockedKeys',
  'GroupService/TakeBack',
  'GroupService/FinishTake',
  'GroupService/CommitOffsets',
  'GroupService/CommittedOffsets',
  'ClusterService/AnnounceStop',
  ...ConsoleService.methods.map(({ name }) => `ConsoleService/${name}`),
  ...StreamService.methods.map(({ name }) => `StreamService/${name}`),
  ...ResultService.methods.map(({ name }) => `ResultService/${name}`),
  ...FlowService.methods.map(({ name }) => `FlowService/${name}`),
  'LogService/CancelScheduled',
  'LogService/CancelScheduledByPrefix',
  'LogService/FindUnfinished',
  'LogService/ListScheduled',
  'LogService/FindIds',
  'ClusterService/ReadKept',
  'BackupService/TakeCut',
  'BackupService/HoldCommits',
  'BackupService/ReleaseCommits',
  'BackupService/RecordBackup',
  'LogService/Latest',
  'LogService/Erase',
  'LogService/ListErasable',
  'LogService/EraseKeys',
  'LogService/DescribeErasure',
  'AccessService/NoteUses',
  'AccessService/ReadmitAccount',
]

/** Calls every method through one node. @returns what did not end as it should, with the answer */
async function wrongAnswers(
  cluster: TestCluster,
  node: number,
  own: string,
  without: readonly string[],
): Promise<readonly string[]> {
  const wrong: string[] = []
  for (const [method, request, expected = 'ok'] of callsOf(own)) {
    if (without.includes(method)) continue
    const response = await cluster.via(node).fetch(`/millrace.v1alpha1.${method}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(request),
    })
    const text = await response.text()
    const outcome = response.ok ? 'ok' : (JSON.parse(text) as { readonly code: string }).code
    if (outcome !== expected) wrong.push(`${method} through node ${node}: ${text}`)
  }
  return wrong
}

it('the calls of this test name every unary method', () => {
  const methods = SERVICES.flatMap(service => service.methods.map(method => ({ service, method })))
  const unary = methods.filter(({ method }) => method.methodKind === 'unary')
  const called = callsOf('any').map(([method]) => method)
  expect(called.toSorted()).toEqual(unary.map(({ service, method }) => `${service.name}/${method.name}`).toSorted())
})

/** Moves the leaderships of the catalogue and of a partition to one node after the other until the signal fires. */
async function moveLeaders(cluster: TestCluster, signal: AbortSignal): Promise<number> {
  let moves = 0
  for (let turn = 0; !signal.aborted; turn++) {
    for (const topic of ['', 'kept', 'sessions']) {
      const response = await cluster.fetch('/millrace.v1alpha1.ClusterService/TransferLeadership', {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ topic, partition: 0, toNode: 1 + (turn % 3) }),
      })
      if (response.ok) moves++
    }
  }
  return moves
}

async function testCluster(cluster: TestCluster, without: readonly string[] = []): Promise<void> {
  await using client = cluster.connect()
  await client.topics.create('kept', { partitions: 3 })
  if (!without.includes('StreamService/CreateStream'))
    await client.topics.create('sessions', { partitions: 1, keys: true })
  for (const node of NODES) expect(await wrongAnswers(cluster, node, `still-${node}`, without)).toEqual([])
  const stop = new AbortController()
  const moving = moveLeaders(cluster, stop.signal)
  for (const node of NODES) expect.soft(await wrongAnswers(cluster, node, `moving-${node}`, without)).toEqual([])
  stop.abort()
  expect(await moving).toBeGreaterThan(2)
}

it('every method answers on every node, also while leaders move', async () => {
  await using cluster = await startCluster()
  await testCluster(cluster)
})

const { OLD = '' } = process.env

it.skipIf(OLD === '')('the same beside a node of the version in OLD', async () => {
  using folder = temporaryFolder('old-node')
  const processes = await configureCluster({ dir: folder.path })
  const token = await processes.found()
  const { configFile, tls, logFile } = processes.layouts[2]!
  const args = ['--conditions=millrace-source', join(OLD, 'packages/cli/src/main.ts'), 'serve', '--config', configFile]
  const log = openSync(logFile, 'a')
  const old = spawn(join(OLD, 'node_modules/.bin/node'), args, { env: EARLIER_ENV, stdio: ['ignore', log, log] })
  const ended = once(old, 'close')
  try {
    await Promise.all(processes.nodes.slice(0, 2).map(node => node.start()))
    const access = token === undefined ? {} : { tls: { ca: tls.ca }, token }
    const cluster = new TestCluster(processes, access, async () => undefined)
    await waitFor(async () => (await cluster.via(3).fetch('/readyz')).ok, { what: 'the old node', timeoutMs: 60_000 })
    await testCluster(cluster, NEWER)
    await using client = cluster.connect()
    const scheduled = client.topic('kept', { value: text }).schedule({ value: 'later', delayMs: 1 })
    await expect(scheduled).rejects.toMatchObject({ code: 'UNSUPPORTED', outcome: 'not_stored' })
    const response = await cluster.fetch('/v1/topics/kept/records?delayMs=1', { method: 'POST', body: 'later' })
    expect([response.status, await response.text()]).toEqual([501, expect.stringContaining('upgrade node')])
  } finally {
    old.kill('SIGKILL')
    await ended
    await processes.crash()
    closeSync(log)
  }
})
