import { create } from '@bufbuild/protobuf'
import { GroupService, ResultService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import { notAMember } from '../../base/support/non-member.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { onAllNodes, onPartitionLeaders } from './routing.ts'

const time = vi.hoisted(() => ({ nowMs: 0 }))
vi.mock('@millrace/record/real-timers', async original => ({
  ...(await original<object>()),
  performance: { now: () => time.nowMs },
  sleep: async (ms: number) => {
    time.nowMs += ms
  },
}))
vi.mock('./leader-call.ts', () => ({
  atLeader: (_context: unknown, { there }: { there: (node: number) => Promise<unknown> }) => there(2),
}))

/** @returns the times of the attempts that a call of two seconds makes at a leader that is down */
async function attemptsAtDeadLeader(isBackground: boolean): Promise<readonly number[]> {
  const method = ResultService.method.transfer
  const row = onPartitionLeaders(method, {
    isBackground,
    split: async (_context, request) => ({ topic: undefined as never, requests: new Map([[0, request]]) }),
    handle: async () => ({}),
    join: () => ({}),
  })
  time.nowMs = 0
  const attempts: number[] = []
  const pass = async (): Promise<never> => {
    attempts.push(time.nowMs)
    throw new MillraceError('UNREACHABLE', 'node 2 is down')
  }
  const { signal } = new AbortController()
  const call = { access: undefined, signal, deadline: 2_000, forwarded: false, whenLost: () => undefined, pass }
  const answer = row.run({ stopping: signal } as BrokerContext, create(method.input), call)
  await expect(answer).rejects.toMatchObject({ code: 'UNREACHABLE' })
  return attempts
}

test('a call that a partition repeats itself makes one attempt', async () => {
  expect(await attemptsAtDeadLeader(true)).toEqual([0])
})

test('other calls wait longer and longer for a leader, and end before their deadline', async () => {
  expect(await attemptsAtDeadLeader(false)).toEqual([0, 20, 60, 140, 300, 550, 800, 1_050, 1_300, 1_550, 1_800])
})

/** Runs a scatter-gather call on node 1, whose only peer fails with `error`. */
async function gatherWithFailingPeer(error: MillraceError): Promise<unknown> {
  const method = GroupService.method.describeGroup
  const row = onAllNodes(method, { handle: async () => create(method.output), others: () => [2], join: () => ({}) })
  const { signal } = new AbortController()
  const pass = () => Promise.reject(error)
  const call = { access: undefined, signal, deadline: 2_000, forwarded: false, whenLost: () => undefined, pass }
  const context = { nodeId: 1, members: { nodes: () => [] } } as unknown as BrokerContext
  return await row.run(context, create(method.input), call)
}

test('a node gives a partial response if its peer is down, but none if the peer refuses it as a non-member', async () => {
  await expect(gatherWithFailingPeer(new MillraceError('UNREACHABLE', 'node 2 is down'))).resolves.toEqual({})
  await expect(gatherWithFailingPeer(notAMember(1, 2))).rejects.toThrow('node 1 does not belong to the cluster')
})
