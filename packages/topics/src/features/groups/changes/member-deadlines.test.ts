/** Deadlines of members over changes of leaders. Each new leader starts from a checkpoint of the state. */
import { FEATURE_LEVEL } from '@millrace/record'
import { expect, test } from 'vitest'
import { encodeConsumersEntry } from '../state/consumer-entry-codec.ts'
import { PartitionConsumers } from '../state/partition-consumers.ts'
import { GroupLeader } from './group-leader.ts'
import { RETURN_MS, SILENT_MS } from './member-deadlines.ts'

const SETTINGS = { attemptsMax: 10, backoffMinMs: 1_000, backoffMaxMs: 1_000, deathsMax: 3, isPaused: false }
const MEMBER = 7
const STEP_MS = 250

/** A partition with one record, which a member has just taken. */
class Partition {
  timeMs = 1_000_000
  leader: GroupLeader
  #consumers = new PartitionConsumers()
  level: number
  readonly #takenMs = this.timeMs

  constructor(leaseMs: number, level = FEATURE_LEVEL) {
    this.level = level
    this.#apply({ group: 1, epoch: 1, open: 0 })
    this.leader = this.changeLeader()
    this.leader.dispatcher.scan.add(Uint32Array.of(0))
    this.leader.join(MEMBER, leaseMs, [], { left: 1 })
    this.commit()
    this.leader.members.closed(MEMBER)
  }

  get fence(): number {
    return [...this.leader.state.handOuts.keys()][0]!
  }

  changeLeader(): GroupLeader {
    this.#consumers = new PartitionConsumers(this.#consumers.entries())
    const settings = () => ({ ...SETTINGS, storesDeadlines: this.level >= 14 })
    const { timeMs } = this
    this.leader = new GroupLeader({ group: 1, state: this.#consumers.get(1)!, settings, random: () => 0, timeMs })
    this.leader.tick(timeMs)
    return this.leader
  }

  commit(change = this.leader.nextChange()): void {
    if (change !== undefined) this.leader.applied(change, this.#apply(change))
  }

  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      this.timeMs += STEP_MS
      this.leader.tick(this.timeMs)
      this.commit()
    }
  }

  /** Changes the leader at intervals. @returns the time from the hand-out until the member lost the record */
  heldMs(intervalMs: number): number {
    for (let passed = 0; this.leader.state.handedOut > 0; passed += STEP_MS) {
      if (passed > 120_000) return Infinity
      if (passed % intervalMs === 0) this.changeLeader()
      this.pass(STEP_MS)
    }
    return this.timeMs - STEP_MS - this.#takenMs
  }

  #apply(change: Parameters<GroupLeader['applied']>[0]) {
    const at = { index: 1, timeMs: this.timeMs, logStartOffset: 0, nextOffset: 1 }
    return this.#consumers.apply(encodeConsumersEntry([change], this.level), at)![0]!.effect
  }
}

const CASES = [8_000, 60_000, 0].flatMap(leaseMs => [1_000, 4_000, 7_000, 50_000].map(ms => [leaseMs, ms]))

test.each(CASES)(
  'a dead member with a lease of %i ms loses its record under a new leader every %i ms',
  (leaseMs, ms) => {
    const heldMs = new Partition(leaseMs).heldMs(ms)
    expect(heldMs).toBeGreaterThanOrEqual(leaseMs || SILENT_MS)
    expect(heldMs).toBeLessThanOrEqual((leaseMs || SILENT_MS) + RETURN_MS)
  },
)

test('a lease that was extended counts from then under the next leader', () => {
  const partition = new Partition(60_000)
  partition.pass(50_000)
  partition.leader.settlements.settleTaken({ fence: partition.fence, offset: 0 })
  partition.commit()
  partition.pass(20_000)
  expect(partition.heldMs(600_000)).toBe(110_000)
})

test('after each outage a member has time to come back, if it came back after the last one', () => {
  const partition = new Partition(8_000)
  for (let outage = 0; outage < 3; outage++) {
    partition.timeMs += 600_000
    partition.changeLeader()
    partition.pass(RETURN_MS)
    expect(partition.leader.settlements.settleTaken({ fence: partition.fence, offset: 0 })).toBe(true)
    partition.commit()
  }
})

test('a deadline from a clock that was ahead is no longer than the lease', () => {
  const partition = new Partition(8_000)
  partition.timeMs -= 3_600_000
  expect(partition.heldMs(600_000)).toBe(8_000 - 3_600_000)
})

test('a member that comes back is told what it holds only when its deadline is removed', () => {
  const partition = new Partition(0)
  const leader = partition.changeLeader()
  const withDeadline = leader.nextChange()
  leader.join(MEMBER, 0, [partition.fence], { left: 0 })
  partition.commit(withDeadline)
  leader.nextChange()
  leader.refused()
  expect(leader.takeMessages()).toEqual([])
  partition.commit()
  expect(leader.takeMessages()).toMatchObject([{ message: { type: 'holds', offsets: [0] } }])
  partition.pass(40_000)
  expect(partition.heldMs(600_000)).toBe(40_000 + SILENT_MS)
})

test('a leader whose feature level lags also tells a member nothing before its deadline is removed', () => {
  const partition = new Partition(0)
  partition.changeLeader()
  partition.commit()
  partition.level = 13
  const leader = partition.changeLeader()
  leader.join(MEMBER, 0, [partition.fence], { left: 0 })
  partition.pass(1_000)
  expect(leader.takeMessages()).toEqual([])
  partition.level = 14
  partition.commit()
  expect(leader.takeMessages()).toHaveLength(1)
  expect(leader.state.handOuts.get(partition.fence)).not.toHaveProperty('deadline.timeMs')
})

test('below feature level 14 nothing is stored or withheld, and each leader begins a lease again', () => {
  expect(new Partition(8_000, 13).heldMs(4_000)).toBe(Infinity)
  const partition = new Partition(0, 13)
  partition.changeLeader().join(MEMBER, 0, [partition.fence], { left: 0 })
  expect(partition.leader.takeMessages()).toHaveLength(1)
})
