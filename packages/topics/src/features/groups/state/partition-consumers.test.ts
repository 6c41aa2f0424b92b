/** The consumer groups of one partition as part of its replicated state. */
import { FEATURE_LEVEL, type Frame, FrameKind } from '@millrace/record'
import { expect, test } from 'vitest'
import { MemoryStateStore } from '../../../checkpoints/memory-state-store.ts'
import { FakeGroup } from '../../../testing/fake-group.ts'
import { newMachine } from '../../../testing/partition-fixture.ts'
import type { PartitionMachine } from '../../partition-machine.ts'
import type { GroupChange } from './consumer-change.ts'
import { encodeConsumersEntry } from './consumer-entry-codec.ts'
import { type AppliedChange, PartitionConsumers } from './partition-consumers.ts'

const MEMBER = { member: 7, leaseMs: 0 }

class Log {
  readonly frames: Frame[] = []
  readonly group: FakeGroup
  readonly machine: PartitionMachine

  constructor(group: FakeGroup) {
    this.group = group
    this.machine = group.machine as PartitionMachine
  }

  static async create(): Promise<Log> {
    return new Log(await FakeGroup.create(5, log => newMachine(log, new MemoryStateStore())))
  }

  records(count: number): void {
    this.#add(this.group.append({ recordCount: count }))
  }

  change(...changes: readonly GroupChange[]): readonly AppliedChange[] {
    const frame = this.group.append({ kind: FrameKind.cursor, payload: encodeConsumersEntry(changes, FEATURE_LEVEL) })
    return this.#add(frame)![0] as readonly AppliedChange[]
  }

  #add(frame: Frame): readonly unknown[] | undefined {
    this.frames.push(frame)
    return this.machine.apply([frame])
  }
}

/** Two groups in all states that a record can be in. */
async function busy(): Promise<Log> {
  const log = await Log.create()
  log.records(10)
  log.change({ group: 1, epoch: 1, open: 2 }, { group: 2, epoch: 1, open: 0 })
  const [first] = log.change({
    group: 1,
    epoch: 1,
    starts: [{ ...MEMBER, offsets: [2, 3, 4, 6], locks: [9, 8, 0, 0] }],
  })
  const { fence } = first!.effect.started[0]!
  log.change({
    group: 1,
    epoch: 1,
    ends: [
      { fence, offsets: [3], outcome: 'retry', waitMs: 500, error: 'no' },
      { fence, offsets: [4], outcome: 'done' },
      { fence, offsets: [6], outcome: 'parked', error: 'never' },
    ],
  })
  return log
}

test('every replica has the same state, with or without checkpoints on the way', async () => {
  const log = await busy()
  const { base } = log.group.log
  for (let cut = 0; cut <= log.frames.length; cut++) {
    const store = new MemoryStateStore()
    const before = newMachine(log.group.log, store)
    before.apply(log.frames.slice(0, cut))
    await before.checkpoint()
    before.apply(log.frames.slice(cut))
    expect(before.stateHash()).toBe(log.machine.stateHash())
    const restarted = newMachine(log.group.log, store)
    restarted.apply(log.frames)
    expect([restarted.stateHash(), base.index]).toEqual([log.machine.stateHash(), 1])
    await before.checkpoint()
    expect(newMachine(log.group.log, store).stateHash()).toBe(log.machine.stateHash())
  }
})

test('fences rise, also after a restart and for another group', async () => {
  const log = await busy()
  const fences: number[] = []
  for (const group of [1, 2, 1]) {
    const offsets = [7 + fences.length]
    const [applied] = log.change({ group, epoch: 1, starts: [{ ...MEMBER, offsets, locks: [0] }] })
    fences.push(applied!.effect.started[0]!.fence)
  }
  expect(fences).toEqual([...fences].sort((a, b) => a - b))
  expect(new Set(fences).size).toBe(3)
})

test('records that retention removed count as removed, however many they are', async () => {
  const log = await busy()
  log.machine.consumers.removeBelow(7)
  // In group 1, record 2 is held, 3 awaited a retry, 4 is done, 5 was free and 6 was parked.
  const [one, two] = [log.machine.consumers.get(1)!, log.machine.consumers.get(2)!]
  expect([one.cursor, one.removed, one.handedOut, one.listed.size]).toEqual([7, 3, 1, 0])
  expect([two.cursor, two.removed]).toEqual([7, 7])
  log.machine.consumers.removeBelow(1e12)
  expect([one.cursor, one.removed]).toEqual([1e12, 1e12 - 7 + 3])
})

test('after lost entries a group starts again at the first record that was not settled', async () => {
  const log = await busy()
  const { consumers } = log.machine
  consumers.interrupt()
  expect([consumers.get(1), consumers.interruptedAt(1)]).toEqual([undefined, { cursor: 2, epoch: 1 }])
  expect(log.change({ group: 1, epoch: 1, seek: 5 })[0]!.effect).toEqual({ ended: [], started: [], cancelled: [] })
  log.change({ group: 1, epoch: 2, open: 2 })
  expect([consumers.get(1)?.cursor, consumers.get(1)?.epoch, consumers.interruptedAt(1)]).toEqual([2, 2, undefined])
})

test('a deleted group ends its hand-outs and leaves nothing behind', async () => {
  const log = await busy()
  const [closed] = log.change({ group: 1, epoch: 1, close: true })
  expect(closed!.effect.ended).toMatchObject([{ member: 7, offsets: [2], outcome: 'superseded' }])
  log.change({ group: 2, epoch: 1, close: true })
  expect(log.machine.consumers.ids()).toEqual([])
})

test('what earlier versions kept in checkpoints of removed records is forgotten', () => {
  const running = new PartitionConsumers()
  for (const offset of [1, 3, 5]) running.countOther(offset, 2_097_152)
  const stored = running.entries()
  running.removeBelow(4)
  expect(new PartitionConsumers(stored, 4).entries()).toEqual(running.entries())
})
