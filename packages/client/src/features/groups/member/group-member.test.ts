import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { StatusBoard } from '../../../cluster/client-status.ts'
import type { ReaderContext } from '../../../reader/reader-context.ts'
import { GroupNode } from '../../../testing/group-node.ts'
import type { GroupMemberOptions } from './group-member.ts'
import { HandlerSlots } from './handler-slots.ts'

/** What the member does every two seconds. */
let beat: () => void = () => {}
/** How long nothing that nodes have said was read. */
let pausedMs = 0
/** Replaces the running clock. */
let frozenMs: number | undefined
vi.mock('@millrace/record/real-timers', async original => ({
  ...(await original<typeof import('@millrace/record/real-timers')>()),
  setInterval: (run: () => void) => {
    beat = run
  },
}))
vi.mock('../../../base/running-clock.ts', async original => {
  const clock = await original<typeof import('../../../base/running-clock.ts')>()
  return { ...clock, runningMs: () => frozenMs ?? clock.runningMs() + pausedMs }
})
const { GroupMember } = await import('./group-member.ts')

const AWAY = new MillraceError('UNREACHABLE', 'no broker answers')

/** A member of a group of two partitions that one node leads. */
function startMember({
  start = () => {},
  topic = async () => {},
  slots,
}: {
  readonly slots?: HandlerSlots
  readonly start?: GroupMemberOptions['start']
  /** Asks for the topic. */
  readonly topic?: () => Promise<void>
}) {
  const node = new GroupNode()
  const status = new StatusBoard()
  const reset = vi.fn<(reason: Error) => void>()
  const describe = () => topic().then(() => ({ partitions: 2, leaderNodes: [1, 1] }))
  const directory = {
    topic: describe,
    refresh: describe,
    route: async () => ({ url: 'http://127.0.0.1:7070' }),
    known: () => ({ id: 1 }),
    forget: () => {},
    forgetLeader: () => {},
    noteAnswer: () => {},
    noteFailure: () => {},
  }
  const connection = { url: 'http://127.0.0.1:7070', reset, groups: node }
  const context = {
    directory,
    status,
    connections: { read: () => ({ connection, release: () => {} }) },
    topicAgeMaxMs: 0,
    closed: new AbortController().signal,
    now: () => 0,
  }
  const member = new GroupMember(context as unknown as ReaderContext, {
    topic: 'jobs',
    group: 'g',
    name: 'worker',
    options: {},
    concurrency: 1,
    fetchesAhead: false,
    start,
    ...(slots && { slots }),
    joined: () => {},
    failed: error => expect.unreachable(error.message),
  })
  onTestFinished(() => member.close())
  return { member, node, status, reset }
}

test('a search for partitions that takes long is not begun again', async () => {
  const found = Promise.withResolvers<void>()
  const { node } = startMember({ topic: () => found.promise })
  beat()
  beat()
  found.resolve()
  await expect.poll(() => node.joined).toEqual([0, 1])
  beat()
  await expect.poll(() => node.requests.at(-1)?.ping).toBe(2n)
  expect(node.joined).toEqual([0, 1])
})

test('a cluster that stays away shows in the status, until it answers', async () => {
  let isAway = true
  const { status } = startMember({
    topic: async () => {
      if (isAway) throw AWAY
    },
  })
  await expect.poll(() => status.current.state).toBe('reconnecting')
  isAway = false
  await expect.poll(() => status.current.state).toBe('connected')
})

test('a partition that is found again on an open stream ends the problem', async () => {
  const { node, status } = startMember({})
  const left = { partition: 1, event: { case: 'left', value: { code: 'NOT_LEADER' } } } as const
  await expect.poll(() => node.joined).toEqual([0, 1])
  node.send({ events: [left] })
  await expect.poll(() => node.joined).toEqual([0, 1, 1])
  node.send({ events: [left] })
  await expect.poll(() => status.current.state).toBe('reconnecting')
  await expect.poll(() => node.joined).toEqual([0, 1, 1, 1])
  await expect.poll(() => status.current.state).toBe('connected')
})

test('a member that its own handler stops asks for no more records, and ends', async () => {
  let stopped: Promise<void> | undefined
  const { member, node } = startMember({
    start: (running, partition) => {
      stopped = member.stop({ limitMs: 60_000, graceMs: 60_000 })
      partition.settle(running, 'done', {})
      member.settled(running)
    },
  })
  await expect.poll(() => node.joined).toEqual([0, 1])
  node.handOut(0)
  await expect.poll(() => stopped !== undefined).toBe(true)
  await stopped
  const said = node.requests.slice(node.requests.findIndex(({ stopping }) => stopping))
  expect(said.map(({ grant }) => grant)).toEqual(said.map(() => 0))
})

test('a record that comes again on a new stream leaves the room of the member as it is', async () => {
  const handlers: (() => void)[] = []
  const { member, node } = startMember({
    start: (running, partition) => {
      handlers.push(() => {
        partition.settle(running, 'done', {})
        member.settled(running)
      })
    },
  })
  const room = () => node.requests.reduce((sum, { grant }) => sum + grant, 0)
  await expect.poll(room).toBe(1)
  // The member has not heard of it before, and cannot tell that it was not sent for the room that it gives now.
  node.handOut(0)
  await expect.poll(() => handlers.length).toBe(1)
  handlers.shift()!()
  await expect.poll(room).toBe(2)
  node.handOut(1)
  node.handOut(2)
  await expect.poll(() => handlers.length).toBe(1)
  handlers.shift()!()
  await expect.poll(() => handlers.length).toBe(1)
  handlers.shift()!()
  const done = () => node.requests.flatMap(({ settlements }) => settlements.map(({ offsets }) => offsets?.first))
  await expect.poll(done).toEqual([0n, 1n, 2n])
  // It is given once a turn, and may come with the next message.
  await expect.poll(room).toBe(3)
})

test('a preferred member keeps its free places while a node with a backlog has sent only some records', async () => {
  frozenMs = 1_000
  onTestFinished(() => {
    frozenMs = undefined
  })
  const slots = new HandlerSlots(2)
  const handlers: (() => void)[] = []
  const { member, node } = startMember({
    slots,
    start: (running, partition) => {
      handlers.push(() => {
        partition.settle(running, 'done', {})
        member.settled(running)
      })
    },
  })
  slots.add({ running: 0, overdue: 0, reserved: 0, work: () => {} })
  const room = () => node.requests.reduce((sum, { grant }) => sum + grant, 0)
  await expect.poll(room).toBe(2)
  node.handOut(0)
  node.handOut(1)
  await expect.poll(() => handlers.length).toBe(2)
  for (const end of handlers.splice(0)) end()
  await expect.poll(room).toBe(4)
  node.handOut(2)
  await expect.poll(() => handlers.length).toBe(1)
  expect(member.reserved).toBe(2)
  frozenMs += 1_000
  expect(member.reserved).toBe(0)
})

test('a node is not given up before its answers were read', async () => {
  const { node, reset } = startMember({})
  await expect.poll(() => node.joined).toEqual([0, 1])
  onTestFinished(() => {
    pausedMs = 0
  })
  node.isSilent = true
  pausedMs += 20_000
  node.send({})
  beat()
  await new Promise(resolve => setImmediate(resolve))
  expect(reset).not.toHaveBeenCalled()
  pausedMs += 20_000
  beat()
  await expect.poll(() => reset).toHaveBeenCalledOnce()
})
