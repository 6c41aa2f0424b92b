/** The consumer groups of a partition on its leader, over a group whose entries the test commits. */
import { encodeRecordSet, keyHash, MillraceError, partitionOf, RecordSetBuilder } from '@millrace/record'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { ConsumerGroupInfo } from '../../../catalogue/consumer-group-info.ts'
import { proposeCommand } from '../../../partition/propose-command.ts'
import { PartitionHistory } from '../../../placement/partition-history.ts'
import { batch, PartitionFixture } from '../../../testing/partition-fixture.ts'
import { NO_FLOWS } from '../../../testing/topics-options.ts'
import type { MemberMessage } from '../changes/member-table.ts'
import type { KeyAnswer, KeyQuery } from '../dispatch/moved-keys.ts'
import { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import { type KeyId, keyIdOf } from '../tables/paused-keys.ts'
import type { MemberChannel } from './active-group.ts'
import { ConsumerHost } from './consumer-host.ts'

const GROUP: ConsumerGroupInfo = {
  id: 3,
  topicId: 1,
  name: 'billing',
  order: 'key',
  start: [],
  attemptsMax: 3,
  backoffMinMs: 100,
  backoffMaxMs: 1_000,
  deathsMax: 3,
  isPaused: false,
}

let at: PartitionFixture
let host: ConsumerHost
let nowMs: number
let info: ConsumerGroupInfo | 'deleted'
let logged: string[]
let places: PartitionHistory | undefined
let questions: KeyQuery[]
let answer: KeyAnswer | undefined
let timers: Set<{ readonly dueMs: number; readonly run: () => void }>
const pauseKey = vi.fn<(partition: number, key: KeyId) => Promise<void>>(async () => undefined)

beforeEach(async () => {
  nowMs = 100_000
  info = GROUP
  timers = new Set()
  logged = []
  places = undefined
  questions = []
  answer = undefined
  pauseKey.mockReset()
  at = await PartitionFixture.create()
  at.group.lead()
  host = newHost()
})

afterEach(() => expect(logged).toEqual([]))

function newHost(): ConsumerHost {
  const setTimer = (ms: number, run: () => void): { cancel(): void } => {
    const timer = { dueMs: nowMs + ms, run }
    timers.add(timer)
    return { cancel: () => timers.delete(timer) }
  }
  const started = new ConsumerHost(at.replica.core, {
    catalogue: at.replica.catalogue,
    clock: { monotonicMs: () => nowMs, setTimer },
    timeMs: () => nowMs,
    groupOf: () => info,
    places: () => places,
    partitions: () => 1,
    ...NO_FLOWS,
    pausedKeys: async () => [],
    pauseKey: (_, partition, key) => pauseKey(partition, key),
    openKeys: async (_, question) => {
      questions.push(question)
      if (answer === undefined) throw new MillraceError('NO_LEADER', 'no leader')
      return answer
    },
    hasSpace: () => true,
    done: () => undefined,
    log: event => logged.push(event.message),
  })
  at.listener = started
  return started
}

/** Appends one record for each key; '-' stands for none. */
function append(...keys: readonly string[]): void {
  const set = new RecordSetBuilder()
  for (const key of keys)
    set.add({
      key: key === '-' ? null : Buffer.from(key),
      value: Buffer.from('v'),
      createTime: 0,
      contentType: '',
      headers: [],
    })
  const { bytes } = set.build()
  at.append(batch('', { payload: bytes, count: keys.length }))
}

/** Lets everything happen that is due, and commits what was proposed. */
async function settle(passMs = 0): Promise<void> {
  for (let i = 0; i < 8; i++) {
    await new Promise(resolve => setImmediate(resolve))
    at.group.commit()
  }
  nowMs += passMs
  for (const timer of [...timers]) if (timer.dueMs <= nowMs && timers.delete(timer)) timer.run()
  if (passMs > 0) await settle()
}

/** A longer pause between two looks would count as one of the node. */
async function pass(ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 500) await settle(500)
}

/** The fence of the only hand-out. */
function fenceOf(): number {
  const [fence] = host.state(GROUP.id)!.handOuts.keys()
  return fence!
}

class Member implements MemberChannel {
  readonly member: number
  readonly credit: { left: number; readonly handlers?: number | undefined }
  readonly messages: MemberMessage[] = []
  readonly end = vi.fn()

  constructor(member: number, left: number, handlers?: number) {
    this.member = member
    this.credit = { left, handlers }
  }

  send(message: MemberMessage): void {
    this.messages.push(message)
  }

  /** The offsets that were handed out since the last call. */
  take(): number[] {
    return this.messages.splice(0).flatMap(m => (m.type === 'handOut' ? [...m.handOut.records.keys()] : []))
  }
}

test('a member whose abandoned stream joins late is told to join again', async () => {
  const [inUse, abandoned] = [new Member(7, 10), new Member(7, 10)]
  host.join(GROUP, inUse, 0, [])
  await settle()
  host.join(GROUP, abandoned, 0, [])
  host.leave(GROUP.id, abandoned, false)
  expect(inUse.end).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ retryable: true }))
})

test('a change of a group without members is answered, although keys of a backlog are read first', async () => {
  append('a', 'b')
  host = newHost()
  const done = vi.fn()
  void host.committed(GROUP).then(done)
  await settle()
  expect(done).toHaveBeenCalledOnce()
  expect(host.state(GROUP.id)?.cursor).toBe(0)
})

test('a position is deleted only without members, after the commits before it, and the group can begin again', async () => {
  const commit = (offset: number) => host.commit(GROUP, { offset, metadata: '', term: 1, generation: 1 })
  append('a', 'b')
  const member = new Member(1, 0)
  host.join(GROUP, member, 0, [])
  await settle()
  expect(await host.deletePosition(GROUP)).toBe(false)
  host.leave(GROUP.id, member, true)
  const both = Promise.all([commit(2), host.deletePosition(GROUP)])
  await settle()
  expect([await both, host.position(GROUP.id)]).toEqual([[true, true], undefined])
  const again = commit(1)
  await settle()
  expect([await again, host.position(GROUP.id)?.offset]).toEqual([true, 1])
})

test('after an entry that contradicts the groups, calls have an answer and members begin again', async () => {
  append('a', 'b')
  await settle()
  const first = new Member(1, 0)
  host.join(GROUP, first, 0, [])
  await settle()
  using _defect = vi.spyOn(ConsumerGroupState.prototype, 'apply').mockImplementationOnce(() => {
    throw new TypeError('undefined is not a function')
  })
  const failed = vi.fn()
  host.seek(GROUP, 1).catch(failed)
  await settle()
  expect(failed).toHaveBeenCalledWith(expect.objectContaining({ outcome: 'unknown' }))
  expect(first.end).toHaveBeenCalledWith(expect.objectContaining({ code: 'LEADER_STARTING' }))
  const again = new Member(1, 10)
  host.join(GROUP, again, 0, [])
  await settle()
  expect(again.take()).toEqual([0, 1])
})

test('a group begins to read at its start, and new records join the disk write of their append', async () => {
  append('a', 'b', 'a')
  await settle()
  const one = new Member(1, 10)
  host.join(GROUP, one, 0, [])
  await settle()
  expect(one.take()).toEqual([0, 1, 2])
  append('-', 'c')
  await Promise.resolve()
  // Both are proposed, and nothing is sent before they are committed.
  expect([at.group.proposals.length, one.take()]).toEqual([2, []])
  await settle()
  expect(one.take()).toEqual([3, 4])
})

test('the first job of a partition is not handed out if the cancel of its flow is in flight before it', async () => {
  const one = new Member(1, 10)
  host.join(GROUP, one, 0, [])
  await settle()
  const home = { topic: 'reports', topicId: 2n }
  const flows = [{ id: 'import', cancelGroups: [GROUP.name], untilTime: 1_000_000n }]
  const commands = [
    { case: 'bindTopic', value: home },
    { case: 'closeJobs', value: { ...home, flows } },
  ] as const
  const stored = commands.map(command => proposeCommand(at.replica.core, { case: 'results', value: { command } }))
  const job = { value: 'v', createTime: 0, partOf: { topic: home.topic, id: 'import' } }
  at.append(batch('', { payload: encodeRecordSet([job, { value: 'v', createTime: 0 }]).bytes, count: 2 }))
  await Promise.resolve()
  // The hand-out is planned before any of them is applied.
  expect(at.group.proposals).toHaveLength(4)
  await Promise.all([settle(), ...stored])
  expect(one.take()).toEqual([1])
})

test('a key belongs to one member until its records are settled', async () => {
  append('a', 'b')
  const [one, two] = [new Member(1, 1), new Member(2, 5)]
  host.join(GROUP, one, 0, [])
  await settle()
  host.join(GROUP, two, 0, [])
  append('a')
  await settle()
  expect([one.take(), two.take()]).toEqual([[0], [1]])
  const fence = fenceOf()
  host.settle(3, 1, [{ fence, offsets: [0], outcome: 'done' }])
  await settle()
  expect(two.take()).toEqual([2])
})

test('a failed record comes again after its wait, and is parked after the last attempt', async () => {
  append('a')
  const one = new Member(1, 100)
  host.join(GROUP, one, 0, [])
  for (const waitMs of [100, 200]) {
    await settle()
    expect(one.take()).toEqual([0])
    const fence = fenceOf()
    host.settle(3, 1, [{ fence, offsets: [0], outcome: 'failed', error: 'no' }])
    await settle()
    expect(host.state(3)!.listed.get(0)).toMatchObject({ error: 'no' })
    expect(one.take()).toEqual([])
    await settle(waitMs)
  }
  expect(one.take()).toEqual([0])
  const fence = fenceOf()
  host.settle(3, 1, [{ fence, offsets: [0], outcome: 'failed', error: 'no' }])
  await settle()
  expect(host.state(3)!.listed.get(0)).toMatchObject({ attempts: 3, dueMs: undefined })
  const released = host.release(GROUP, { offsets: [0], drop: false })
  await settle()
  await released
  expect(one.take()).toEqual([0])
})

test.each(['failed', 'returned'] as const)(
  'what was done stays done when an earlier record of its key has %s',
  async outcome => {
    append('a', 'b', 'a')
    const one = new Member(1, 10)
    host.join(GROUP, one, 0, [])
    await settle()
    expect(one.take()).toEqual([0, 1, 2])
    // A polling caller may handle and settle its records in any order.
    host.settle(3, 1, [{ fence: fenceOf(), offsets: [0], outcome, delayMs: 100 }])
    host.settle(3, 1, [{ fence: fenceOf(), offsets: [1, 2], outcome: 'done' }])
    await settle()
    expect([host.state(3)!.isSettled(1), host.state(3)!.isSettled(2)]).toEqual([true, true])
    await settle(200)
    expect(one.take()).toEqual([0])
  },
)

test('records of a key that fail together keep their own waits, whatever the order of the results', async () => {
  append('a', 'a')
  const one = new Member(1, 10)
  host.join(GROUP, one, 0, [])
  await settle()
  const fence = fenceOf()
  host.settle(3, 1, [{ fence, offsets: [0], outcome: 'failed', delayMs: 50 }])
  host.settle(3, 1, [{ fence, offsets: [1], outcome: 'failed', delayMs: 900 }])
  await settle()
  expect([...host.state(3)!.listed.values()].map(({ waitMs, attempts }) => [waitMs, attempts])).toEqual([
    [900, 1],
    [50, 1],
  ])
})

test('only what a lost member had begun counts a death, and is tried again apart from each other', async () => {
  append('-', '-', '-', '-', 'a', 'a')
  const one = new Member(1, 100, 50)
  host.join(GROUP, one, 0, [])
  await settle()
  host.begun(3, 1, fenceOf(), [0, 1, 5])
  host.leave(3, one, false)
  await pass(5_500)
  const deaths = () => [...host.state(3)!.listed].map(([offset, record]) => [offset, record.deaths])
  expect(deaths()).toEqual([
    [0, 1],
    [1, 1],
    [5, 1],
  ])
  const two = new Member(2, 100, 50)
  host.join(GROUP, two, 0, [])
  await settle()
  expect(two.take()).toEqual([0, 2, 3, 4])
  // Its result does not wait for others.
  host.settle(3, 2, [{ fence: fenceOf(), offsets: [0], outcome: 'done' }])
  await settle()
  expect(two.take()).toEqual([1])
  await pass(1_500)
  host.settle(3, 2, [{ fence: fenceOf(), offsets: [4], outcome: 'done' }])
  await settle()
  expect(two.take(), 'one that takes long does not keep the others away').toEqual([5])
})

test.each([
  ['without keys', '-'],
  ['of one key', 'a'],
])('records %s of a lost call come together in the next one, and each alone before it is parked', async (_, key) => {
  info = { ...GROUP, deathsMax: 3, passParked: true }
  append(...Array.from({ length: 50 }, () => key))
  const taken: number[] = []
  for (let member = 1; member <= 4; member++) {
    const call = new Member(member, 50)
    host.join(GROUP, call, 1_000, [])
    await settle()
    taken.push(call.take().length)
    host.leave(3, call, false)
    await pass(1_500)
  }
  expect(taken).toEqual([50, 50, 1, 1])
  expect([...host.state(3)!.listed.values()].filter(({ dueMs }) => dueMs === undefined)).toHaveLength(2)
})

test('a record that kills is found among fifty that began with it', async () => {
  info = { ...GROUP, deathsMax: 3 }
  append(...Array.from({ length: 200 }, () => '-'))
  await settle()
  const KILLER = 17
  let died = 0
  while (host.state(3)?.listed.get(KILLER)?.dueMs !== undefined || died === 0) {
    const worker = new Member(1 + died, 50, 50)
    host.join(GROUP, worker, 0, [])
    for (;;) {
      await settle(10)
      const { handOuts } = host.state(3)!
      const held = [...handOuts.values()].filter(({ member }) => member === worker.member)
      for (const { fence, records } of held) host.begun(3, worker.member, fence, [...records.keys()])
      if (held.some(({ records }) => records.has(KILLER))) break
      for (const { fence, records } of held) {
        host.settle(3, worker.member, [{ fence, offsets: [...records.keys()], outcome: 'done' }])
        worker.credit.left += records.size
      }
    }
    host.leave(3, worker, false)
    await pass(5_500)
    died++
  }
  expect(died).toBe(3)
  expect([...host.state(3)!.listed].filter(([, { dueMs }]) => dueMs === undefined).map(([offset]) => offset)).toEqual([
    KILLER,
  ])
})

test('a member whose handlers are idle gets no second record of a key that would wait there', async () => {
  append('a', 'a', 'a', 'a')
  const [known, unknown] = [new Member(1, 4, 4), new Member(2, 4)]
  host.join(GROUP, known, 0, [])
  await settle()
  expect(known.take()).toEqual([0])
  append('b', 'c', 'd', 'e')
  await settle()
  expect([known.take(), known.credit.left]).toEqual([[4, 5, 6], 0])
  known.credit.left = 1
  host.wake(3)
  await settle()
  expect(known.take(), 'all handlers are busy: a record waits there').toHaveLength(1)
  host.leave(3, known, true)
  await settle()
  host.join({ ...GROUP, order: 'partition' }, unknown, 0, [])
  await settle()
  expect(unknown.credit.left, 'half of the room is kept for others').toBeGreaterThan(0)
})

test('a new leader knows who holds what, and gives up those who do not come back', async () => {
  append('a', 'b')
  const [one, two] = [new Member(1, 1), new Member(2, 1)]
  host.join(GROUP, one, 0, [])
  host.join(GROUP, two, 0, [])
  await settle()
  const fences = [...host.state(3)!.handOuts.keys()]
  at.group.stepDown('open')
  at.group.hearLeader(2)
  expect([one.end.mock.lastCall?.[0].code, two.end.mock.lastCall?.[0].code]).toEqual(['NOT_LEADER', 'NOT_LEADER'])
  at.group.lead()
  at.group.hearLeader(1)
  const again = new Member(1, 1)
  host.join(GROUP, again, 0, fences)
  await settle()
  expect(again.messages).toMatchObject([
    { type: 'holds', fence: fences[0], offsets: [0] },
    { type: 'holds', offsets: [] },
  ])
  for (let i = 0; i < 100; i++) {
    host.noteActivity(3, 1)
    await settle(500)
  }
  expect([...host.state(3)!.handOuts.values()].map(({ member }) => member)).toEqual([1, 1])
})

test('a new leader takes records back although no member joins', async () => {
  append('a')
  host.join(GROUP, new Member(1, 1), 0, [])
  await settle()
  at.group.stepDown('open')
  at.group.hearLeader(2)
  at.group.lead()
  at.group.hearLeader(1)
  for (let i = 0; i < 80; i++) await settle(500)
  expect(host.state(3)!.handedOut).toBe(1)
  for (let i = 0; i < 20; i++) await settle(500)
  expect(host.state(3)!.handedOut).toBe(0)
  expect(host.memberBytes).toBe(0)
})

test('a member that stood still loses its records, and gets others when it is heard again', async () => {
  append('a')
  const one = new Member(1, 5)
  host.join(GROUP, one, 0, [])
  await settle()
  expect(one.take()).toEqual([0])
  for (let i = 0; i < 100; i++) await settle(500)
  expect(one.messages).toMatchObject([{ type: 'ended', offsets: [0] }])
  expect(host.state(3)!.handOuts.size).toBe(0)
  host.noteActivity(3, 1)
  append('b')
  await settle(500)
  expect(one.take().toSorted()).toEqual([0, 1])
})

test('a call that waits for longer than its lease still gets a record, and has it for the whole lease', async () => {
  const one = new Member(1, 1)
  host.join(GROUP, one, 1_000, [])
  for (let i = 0; i < 10; i++) await settle(500)
  append('a')
  await settle()
  expect(one.take()).toEqual([0])
  host.leave(3, one, false)
  await settle(750)
  expect(host.state(3)!.handOuts.size).toBe(1)
  await settle(750)
  expect(host.state(3)!.handOuts.size).toBe(0)
})

test('what cannot be encoded fails its call and starts its group again, and the other groups go on', async () => {
  append('a', 'b')
  const other = { ...GROUP, id: 4, name: 'shipping' }
  const [one, two] = [new Member(1, 1), new Member(2, 1)]
  host.join(GROUP, one, 0, [])
  host.join(other, two, 0, [])
  await settle()
  expect([one.take(), two.take()]).toEqual([[0], [0]])
  const [first, second] = [GROUP, other].map(({ id }) => [...host.state(id)!.handOuts.keys()][0]!)
  const call = host.settleTaken(GROUP, [{ fence: first!, offset: 0, outcome: 'failed', delayMs: Number.NaN }])
  host.settle(4, 2, [{ fence: second!, offsets: [0], outcome: 'done' }])
  two.credit.left = 1
  await Promise.all([expect(call).rejects.toMatchObject({ code: 'INTERNAL' }), settle()])
  expect(one.end).toHaveBeenCalledWith(expect.objectContaining({ code: 'LEADER_STARTING' }))
  expect(two.take()).toEqual([1])
  host.join(GROUP, one, 0, [])
  await settle()
  expect(one.take()).toEqual([0])
  expect(logged.splice(0)).toEqual([expect.stringContaining('a change cannot be encoded')])
})

test('a refused proposal is made again', async () => {
  append('a')
  await settle()
  const one = new Member(1, 1)
  host.join(GROUP, one, 0, [])
  await settle()
  const fence = fenceOf()
  at.group.refusal = { type: 'dropped', reason: 'uncommittedBytesMax', message: 'too much' }
  const change = host.settleTaken(GROUP, [{ fence, offset: 0, outcome: 'done' }])
  await settle()
  expect(host.state(3)!.cursor).toBe(0)
  at.group.refusal = undefined
  await settle(250)
  await change
  expect(host.state(3)!.cursor).toBe(1)
})

test('a refusal while another change is under way confirms nothing too early', async () => {
  const one = new Member(1, 10)
  host.join(GROUP, one, 0, [])
  await settle()
  append('a')
  await Promise.resolve()
  at.group.refusal = { type: 'dropped', reason: 'uncommittedBytesMax', message: 'too much' }
  let isConfirmed = false
  void host.release(GROUP, { offsets: [0], drop: true }).then(() => {
    isConfirmed = true
  })
  host.wake(3)
  await settle()
  expect([one.take(), isConfirmed]).toEqual([[0], false])
  at.group.refusal = undefined
  await settle(250)
  expect(isConfirmed).toBe(true)
})

test('an outage behind the handlers holds back new records, and not those that come again', async () => {
  for (let i = 0; i < 18; i++) append(...Array.from({ length: 1_000 }, () => '-'))
  const one = new Member(1, 100_000)
  host.join(GROUP, one, 0, [])
  const settleAll = (outcome: 'failed' | 'done'): void => {
    for (const { fence, records } of [...host.state(3)!.handOuts.values()])
      host.settle(3, 1, [{ fence, offsets: [...records.keys()], outcome }])
  }
  await settle()
  settleAll('failed')
  await settle()
  const state = host.state(3)!
  expect([state.listed.size, state.handedOut, state.stoppedAt]).toEqual([CONSUMER_LIMITS.openMax, 0, 0])
  expect(one.take()).toHaveLength(CONSUMER_LIMITS.openMax)
  await settle(100)
  expect(one.take()).toHaveLength(CONSUMER_LIMITS.openMax)
  settleAll('done')
  await settle()
  expect(one.take()).toHaveLength(18_000 - CONSUMER_LIMITS.openMax)
})

test('records that retention takes while they are being handed out are passed over', async () => {
  append('a', 'b', 'c', 'd')
  const one = new Member(1, 0)
  host.join(GROUP, one, 0, [])
  await settle()
  void at.replica.core.startLogAt(2)
  one.credit.left = 3
  host.wake(3)
  await settle()
  expect([one.take(), host.state(3)!.stoppedAt]).toEqual([[2, 3], 0])
  expect(one.credit.left).toBe(1)
})

test('new records have an entry of their own while others are under way', async () => {
  const one = new Member(1, 10)
  host.join(GROUP, one, 0, [])
  await settle()
  for (const key of ['a', 'b', 'a']) {
    append(key)
    await Promise.resolve()
  }
  expect(at.group.proposals.map(({ frame }) => frame.header.recordCount)).toEqual([1, 0, 1, 0, 1, 0])
  at.group.commit(3)
  expect(one.take()).toEqual([0])
  await settle()
  expect([one.take(), one.credit.left]).toEqual([[1, 2], 7])
})

test('records that are on their way to a member when it leaves go to another one', async () => {
  const [one, two] = [new Member(1, 2), new Member(2, 5)]
  host.join(GROUP, one, 0, [])
  await settle()
  append('a')
  await Promise.resolve()
  host.leave(3, one, true)
  host.join(GROUP, two, 0, [])
  append('b')
  await settle()
  expect(two.take().toSorted()).toEqual([0, 1])
})

test('the members of a deleted group are told, and its state is removed', async () => {
  append('a')
  const one = new Member(1, 1)
  host.join(GROUP, one, 0, [])
  await settle()
  info = 'deleted'
  host.follow()
  await settle()
  expect(one.end.mock.lastCall?.[0].code).toBe('GROUP_DELETED')
  expect(at.machine.consumers.ids()).toEqual([])
})

test('a backlog is read from the log, as far as members have room', async () => {
  for (let i = 0; i < 300; i++) append(...Array.from({ length: 10 }, (_, j) => `k${j}`))
  await settle()
  const one = new Member(1, 4)
  host.join({ ...GROUP, order: 'none', start: [1_005] }, one, 0, [])
  await settle()
  expect(one.take()).toEqual([1_005, 1_006, 1_007, 1_008])
  expect(one.credit.left).toBe(0)
})

test('records that are damaged on every replica hold the group back, which says so once', async () => {
  for (let i = 0; i < 300; i++) append(...Array.from({ length: 10 }, () => '-'))
  await settle()
  const details = { firstOffset: 0, nextOffset: 20 }
  const read = vi
    .spyOn(at.replica.core, 'read')
    .mockRejectedValue(new MillraceError('RANGE_DAMAGED', 'no', { details }))
  const one = new Member(1, 1)
  host.join(GROUP, one, 0, [])
  await settle()
  expect(read).toHaveBeenCalledTimes(1)
  await settle(250)
  expect(read).toHaveBeenCalledTimes(2)
  expect(logged.splice(0)).toEqual([expect.stringMatching(/waits at offset 0 of .*groups seek .* --to 20$/)])
  read.mockRestore()
  await settle(250)
  expect(one.take()).toEqual([0])
})

test('a change is confirmed as soon as it is committed, although the group never rests', async () => {
  append('a')
  const one = new Member(1, 1_000)
  host.join(GROUP, one, 0, [])
  await settle()
  let isConfirmed = false
  void host.release(GROUP, { offsets: [0], drop: false }).then(() => {
    isConfirmed = true
  })
  for (let i = 0; i < 5 && !isConfirmed; i++) {
    append('-')
    await new Promise(resolve => setImmediate(resolve))
    append('-')
    at.group.commit()
  }
  expect(isConfirmed).toBe(true)
})

test('a change waits for the keys of a backlog, since it may be about what they allow', async () => {
  append('a', 'b')
  await settle()
  const one = new Member(1, 1)
  host.join(GROUP, one, 0, [])
  const heard = host.committed(GROUP).then(() => one.take())
  await settle()
  expect(await heard).toEqual([0])
})

const hash = (key: string): number => keyHash(Buffer.from(key))

/** A key that was in partition `from` of 2 and is in partition `to` of 4. */
function keyOf(from: number, to: number): string {
  const keys = Array.from({ length: 100 }, (_, i) => `k${i}`)
  return keys.find(key => partitionOf(hash(key), 2) === from && partitionOf(hash(key), 4) === to)!
}

const GROWTHS = [{ partitions: 2, timestamp: 0 }]
const NOTHING: KeyAnswer = { first: [], later: [], isOver: false }

/** The host leads this partition of four, which were two. */
async function lead(partition: number): Promise<void> {
  at = await PartitionFixture.create(undefined, {}, partition)
  at.group.lead()
  places = new PartitionHistory(4, GROWTHS)
  host = newHost()
}

describe('the pause of a moved key without order', () => {
  const moved = keyOf(0, 1)
  const key = keyIdOf(Buffer.from(moved))
  const unordered: ConsumerGroupInfo = { ...GROUP, order: 'none' }

  /** A member pauses the key, and leaves. */
  async function pause(): Promise<void> {
    info = unordered
    await lead(1)
    append(moved)
    const one = new Member(1, 1)
    host.join(unordered, one, 0, [])
    await settle()
    host.settle(GROUP.id, 1, [{ fence: fenceOf(), offsets: [0], outcome: 'returned', pauses: key }])
    await settle()
    host.leave(GROUP.id, one, true)
    expect(pauseKey).toHaveBeenCalledExactlyOnceWith(0, expect.objectContaining(key))
  }

  test('is sent to its other partition until it has arrived', async () => {
    pauseKey.mockRejectedValueOnce(new Error('no leader')).mockRejectedValueOnce(new Error('no leader'))
    await pause()
    await pass(10_000)
    expect(pauseKey).toHaveBeenCalledTimes(3)
    expect(logged.splice(0)).toEqual([expect.stringMatching(/keeps trying to pause keys .*: no leader/)])
  })

  test('is sent again by a new leader', async () => {
    await pause()
    host = newHost()
    host.join(unordered, new Member(1, 1), 0, [])
    await pass(2_000)
    expect(pauseKey).toHaveBeenCalledTimes(2)
  })

  test('is not sent again after a resume', async () => {
    pauseKey.mockRejectedValueOnce(new Error('no leader'))
    await pause()
    void host.setPaused(unordered, [key], false)
    await pass(5_000)
    expect([pauseKey.mock.calls.length, logged.splice(0).length]).toEqual([1, 1])
  })
})

test('a record of a key that has been in another partition waits until the older ones there are done', async () => {
  await lead(1)
  const moved = keyOf(0, 1)
  append(moved, '-', moved)
  const one = new Member(1, 10)
  answer = { ...NOTHING, first: [hash(moved)] }
  host.join(GROUP, one, 0, [])
  await settle()
  expect(one.take()).toEqual([1])
  await settle(100)
  expect(one.take()).toEqual([])
  expect(questions.at(-1)).toMatchObject({ partition: 0, from: 1, keys: [hash(moved)], times: [expect.any(Number)] })
  answer = NOTHING
  await settle(100)
  expect(one.take()).toEqual([0, 2])
  // An older one may have come there meanwhile.
  answer = { ...NOTHING, first: [hash(moved)] }
  append(moved)
  await settle(100)
  expect(one.take()).toEqual([])
  answer = { ...NOTHING, isOver: true }
  await settle(100)
  expect(one.take()).toEqual([3])
  const asked = questions.length
  append(moved)
  await settle()
  expect([one.take(), questions.length]).toEqual([[4], asked])
})

test('where the other partition has newer records of the key, one record goes at a time', async () => {
  await lead(1)
  const moved = keyOf(0, 1)
  append(moved, moved)
  const one = new Member(1, 10)
  answer = { ...NOTHING, later: [hash(moved)] }
  host.join(GROUP, one, 0, [])
  await settle(100)
  expect(one.take()).toEqual([0])
  answer = { ...NOTHING, first: [hash(moved)] }
  await settle(100)
  expect(one.take()).toEqual([])
})

test('another partition hears for which keys it has to wait', async () => {
  await lead(0)
  const [moved, other] = [keyOf(0, 1), keyOf(1, 3)]
  append(moved)
  await settle()
  const [time] = (await at.replica.core.read(0, 1)).frames.map(({ header }) => header.timestamp)
  const ask = async (times: number, ...keys: readonly string[]): Promise<KeyAnswer> => {
    const question = { partition: 0, from: 1, keys: keys.map(hash), times: keys.map(() => times) }
    const [{ lastFence, ...answered }] = await Promise.all([host.openKeys(GROUP, question), settle()])
    expect(lastFence).toBe(at.replica.machine.consumers.lastFence)
    return answered
  }
  const first = [hash(moved)]
  // Nobody has looked at the records yet.
  expect(await ask(time! + 1, moved)).toEqual({ ...NOTHING, first })
  const one = new Member(1, 1)
  answer = { ...NOTHING, first }
  host.join(GROUP, one, 0, [])
  await settle()
  expect([await ask(time!, moved), one.take()]).toEqual([{ ...NOTHING, first }, []])
  expect(await ask(time! - 1, moved)).toEqual({ ...NOTHING, later: first })
  // This node has not heard yet that the key can be here.
  expect(await ask(time! + 1, other)).toEqual({ ...NOTHING, first: [hash(other)] })
  answer = NOTHING
  await settle(100)
  expect([one.take(), await ask(time! - 1, moved)]).toEqual([[0], { ...NOTHING, first }])
  host.settle(3, 1, [{ fence: fenceOf(), offsets: [0], outcome: 'parked', error: 'no' }])
  await settle()
  nowMs = 100_000
  expect(await ask(time! + 1, moved)).toEqual({ ...NOTHING, first })
  void host.release(GROUP, { offsets: [0], drop: true })
  await settle()
  expect(await ask(time! + 1, moved)).toEqual(NOTHING)
  nowMs += 200_000
  expect(await ask(time! + 1, moved)).toEqual({ ...NOTHING, isOver: true })
  at.group.stepDown('open')
  at.group.hearLeader(2)
  await expect(ask(1, moved)).rejects.toMatchObject({ code: 'NOT_LEADER' })
})

test('callers that come and go do not revoke the permissions of other partitions each time', async () => {
  await lead(0)
  answer = NOTHING
  const asked: number[] = []
  for (const id of [1, 2]) {
    const caller = new Member(id, 1)
    host.join(GROUP, caller, 1_000, [])
    await settle(100)
    host.leave(GROUP.id, caller, true)
    await pass(1_000)
    asked.push(questions.splice(0).length)
  }
  expect(asked.map(count => count > 0)).toEqual([true, false])
})

test('a partition that waits for a key gets the result at once, which else waits for another entry', async () => {
  await lead(0)
  const moved = keyOf(0, 1)
  append(moved)
  const one = new Member(1, 1)
  answer = NOTHING
  host.join(GROUP, one, 0, [])
  await settle(100)
  host.settle(3, 1, [{ fence: fenceOf(), offsets: [0], outcome: 'done' }])
  await settle()
  const ask = (): Promise<KeyAnswer> =>
    host.openKeys(GROUP, { partition: 0, from: 1, keys: [hash(moved)], times: [Number.MAX_SAFE_INTEGER] })
  expect((await Promise.all([ask(), settle()]))[0].first).toEqual([hash(moved)])
  expect((await Promise.all([ask(), settle()]))[0].first).toEqual([])
})

test('after a seek nothing is remembered, and other partitions are told', async () => {
  await lead(1)
  const moved = keyOf(0, 1)
  append(moved)
  const one = new Member(1, 10)
  answer = { ...NOTHING, isOver: true }
  host.join(GROUP, one, 0, [])
  await settle(100)
  expect(one.take()).toEqual([0])
  host.settle(GROUP.id, 1, [{ fence: fenceOf(), offsets: [0], outcome: 'done' }])
  await settle(100)
  answer = { ...NOTHING, first: [hash(moved)] }
  questions.length = 0
  await Promise.all([host.seek(GROUP, 0), settle()])
  await settle(100)
  expect(questions.map(({ partition, keys }) => [partition, keys.length])).toEqual([
    [2, 0],
    [3, 0],
    [0, 0],
  ])
  one.take()
  await settle(2_000)
  expect([one.take(), questions.at(-1)?.partition]).toEqual([[], 0])
  answer = NOTHING
  await settle(100)
  expect(one.take()).toEqual([0])
})

test('it is said why keys wait when the other partition does not answer', async () => {
  await lead(1)
  append(keyOf(0, 1))
  const one = new Member(1, 10)
  host.join(GROUP, one, 0, [])
  for (let i = 0; i < 30; i++) {
    host.noteActivity(3, 1)
    await settle(1_000)
  }
  const warnings = logged.splice(0)
  expect(warnings).toContainEqual(expect.stringMatching(/keys of orders\/1 wait .* partition 0, .*: no leader/))
  expect(new Set(warnings).size).toBe(warnings.length)
  answer = NOTHING
  await settle(1_000)
  expect(one.take()).toEqual([0])
})

test('deathsMax says with how many members a record may be lost until it is parked', async () => {
  info = { ...GROUP, deathsMax: 1 }
  append('a')
  const one = new Member(1, 10)
  host.join(GROUP, one, 0, [])
  await settle()
  host.leave(3, one, false)
  for (let i = 0; i < 8; i++) await settle(1_000)
  const parked = { dueMs: undefined, error: '1 member was lost while it held it' }
  expect([...host.state(3)!.listed]).toMatchObject([[0, parked]])
})

test('a call whose group has not begun here fails when the leadership ends', async () => {
  const failed = vi.fn()
  host.release(GROUP, { offsets: [0], drop: true }).catch(failed)
  await Promise.resolve()
  at.group.stepDown('open')
  at.group.hearLeader(2)
  await settle()
  expect(failed).toHaveBeenCalledWith(expect.objectContaining({ code: 'NOT_LEADER' }))
})

test('a member cannot join a group that was deleted meanwhile', async () => {
  info = 'deleted'
  expect(() => host.join(GROUP, new Member(1, 1), 0, [])).toThrow(expect.objectContaining({ code: 'GROUP_DELETED' }))
  await expect(host.committed(GROUP)).rejects.toMatchObject({ code: 'GROUP_DELETED' })
  await settle()
  expect(at.machine.consumers.ids()).toEqual([])
})

test('nothing is left of a group that is deleted while it begins here', async () => {
  append('a')
  const one = new Member(1, 1)
  host.join(GROUP, one, 0, [])
  await Promise.resolve()
  info = 'deleted'
  host.follow()
  await settle()
  expect(one.end.mock.lastCall?.[0].code).toBe('GROUP_DELETED')
  expect(at.machine.consumers.ids()).toEqual([])
})

test('a group that starts again knows what was handed out before', async () => {
  append('a')
  await settle()
  const [one, two] = [new Member(1, 3), new Member(2, 3)]
  host.join(GROUP, one, 0, [])
  await settle()
  append('b')
  await Promise.resolve()
  // The hand-out of the second record is under way when that of the third one cannot be encoded.
  host.settle(3, 1, [{ fence: fenceOf(), offsets: [0], outcome: 'failed', delayMs: Number.NaN }])
  append('c')
  await Promise.resolve()
  expect(logged.splice(0)).toEqual([expect.stringContaining('cannot be encoded')])
  host.join(GROUP, two, 0, [])
  await settle()
  expect([host.state(3)!.stoppedAt, two.take()]).toEqual([0, [2]])
})

test.each([
  ['a reason of many megabytes', 1, 9_000_000],
  ['16,384 different long reasons', CONSUMER_LIMITS.openMax, 200],
])('%s: an entry has room for it', async (_name, count, length) => {
  for (let i = 0; i < count; i += 1_024) append(...Array.from({ length: Math.min(count, 1_024) }, () => '-'))
  const one = new Member(1, count)
  host.join(GROUP, one, 0, [])
  await settle()
  for (const { fence, records } of host.state(3)!.handOuts.values())
    for (const offset of records.keys())
      host.settle(3, 1, [{ fence, offsets: [offset], outcome: 'parked', error: `${offset} ${'字'.repeat(length)}` }])
  await settle()
  const { listed } = host.state(3)!
  expect([listed.size, listed.get(count - 1)?.error.slice(0, 10)]).toEqual([
    count,
    `${count - 1} 字字字字字字字字`.slice(0, 10),
  ])
})

test('a result that comes while its record is being taken away does not count, and the caller hears of it', async () => {
  append('a', 'b')
  const one = new Member(1, 2)
  host.join(GROUP, one, 1_000, [])
  await settle()
  host.leave(3, one, false)
  nowMs += 900
  host.wake(3)
  await Promise.resolve()
  nowMs += 900
  host.wake(3)
  await Promise.resolve()
  expect(at.group.proposals, 'the lease is over, and its end under way').toHaveLength(1)
  const fence = fenceOf()
  const lost = host.settleTaken(GROUP, [
    { fence, offset: 0, outcome: 'done' },
    { fence, offset: 1 },
  ])
  await settle()
  expect([(await lost).lost.map(({ offset }) => offset), host.state(3)!.isSettled(0)]).toEqual([[0, 1], false])
})

/** Appends records of one stream: 'c' is a control record, 'd' has data. */
function appendToStream(kinds: string): void {
  const set = new RecordSetBuilder()
  for (const kind of kinds)
    set.addToStream({ key: Buffer.from('a'), value: kind === 'c' ? null : 'v', createTime: 0 }, Uint8Array.of(8, 1))
  at.append(batch('', { payload: set.build().bytes, count: kinds.length }))
}

test.for(['new', 'in the log'])('control records that are %s are over at once, also behind a held one', async where => {
  const member = new Member(1, 1)
  if (where === 'new') host.join(GROUP, member, 0, [])
  await settle()
  appendToStream('cdccdc')
  if (where !== 'new') host.join(GROUP, member, 0, [])
  await settle()
  expect(member.take()).toEqual([1])
  expect(host.state(GROUP.id)!.unsettledBelow(6)).toBe(2)
})

test('control records alone wait for an entry as settlements do, also if it is refused and the member leaves', async () => {
  const member = new Member(1, 1)
  host.join(GROUP, member, 0, [])
  await settle()
  appendToStream('cc')
  await settle()
  expect(host.state(GROUP.id)!.cursor).toBe(0)
  host.leave(GROUP.id, member, true)
  at.group.refusal = { type: 'dropped', reason: 'uncommittedBytesMax', message: 'full' }
  await pass(1_500)
  at.group.refusal = undefined
  await pass(500)
  expect([host.state(GROUP.id)!.cursor, member.take()]).toEqual([2, []])
})

test('a call that does not wait gets the record behind more control records than one change ends', async () => {
  appendToStream(`${'c'.repeat(10_000)}d`)
  await settle()
  const member = new Member(1, 1)
  host.join(GROUP, member, 1_000, [])
  const taken = host.committed(GROUP).then(() => member.take())
  await settle()
  expect(await taken).toEqual([10_000])
})

test('the position of a Kafka client stays before control records', async () => {
  appendToStream('dcc')
  await settle()
  const committed = host.commit(GROUP, { offset: 1, metadata: 'mine', term: 1, generation: 1 })
  await settle()
  await committed
  await pass(2_000)
  expect(host.position(GROUP.id)).toEqual({ offset: 1, metadata: 'mine' })
})

test('a leader that steps down does not call results lost, although its successor gives it a read index', async () => {
  vi.spyOn(at.group, 'readIndex').mockImplementation(async () => at.group.term++)
  const answer = host.settleTaken(GROUP, [{ fence: 99, offset: 0, outcome: 'done', results: [] }])
  const refused = expect(answer).rejects.toMatchObject({ code: 'LEADERSHIP_LOST', outcome: 'unknown' })
  await settle()
  await refused
})
