import { create } from '@bufbuild/protobuf'
import { GroupService, TakeRecordsRequestSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { MemberChannel, Topics } from '@millrace/topics'
import { HandOutRecords } from '@millrace/topics/consumers'
import { expect, test, vi } from 'vitest'
import { startMemoryNodes } from '../../../testing/memory-nodes.ts'
import { takeRecords } from './take-records.ts'

const access = { address: '127.0.0.1', identity: '', caller: { type: 'anyone', isNode: false }, recheck: vi.fn() }

const request = create(TakeRecordsRequestSchema, { topic: 'jobs', group: 'billing' })
const { signal } = new AbortController()

/** A call of a client. */
const callUntil = (deadline: number) => ({ forwarded: false, signal, access, deadline }) as never

/** Makes `host` serve the group `billing` in all partitions of the topic `jobs`. */
function replaceHosts(topics: Topics, partitions: number, host: object): void {
  vi.spyOn(topics.consumers, 'find').mockReturnValue({ id: 7, name: 'billing' } as never)
  for (let partition = 0; partition < partitions; partition++)
    vi.spyOn(topics.partition('jobs', partition)!.groups, 'host', 'get').mockReturnValue(host as never)
}

test('records that cannot be read are free again at once, also in the partitions that could be', async () => {
  const [node] = await startMemoryNodes(1)
  const { topics, context } = node!
  await topics.create({ name: 'jobs', config: { partitions: 2 }, ifNotExists: false })
  const leave = vi.fn()
  const records = new HandOutRecords([0], [0])
  const join = (_group: unknown, { send }: MemberChannel): void =>
    send({ type: 'handOut', handOut: { fence: 1, member: 1, leaseMs: 1, records } })
  const host = { join, leave, state: () => undefined, committed: () => Promise.resolve() }
  replaceHosts(topics, 2, host)
  for (const partition of [0, 1])
    vi.spyOn(topics.partition('jobs', partition)!.core, 'read').mockRejectedValue(
      new MillraceError('RANGE_DAMAGED', 'no'),
    )
  await expect(takeRecords(context, request, callUntil(Number.POSITIVE_INFINITY))).rejects.toMatchObject({
    code: 'RANGE_DAMAGED',
  })
  expect(leave.mock.calls.map(([group, , hasLeft]) => [group, hasLeft])).toEqual([
    [7, true],
    [7, true],
  ])
})

test('what may have been handed out while a partition got another leader goes back, and the call did nothing', async () => {
  await using node = (await startMemoryNodes(1))[0]!
  const { topics, context } = node
  await topics.create({ name: 'jobs', config: { partitions: 1 }, ifNotExists: false })
  let member = 0
  const join = (_group: unknown, channel: MemberChannel): void => {
    member = channel.member
    // The entry is under way when the leadership ends.
    channel.credit.left--
    channel.end(new MillraceError('NOT_LEADER', 'another node leads'))
  }
  const host = { join, leave: vi.fn(), state: () => undefined, committed: () => Promise.resolve() }
  replaceHosts(topics, 1, host)
  const call = vi.spyOn(context, 'call').mockResolvedValue({} as never)
  await expect(takeRecords(context, request, callUntil(Number.POSITIVE_INFINITY))).rejects.toMatchObject({
    code: 'LEADERSHIP_LOST',
    outcome: 'not_stored',
  })
  const takenBack = { topic: 'jobs', group: 'billing', member: BigInt(member) }
  expect(call).toHaveBeenCalledWith(GroupService.method.takeBack, takenBack, expect.anything())
})

test('a call ends in time for the deadline of its caller, however long it was to wait', async () => {
  await using node = (await startMemoryNodes(1))[0]!
  await node.topics.create({ name: 'jobs', config: { partitions: 1 }, ifNotExists: false })
  const patient = { ...request, waitMs: 60_000 }
  expect(await takeRecords(node.context, patient, callUntil(performance.now() + 1_000))).toEqual({ records: [] })
}, 30_000)
