/**
 * Groups reach the desired members from any configuration and under any leader, even if its catalogue is out of date.
 * Runs on a model of a group that accepts changes like raft-core.
 */
import type { GroupConfiguration, MemberChange, ReplicaPlace } from '@millrace/raft-node'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { DesiredMembers } from '../placement/desired-members.ts'
import { extended, replaced, withoutNodes } from '../placement/desired-members.ts'
import { type NextChange, nextChange } from './next-member-change.ts'

/** Accepts a change only for the current configuration; leaves a joint configuration at once. */
class ModelGroup {
  configuration: GroupConfiguration
  index = 1
  /** Every replica that ever voted. */
  readonly voted = new Set<number>()

  constructor(places: readonly ReplicaPlace[]) {
    const voters = places.map(({ replica }) => replica)
    const joint = { votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false }
    this.configuration = { voters, ...joint, places }
    for (const voter of voters) this.voted.add(voter)
  }

  take({ steps, joining, expectedIndex }: MemberChange): void {
    expect(expectedIndex).toBe(this.index)
    this.index += 1
    const voters = new Set(this.configuration.voters)
    const learners = new Set(this.configuration.learners)
    for (const { kind, id } of steps) {
      voters.delete(id)
      learners.delete(id)
      if (kind === 'addVoter') voters.add(id)
      if (kind === 'addLearner') learners.add(id)
    }
    const known = [...this.configuration.places, ...joining]
    const places = known.filter(({ replica }) => voters.has(replica) || learners.has(replica))
    const lastReplica = Math.max(this.configuration.lastReplica ?? 0, ...known.map(({ replica }) => replica))
    for (const voter of voters) this.voted.add(voter)
    this.configuration = {
      ...this.configuration,
      voters: [...voters],
      learners: [...learners],
      places,
      ...(lastReplica > 0 && { lastReplica }),
    }
  }
}

const FOUNDING: DesiredMembers = {
  replicas: [1, 2, 3].map(node => ({ replica: node, node })),
  nextReplica: 4,
}

interface Circumstances {
  readonly caughtUp?: boolean
  readonly votersMax?: number
  readonly gone?: number
  /** A replica that runs although another one is to take its place on its node. Others have lost their folder. */
  readonly runs?: number
  readonly needsLog?: number
}

/** Another folder has the place of the replica on its node. */
function isLost({ configuration }: ModelGroup, target: DesiredMembers, replica: number): boolean {
  const node = configuration.places.find(place => place.replica === replica)?.node
  return target.replicas.some(place => place.node === node && place.replica > replica)
}

function next(group: ModelGroup, target: DesiredMembers, self: number, circumstances: Circumstances = {}): NextChange {
  const { configuration, index } = group
  const { caughtUp = true, votersMax = Number.POSITIVE_INFINITY, gone, runs, needsLog } = circumstances
  const at = { self, configuration, configurationIndex: index, votersMax }
  return nextChange(target, {
    ...at,
    isCaughtUp: () => caughtUp,
    needsLog: replica => replica === needsLog,
    isActive: replica => replica !== gone && (replica === runs || !isLost(group, target, replica)),
  })
}

/** One step by a leader that knows `target`. */
function step(group: ModelGroup, target: DesiredMembers, self: number, circumstances: Circumstances = {}): NextChange {
  const found = next(group, target, self, circumstances)
  if (found.type === 'change') group.take(found.change)
  return found
}

test.each([
  ['without a successor', withoutNodes(FOUNDING, new Set([1])), [2, 3]],
  ['with a successor', replaced(FOUNDING, 1, 4)!, [2, 3, 4]],
])('a removed voter %s stays a learner while it needs the log', (_, target, voters) => {
  const group = new ModelGroup(FOUNDING.replicas)
  for (let i = 0; i < 2; i++) step(group, target, 2, { needsLog: 1 })
  expect(group.configuration).toMatchObject({ voters, learners: [1] })
  expect(next(group, target, 2, { needsLog: 1 })).toEqual({ type: 'wait' })
  step(group, target, 2)
  expect(group.configuration).toMatchObject({ voters, learners: [] })
  expect(next(group, target, 2)).toEqual({ type: 'settled' })
})

describe('a lost replica', () => {
  const target = replaced(FOUNDING, 2, 2)!

  test('keeps its vote until the new one has caught up; then the vote moves in one step', () => {
    const group = new ModelGroup(FOUNDING.replicas)
    expect(step(group, target, 1)).toMatchObject({
      change: { steps: [{ kind: 'addLearner', id: 4 }], joining: [{ replica: 4, node: 2 }] },
    })
    expect(step(group, target, 1, { caughtUp: false })).toEqual({ type: 'catchUp', replica: 4 })
    expect(group.configuration.voters).toEqual([1, 2, 3])
    step(group, target, 3)
    expect(group.configuration).toMatchObject({ voters: [1, 3, 4], learners: [] })
    expect(next(group, target, 4)).toEqual({ type: 'settled' })
  })

  test('and another one are replaced in the order of their new ids, because a lower id cannot be added after a higher one', () => {
    const group = new ModelGroup(FOUNDING.replicas)
    const both = replaced(target, 1, 1)!
    for (let i = 0; i < 4; i++) step(group, both, 3)
    expect(group.configuration).toMatchObject({ voters: [3, 4, 5], learners: [] })
  })

  test('is replaced by the newest of its successors', () => {
    const group = new ModelGroup(FOUNDING.replicas)
    step(group, target, 1)
    const again = replaced(target, 2, 2)!
    expect(step(group, again, 1).type).toBe('change')
    expect(group.configuration.learners).toEqual([])
    for (let i = 0; i < 3; i++) step(group, again, 1)
    expect(group.configuration).toMatchObject({ voters: [1, 3, 5], learners: [], lastReplica: 5 })
  })
})

test('a replica that runs leaves its node before another one of the group comes to it', () => {
  const back = replaced(replaced(FOUNDING, 2, 4)!, 4, 2)!
  const group = new ModelGroup(FOUNDING.replicas)
  expect(step(group, back, 1, { runs: 2 })).toMatchObject({ what: 'replica 2 is removed' })
  step(group, back, 1)
  expect(group.configuration).toMatchObject({ voters: [1, 3], learners: [5] })
  // It was down when its successor was added.
  const late = new ModelGroup(FOUNDING.replicas)
  step(late, back, 1)
  expect(late.configuration).toMatchObject({ voters: [1, 2, 3], learners: [5] })
  expect(step(late, back, 1, { runs: 2, caughtUp: false })).toMatchObject({ what: 'replica 2 is removed' })
  expect(next(new ModelGroup(FOUNDING.replicas), back, 1, { runs: 2, gone: 3 })).toEqual({ type: 'wait' })
})

test('a replica stays where its node should have a newer one, if it leads or the newer one cannot come any more', () => {
  const back = replaced(replaced(FOUNDING, 1, 4)!, 4, 1)!
  const group = new ModelGroup(FOUNDING.replicas)
  expect(next(group, back, 1, { runs: 1 })).toEqual({ type: 'settled' })
  const more = extended(back, 7)
  step(group, more, 1, { runs: 1 })
  step(group, more, 1, { runs: 1 })
  expect(group.configuration).toMatchObject({ voters: [1, 2, 3, 6] })
  expect(next(group, more, 2, { runs: 1 })).toEqual({ type: 'settled' })
})

test('a replica stays as long as the others could take no entries without it', () => {
  const group = new ModelGroup(FOUNDING.replicas)
  const two = withoutNodes(FOUNDING, new Set([2]))
  expect(next(group, two, 1, { gone: 3 })).toEqual({ type: 'wait' })
  const one = withoutNodes(two, new Set([3]))
  step(group, one, 1, { gone: 3 })
  expect(group.configuration.voters).toEqual([1, 2])
})

test('between two configurations nothing is proposed', () => {
  const group = new ModelGroup(FOUNDING.replicas)
  group.configuration = { ...group.configuration, votersOutgoing: [1, 2, 3] }
  expect(next(group, replaced(FOUNDING, 2, 2)!, 1)).toEqual({ type: 'wait' })
})

test('a leader whose catalogue is older than the configuration leaves it alone', () => {
  const target = replaced(FOUNDING, 2, 2)!
  const group = new ModelGroup(FOUNDING.replicas)
  for (let i = 0; i < 2; i++) step(group, target, 1)
  expect(next(group, FOUNDING, 1)).toEqual({ type: 'wait' })
})

test('a replica that was removed is not added again under its id', () => {
  const group = new ModelGroup(FOUNDING.replicas)
  step(group, withoutNodes(FOUNDING, new Set([3])), 1)
  expect(group.configuration.voters).toEqual([1, 2])
  expect(next(group, FOUNDING, 1)).toMatchObject({ type: 'stuck' })
})

test('a leader that will be removed transfers leadership first', () => {
  const group = new ModelGroup(FOUNDING.replicas)
  const target = withoutNodes(FOUNDING, new Set([1]))
  expect(next(group, target, 1)).toEqual({ type: 'handOver', toNodes: [2, 3] })
  step(group, target, 2)
  expect(group.configuration.voters).toEqual([2, 3])
})

test('a leader that will be removed keeps its vote until its successor has one', () => {
  const target = replaced(FOUNDING, 1, 9)!
  const group = new ModelGroup(FOUNDING.replicas)
  step(group, target, 1)
  expect(step(group, target, 1)).toMatchObject({ change: { steps: [{ kind: 'addVoter', id: 4 }] } })
  expect(group.configuration.voters).toEqual([1, 2, 3, 4])
  expect(next(group, target, 1)).toMatchObject({ type: 'handOver' })
})

describe('with a limit of voters', () => {
  const five = extended(extended(FOUNDING, 4), 5)

  test('replicas above it stay learners until a voter is removed', () => {
    const group = new ModelGroup(FOUNDING.replicas)
    for (let i = 0; i < 2; i++) step(group, five, 1, { votersMax: 3 })
    expect(group.configuration).toMatchObject({ voters: [1, 2, 3], learners: [4, 5] })
    expect(next(group, five, 1, { votersMax: 3 })).toEqual({ type: 'settled' })
    const target = withoutNodes(five, new Set([2]))
    expect(step(group, target, 1, { votersMax: 3, gone: 4 })).toMatchObject({
      change: {
        steps: [
          { kind: 'addVoter', id: 5 },
          { kind: 'remove', id: 2 },
        ],
      },
    })
    expect(group.configuration).toMatchObject({ voters: [1, 3, 5], learners: [4] })
    expect(next(group, target, 1, { votersMax: 3 })).toEqual({ type: 'settled' })
  })

  test('existing voters keep their votes, and removed ones are not replaced', () => {
    const group = new ModelGroup(FOUNDING.replicas)
    for (let i = 0; i < 4; i++) step(group, five, 1)
    expect(group.configuration.voters).toEqual([1, 2, 3, 4, 5])
    const target = extended(withoutNodes(five, new Set([2])), 6)
    for (let i = 0; i < 2; i++) step(group, target, 1, { votersMax: 3 })
    expect(group.configuration).toMatchObject({ voters: [1, 3, 4, 5], learners: [6] })
    expect(next(group, target, 1, { votersMax: 3 })).toEqual({ type: 'settled' })
  })
})

describe('any sequence of desired members', () => {
  const change = fc.record({ kind: fc.constantFrom('replace', 'move', 'add', 'drop'), from: fc.nat(9), to: fc.nat(9) })

  function targetsOf(changes: readonly { kind: string; from: number; to: number }[]): readonly DesiredMembers[] {
    const targets = [FOUNDING]
    for (const { kind, from, to } of changes) {
      const last = targets.at(-1)!
      const node = last.replicas[from % last.replicas.length]!.node
      const free = 10 + to
      const isFree = !last.replicas.some(place => place.node === free)
      if (kind === 'replace') targets.push(replaced(last, node, node)!)
      else if (kind === 'move' && isFree) targets.push(replaced(last, node, free)!)
      else if (kind === 'add' && isFree) targets.push(extended(last, free))
      else if (kind === 'drop') targets.push(withoutNodes(last, new Set([node])))
    }
    return targets
  }

  test('leads to the last ones, even if leaders know only earlier ones', async () => {
    const steps = fc.array(fc.record({ target: fc.nat(100), leader: fc.nat(100), caughtUp: fc.boolean() }), {
      maxLength: 60,
    })
    const limits = fc.constantFrom(Number.POSITIVE_INFINITY, 1, 3, 4)
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 8 }), steps, limits, (changes, schedule, votersMax) => {
        const targets = targetsOf(changes)
        const last = targets.at(-1)!
        const group = new ModelGroup(FOUNDING.replicas)
        // A lost replica leads nothing.
        const leaderOf = (n: number): number | undefined => {
          const able = group.configuration.voters.filter(voter => !isLost(group, last, voter))
          return able[n % able.length]
        }
        fc.pre(leaderOf(0) !== undefined)
        let known = 0
        for (const { target, leader, caughtUp } of schedule) {
          // Targets are added one by one; a leader may know any earlier one.
          known = Math.min(targets.length - 1, Math.max(known, target % (known + 2)))
          const before = group.configuration.voters.length
          step(group, targets[target % (known + 1)]!, leaderOf(leader)!, { caughtUp, votersMax })
          expect(group.configuration.voters.length).toBeGreaterThanOrEqual(Math.min(before, 1))
        }
        let i = 0
        while (step(group, last, leaderOf(i)!, { votersMax }).type !== 'settled' && i < 80) i++
        expect(next(group, last, leaderOf(i)!, { votersMax })).toEqual({ type: 'settled' })
        const members = [...group.configuration.voters, ...group.configuration.learners].sort((a, b) => a - b)
        const desiredReplicas = last.replicas.map(({ replica }) => replica).sort((a, b) => a - b)
        expect(members).toEqual(desiredReplicas)
        expect(group.configuration.voters.length).toBeGreaterThanOrEqual(Math.min(votersMax, desiredReplicas.length))
        if (group.configuration.voters.length < votersMax) expect(group.configuration.learners).toEqual([])
      }),
      { numRuns: 500 },
    )
  })
})
