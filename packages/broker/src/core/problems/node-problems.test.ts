import { expect, test } from 'vitest'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { nodeProblems } from './node-problems.ts'

test('reports a clock that differs from other nodes, until it is correct', () => {
  let clockDoubt: string | undefined = 'is off by 86400 s from the clocks of the cluster'
  const retention = () => ({ trims: 0, recordsTrimmed: 0, isClockInDoubt: clockDoubt !== undefined, clockDoubt })
  const context = {
    topics: {
      retention,
      replicas: () => [],
      asideFolders: [],
      memory: { level: 'free', exceedsShare: () => false },
      consumers: { stuckLetters: () => [] },
      schedules: { progress: () => [] },
    },
    failedReplicas: () => [],
    members: { nodes: () => [] },
  } as unknown as BrokerContext
  expect(nodeProblems(context)).toEqual([
    { code: 'CLOCK_IN_DOUBT', message: expect.stringMatching(/off by 86400 s .* set it right/) },
  ])
  clockDoubt = undefined
  expect(nodeProblems(context)).toEqual([])
})

test('reports a certificate that ends soon', () => {
  const problem = 'the certificate of this node ends on 2030-01-01'
  const context = {
    topics: {
      retention: () => ({ isClockInDoubt: false }),
      replicas: () => [],
      asideFolders: [],
      memory: { level: 'free', exceedsShare: () => false },
      consumers: { stuckLetters: () => [] },
      schedules: { progress: () => [] },
    },
    failedReplicas: () => [],
    members: { nodes: () => [] },
    tls: { problem },
  } as unknown as BrokerContext
  expect(nodeProblems(context)).toEqual([{ code: 'CERTIFICATE_ENDS', message: problem }])
})

test('reports a disk that hangs, and not one that is slow', () => {
  const of = (stuckMs: number): BrokerContext =>
    ({
      topics: {
        retention: () => ({}),
        replicas: () => [],
        list: () => [],
        asideFolders: [],
        memory: { level: 'free', exceedsShare: () => false },
        consumers: { stuckLetters: () => [] },
        schedules: { progress: () => [] },
      },
      failedReplicas: () => [],
      members: { nodes: () => [] },
      logStore: { stats: () => ({ stuckMs }) },
    }) as unknown as BrokerContext
  expect(nodeProblems(of(2_000))).toEqual([])
  expect(nodeProblems(of(12_000))).toEqual([{ code: 'DISK_STUCK', message: expect.stringContaining('for 12 s') }])
})

test('reports records that are late, and why', () => {
  const of = (acceptsAppends: boolean): BrokerContext =>
    ({
      topics: {
        retention: () => ({ isClockInDoubt: false }),
        replicas: () => [],
        list: () => [],
        asideFolders: [],
        memory: { level: 'free', exceedsShare: () => false },
        consumers: { stuckLetters: () => [] },
        schedules: {
          progress: () => [
            { topic: 'mails', partition: 1, waiting: 2, bytes: 9, lateMs: 9_000 },
            { topic: 'mails', partition: 2, waiting: 2, bytes: 9, lateMs: 12_400 },
          ],
        },
      },
      failedReplicas: () => [],
      members: { nodes: () => [] },
      logStore: { acceptsAppends, stats: () => ({ stuckMs: 0 }) },
    }) as unknown as BrokerContext
  const late = 'scheduled records of mails/2 are 12 s late: '
  expect(nodeProblems(of(true))).toEqual([{ code: 'SCHEDULE_LATE', message: `${late}the log of the node may say why` }])
  expect(nodeProblems(of(false))).toEqual([{ code: 'SCHEDULE_LATE', message: `${late}the disk is nearly full` }])
})
