import { AssignerProtocol } from 'kafkajs'
import { describe, expect, test } from 'vitest'
import { KafkaError } from '../messages/error-codes.ts'
import { ClassicGroup } from './classic-group.ts'
import type { JoinRequest, JoinResponse, SyncResponse } from './group-member.ts'

const SESSION_MS = 10_000
const REBALANCE_MS = 30_000
/** Those of another coordinator are below. */
const FIRST_GENERATION = 100
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

/** Members that do as clients do, on a clock that the test moves. */
class World {
  nowMs = 0
  #ids = 0
  #generation = FIRST_GENERATION
  readonly group: ClassicGroup
  readonly gone: string[] = []

  constructor(gatherMs = 0) {
    this.group = new ClassicGroup({
      gatherMs,
      newMemberId: client => `${client}-${++this.#ids}`,
      isOwnId: id => !id.startsWith('old'),
      nextGeneration: () => ++this.#generation,
      firstGeneration: FIRST_GENERATION,
      onGone: id => this.gone.push(id),
    })
  }

  /** Moves the clock as the owner of a group does. */
  pass(ms: number): void {
    const untilMs = this.nowMs + ms
    while (this.group.nextMs <= untilMs) {
      this.nowMs = Math.max(this.nowMs, this.group.nextMs)
      this.group.tick(this.nowMs)
    }
    this.nowMs = untilMs
  }

  join(clientId: string, rest: Partial<JoinRequest> = {}): JoinResponse[] {
    const answers: JoinResponse[] = []
    const request: JoinRequest = {
      memberId: '',
      instanceId: null,
      clientId,
      address: '127.0.0.1',
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: REBALANCE_MS,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.from(clientId) }],
      needsId: false,
      maySkipAssignment: false,
      ...rest,
    }
    this.group.join(request, this.nowMs, answer => answers.push(answer))
    return answers
  }

  sync(joined: JoinResponse, assignments: Readonly<Record<string, string>> = {}): SyncResponse[] {
    const answers: SyncResponse[] = []
    const request = {
      memberId: joined.memberId,
      instanceId: null,
      generation: joined.generation,
      protocolType: 'consumer',
      protocol: joined.protocol,
      assignments: Object.entries(assignments).map(([memberId, value]) => {
        return { memberId, assignment: Buffer.from(value) }
      }),
    }
    this.group.sync(request, this.nowMs, answer => answers.push(answer))
    return answers
  }

  heartbeat({ memberId, generation }: JoinResponse): KafkaError {
    return this.group.heartbeat({ memberId, instanceId: null, generation }, this.nowMs)
  }

  /** A group with these members, each of which reads a partition of its own. */
  stable(...clients: readonly string[]): JoinResponse[] {
    const first = this.join(clients[0]!)
    const joined = clients.slice(1).reduce<JoinResponse[][]>(
      (all, client) => {
        const known = all.map(answers => answers.at(-1)!)
        const next = this.join(client)
        const again = known.map((answer, at) => this.join(clients[at]!, { memberId: answer.memberId }))
        return [...again, next]
      },
      [first],
    )
    const answers = joined.map(each => each.at(-1)!)
    const leader = answers.find(({ memberId, leader: id }) => memberId === id)!
    const parts = Object.fromEntries(answers.map(({ memberId }, at) => [memberId, `partition ${at}`]))
    for (const answer of answers) this.sync(answer, answer === leader ? parts : {})
    expect(this.group.state).toBe('Stable')
    return answers
  }
}

test('members share one generation, and get what its leader gives them', () => {
  const world = new World()
  const [a] = world.join('a')
  expect(a).toMatchObject({ error: KafkaError.NONE, generation: 101, leader: 'a-1', members: [{ memberId: 'a-1' }] })
  const b = world.join('b')
  expect([b, world.heartbeat(a!)]).toEqual([[], KafkaError.REBALANCE_IN_PROGRESS])
  const [again] = world.join('a', { memberId: 'a-1' })
  expect(again).toMatchObject({ generation: 102, leader: 'a-1' })
  expect(again!.members.map(({ memberId, metadata }) => [memberId, text(metadata)])).toEqual([
    ['a-1', 'a'],
    ['b-2', 'b'],
  ])
  expect(b).toMatchObject([{ generation: 102, leader: 'a-1', members: [] }])
  const waiting = world.sync(b[0]!)
  expect(waiting).toEqual([])
  const own = world.sync(again!, { 'a-1': 'one', 'b-2': 'two' })
  expect([...own, ...waiting].map(({ assignment }) => text(assignment))).toEqual(['one', 'two'])
  expect(world.group.state).toBe('Stable')
})

test('a new member that can is told its id first, so that a second attempt is no second member', () => {
  const world = new World()
  const [told] = world.join('a', { needsId: true })
  expect(told).toMatchObject({ error: KafkaError.MEMBER_ID_REQUIRED, memberId: 'a-1' })
  expect(world.group.members).toEqual([])
  expect(world.join('a', { needsId: true, memberId: 'a-1' })).toMatchObject([{ generation: 101 }])
})

test('members of another coordinator join again with their ids', () => {
  const world = new World()
  const old = { memberId: 'old-9', instanceId: null, generation: 7 }
  expect(world.group.heartbeat(old, world.nowMs)).toBe(KafkaError.REBALANCE_IN_PROGRESS)
  expect(world.group.checkCommit(old, world.nowMs)).toBe(KafkaError.NONE)
  const attempts = [1, 2].map(() => world.join('a', { memberId: 'old-9', needsId: true }))
  expect(attempts).toMatchObject([[{ memberId: 'old-9', generation: 101 }], [{ memberId: 'old-9', generation: 101 }]])
  expect(world.group.members).toHaveLength(1)
  expect(world.group.heartbeat(old, world.nowMs)).toBe(KafkaError.ILLEGAL_GENERATION)
})

test('workers that come from another coordinator wait a session for each other, and new ones do not', () => {
  const world = new World()
  const first = world.join('a', { memberId: 'old-1', protocolType: 'connect' })
  world.pass(SESSION_MS - 1)
  const second = world.join('b', { memberId: 'old-2', protocolType: 'connect' })
  expect([first, second]).toEqual([[], []])
  world.pass(1)
  expect([first, second]).toMatchObject([[{ generation: 101, members: [{}, {}] }], [{ generation: 101 }]])
  expect(new World().join('a', { protocolType: 'connect' })).toMatchObject([{ generation: 101 }])
})

test('a client that asks twice gets the same answer twice', () => {
  const world = new World()
  const [a] = world.stable('a', 'b')
  const attempts = [1, 2].map(() => world.join('a', { memberId: a!.memberId }))
  expect(attempts).toEqual([[], []])
  const [b] = world.join('b', { memberId: 'b-2' })
  const answer = { error: KafkaError.NONE, generation: b!.generation, leader: a!.memberId }
  expect(attempts).toMatchObject([[answer], [answer]])
  const syncs = [1, 2].map(() => world.sync(b!))
  world.sync(attempts[0]![0]!, { [b!.memberId]: 'its own' })
  expect(syncs.flat().map(({ error, assignment }) => [error, text(assignment)])).toEqual([
    [KafkaError.NONE, 'its own'],
    [KafkaError.NONE, 'its own'],
  ])
})

test('the first member waits a moment for the others of its service', () => {
  const world = new World(500)
  const joined = ['a', 'b', 'c'].map(client => world.join(client))
  world.pass(499)
  expect(joined.flat()).toEqual([])
  world.pass(1)
  expect(joined.flat().map(({ generation }) => generation)).toEqual([101, 101, 101])
})

describe('members that are lost', () => {
  test('a silent one is given up when its session ends, and the others share its work', () => {
    const world = new World()
    const [a, b] = world.stable('a', 'b')
    world.pass(SESSION_MS - 1)
    expect(world.heartbeat(a!)).toBe(KafkaError.NONE)
    world.pass(1)
    expect(world.heartbeat(a!)).toBe(KafkaError.REBALANCE_IN_PROGRESS)
    expect(world.heartbeat(b!)).toBe(KafkaError.UNKNOWN_MEMBER_ID)
    expect(world.join('a', { memberId: a!.memberId })).toMatchObject([{ leader: a!.memberId, members: [{}] }])
  })

  test('one that leaves is gone at once', () => {
    const world = new World()
    const [a, b] = world.stable('a', 'b')
    expect(world.group.leave(b!.memberId, null, world.nowMs)).toBe(KafkaError.NONE)
    expect(world.heartbeat(a!)).toBe(KafkaError.REBALANCE_IN_PROGRESS)
    expect(world.group.leave(b!.memberId, null, world.nowMs)).toBe(KafkaError.UNKNOWN_MEMBER_ID)
    expect(world.join('b', { memberId: b!.memberId })).toMatchObject([{ error: KafkaError.UNKNOWN_MEMBER_ID }])
  })

  test('one that does not join again in time is left out, although it says that it is alive', () => {
    const world = new World()
    const [a] = world.stable('a')
    const b = world.join('b')
    for (let passed = 0; passed < REBALANCE_MS; passed += 1_000) {
      expect(b).toEqual([])
      expect(world.heartbeat(a!)).toBe(KafkaError.REBALANCE_IN_PROGRESS)
      world.pass(1_000)
    }
    expect(b).toMatchObject([{ generation: 102, leader: 'b-2' }])
    expect(world.heartbeat(a!)).toBe(KafkaError.UNKNOWN_MEMBER_ID)
  })

  test('a leader that never divides the partitions does not hold up the others', () => {
    const world = new World()
    const joined = world.stable('a', 'b')
    const again = joined.map(({ memberId }, at) => world.join(at === 0 ? 'a' : 'b', { memberId }))
    const leader = again.flat().find(({ memberId, leader: id }) => memberId === id)!
    const other = again.flat().find(({ memberId }) => memberId !== leader.memberId)!
    const waiting = world.sync(other)
    for (let passed = 0; passed < REBALANCE_MS; passed += 1_000) {
      world.heartbeat(leader)
      world.pass(1_000)
    }
    expect(waiting).toMatchObject([{ error: KafkaError.REBALANCE_IN_PROGRESS }])
    expect(world.heartbeat(leader)).toBe(KafkaError.UNKNOWN_MEMBER_ID)
  })
})

test('a member with a name goes on where it was when it is restarted, and its old process is shut out', () => {
  const world = new World()
  const named = { instanceId: 'one' }
  const [old] = world.join('a', named)
  world.sync(old!, { [old!.memberId]: 'mine' })
  const [restarted] = world.join('a', named)
  expect(restarted).toMatchObject({ error: KafkaError.NONE, generation: old!.generation })
  expect(restarted!.leader).not.toBe(restarted!.memberId)
  expect(world.sync(restarted!).map(({ assignment }) => text(assignment))).toEqual(['mine'])
  const position = { memberId: old!.memberId, instanceId: 'one', generation: old!.generation }
  expect(world.group.heartbeat(position, world.nowMs)).toBe(KafkaError.FENCED_INSTANCE_ID)
})

describe('two members with names', () => {
  const says = (userData: string, topics = ['orders'], names = ['range']) => {
    const metadata = AssignerProtocol.MemberMetadata.encode({ version: 0, topics, userData: Buffer.from(userData) })
    return { protocols: names.map(name => ({ name, metadata })), maySkipAssignment: true }
  }

  function stable(names = ['range']) {
    const world = new World(1)
    const joins = ['one', 'two'].map(instanceId => world.join('a', { instanceId, ...says('7', ['orders'], names) }))
    world.pass(1)
    const [leader, other] = joins.map(([answer]) => answer!)
    world.sync(leader!, { [leader!.memberId]: 'first', [other!.memberId]: 'second' })
    return { world, leader: leader!, other: other! }
  }

  test('a restart that says another generation takes partitions from nobody', () => {
    const { world, leader } = stable()
    const [back] = world.join('a', { instanceId: 'two', ...says('-1') })
    expect(back).toMatchObject({ generation: leader.generation, leader: leader.memberId, skipAssignment: false })
    expect(world.heartbeat(leader)).toBe(KafkaError.NONE)
    expect(world.sync(back!).map(({ assignment }) => text(assignment))).toEqual(['second'])
  })

  test('a restarted leader hears that it leads, with all members, and divides nothing', () => {
    const { world, other } = stable()
    const [back] = world.join('a', { instanceId: 'one', ...says('-1') })
    expect(back).toMatchObject({ leader: back!.memberId, skipAssignment: true, members: [{}, {}] })
    expect(world.sync(back!).map(({ assignment }) => text(assignment))).toEqual(['first'])
    expect(world.heartbeat(other)).toBe(KafkaError.NONE)
    // It has seen a new partition.
    world.join('a', { instanceId: 'one', memberId: back!.memberId, ...says('-1') })
    expect(world.heartbeat(other)).toBe(KafkaError.REBALANCE_IN_PROGRESS)
  })

  test.each([
    ['other topics', says('-1', ['orders', 'refunds']), KafkaError.REBALANCE_IN_PROGRESS],
    ['another way to divide them', says('-1', ['orders'], ['sticky']), KafkaError.REBALANCE_IN_PROGRESS],
    ['a preference that does not win', says('-1', ['orders'], ['sticky', 'range']), KafkaError.NONE],
  ])('a restart with %s', (_, request, error) => {
    const { world, leader } = stable(['range', 'sticky'])
    world.join('a', { instanceId: 'two', ...request })
    expect(world.heartbeat(leader)).toBe(error)
  })

  test('a name that nobody has is unknown, and an old process commits nothing under any coordinator', () => {
    const { world, leader } = stable()
    const { memberId, generation } = leader
    expect(world.group.heartbeat({ memberId, instanceId: 'three', generation }, 1)).toBe(KafkaError.UNKNOWN_MEMBER_ID)
    expect(world.group.leave(memberId, 'three', 1)).toBe(KafkaError.UNKNOWN_MEMBER_ID)
    const old = { memberId: 'old-9', instanceId: 'one', generation: 7 }
    expect(world.group.checkCommit(old, 1)).toBe(KafkaError.FENCED_INSTANCE_ID)
  })
})

test('who has no way to divide partitions in common with the others is refused', () => {
  const world = new World()
  world.stable('a')
  const other = { protocols: [{ name: 'sticky', metadata: new Uint8Array(0) }] }
  for (const rest of [other, { protocolType: 'connect' }, { protocols: [] }])
    expect(world.join('b', rest)).toMatchObject([{ error: KafkaError.INCONSISTENT_GROUP_PROTOCOL }])
})

test('only members of the present generation commit; tools may when there are none', () => {
  const world = new World()
  const tool = { memberId: '', instanceId: null, generation: -1 }
  expect(world.group.checkCommit(tool, world.nowMs)).toBe(KafkaError.NONE)
  const [a] = world.stable('a')
  const own = { memberId: a!.memberId, instanceId: null, generation: a!.generation }
  expect(world.group.checkCommit(own, world.nowMs)).toBe(KafkaError.NONE)
  expect(world.group.checkCommit({ ...own, generation: FIRST_GENERATION }, world.nowMs)).toBe(
    KafkaError.ILLEGAL_GENERATION,
  )
  expect(world.group.checkCommit(tool, world.nowMs)).toBe(KafkaError.UNKNOWN_MEMBER_ID)
})

test('everybody who waits is told when another node coordinates the group', () => {
  const world = new World(500)
  const waiting = world.join('a')
  world.group.close(KafkaError.NOT_COORDINATOR)
  expect(waiting).toMatchObject([{ error: KafkaError.NOT_COORDINATOR }])
  expect(world.group.isEmpty).toBe(true)
})

test('every id is reported once when it goes, in whatever way', () => {
  const world = new World()
  world.join('replaced', { instanceId: 'one' })
  world.join('silent', { instanceId: 'one' })
  world.join('unused', { needsId: true, sessionTimeoutMs: 1_800_000 })
  world.pass(REBALANCE_MS + SESSION_MS)
  for (const client of ['left', 'expelled', 'closed']) world.join(client, { needsId: client !== 'expelled' })
  world.group.leave('left-4', null, world.nowMs)
  world.group.expel(['expelled-5'], world.nowMs)
  world.group.close(KafkaError.NOT_COORDINATOR)
  expect(world.gone.toSorted()).toEqual(['closed-6', 'expelled-5', 'left-4', 'one-1', 'one-2', 'unused-3'])
})

test('a member to which the leader gives nothing does not keep what it had', () => {
  const world = new World()
  const [a, b] = world.stable('a', 'b')
  const leading = world.join('a', { memberId: a!.memberId })
  const [following] = world.join('b', { memberId: b!.memberId })
  world.sync(leading[0]!, { [a!.memberId]: 'all' })
  expect(world.sync(following!).map(({ assignment }) => text(assignment))).toEqual([''])
})

test('only the newest joins of a member wait', () => {
  const world = new World()
  const [a] = world.stable('a', 'b')
  const attempts = Array.from({ length: 10 }, () => world.join('a', { memberId: a!.memberId }))
  expect(attempts.flat().map(({ error }) => error)).toEqual(Array(6).fill(KafkaError.REBALANCE_IN_PROGRESS))
})
