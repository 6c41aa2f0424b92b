/** An entry that contradicts what a partition knows beside its records ends that part, on all replicas alike. */
import { encodePartitionCommand, type NewPartitionCommand } from '@millrace/proto'
import {
  encodeRecordSet,
  FEATURE_LEVEL,
  type Frame,
  type FrameBody,
  FrameKind,
  RecordSetBuilder,
} from '@millrace/record'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import type { Contradiction } from '../base/contradiction.ts'
import { recordHash } from '../base/record-hash.ts'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import { FakeGroup } from '../testing/fake-group.ts'
import { newMachine, PRODUCER_A } from '../testing/partition-fixture.ts'
import { encodeConsumersEntry } from './groups/state/consumer-entry-codec.ts'
import { ConsumerGroupState } from './groups/state/consumer-group-state.ts'
import { KnownIds } from './ids/known-ids.ts'
import { PartitionMachine } from './partition-machine.ts'

const utf8 = new TextEncoder()

let group: FakeGroup
let machine: PartitionMachine
let heard: Contradiction[]

beforeEach(async () => {
  heard = []
  group = await FakeGroup.create(5, ({ base }) => {
    const onContradiction = (contradiction: Contradiction): void => void heard.push(contradiction)
    return new PartitionMachine({ group: 5, stateStore: new MemoryStateStore(), base, onContradiction })
  })
  machine = group.machine as PartitionMachine
})

function apply(body: Partial<FrameBody>): Frame {
  const frame = group.append(body)
  machine.apply([frame])
  return frame
}

const command = (value: NewPartitionCommand): Frame =>
  apply({ kind: FrameKind.command, payload: encodePartitionCommand(value) })

const schedule = (id: string): Frame => {
  const recordSet = encodeRecordSet([{ key: null, value: id, createTime: 5 }]).bytes
  return command({ case: 'schedule', value: { recordSet, schedules: [{ id, delayMs: 1_000n }] } })
}

const storeWithId = (id: string): Frame => {
  const { bytes: payload } = encodeRecordSet([{ key: null, value: id, createTime: 5, id, idWindowMs: 60_000 }])
  return apply({ kind: FrameKind.records, recordCount: 1, payload })
}

/** Appends what was due. */
const release = (...numbers: readonly number[]): Frame => {
  const builder = new RecordSetBuilder()
  for (const number of numbers) builder.release({ key: null, value: 'due', createTime: 5 }, number)
  return apply({ kind: FrameKind.records, recordCount: numbers.length, payload: builder.build().bytes })
}

const isKnown = (id: string, at: PartitionMachine = machine): boolean =>
  at.ids.get(recordHash(utf8.encode(id), null), 0) !== undefined

const waiting = (at: PartitionMachine = machine): readonly number[] => at.schedules.waiting.rows.after(0, 99)

/** Another replica that applies the whole log. */
async function replayed(): Promise<PartitionMachine> {
  const replica = newMachine(group.log, new MemoryStateStore())
  replica.apply(await group.log.read(group.log.base.index + 1, group.log.end.index + 1, 1e9))
  return replica
}

test('a replica halts at entries of earlier feature levels', () => {
  group.level = 7
  schedule('a')
  expect(() => release(7)).toThrow('records 7 were released but not scheduled')
})

describe('from feature level 8 on', () => {
  test('ids are forgotten, and the other records have come', async () => {
    for (const id of ['a', 'b', 'c']) schedule(id)
    storeWithId('x')
    const { index } = release(1, 7, 2).header
    expect(heard).toEqual([{ part: 'schedules', index, reason: 'records 7 were released but not scheduled' }])
    expect([waiting(), isKnown('x'), machine.nextOffset]).toEqual([[3], false, 4])
    expect(machine.schedules.isInterrupted).toBe(true)
    storeWithId('y')
    expect(isKnown('y')).toBe(true)
    expect((await replayed()).stateHash()).toBe(machine.stateHash())
  })

  test('an error that nobody expects counts, too', async () => {
    schedule('a')
    storeWithId('x')
    vi.spyOn(KnownIds.prototype, 'add').mockImplementationOnce(() => {
      throw new TypeError('undefined is not a function')
    })
    storeWithId('y')
    expect(heard).toMatchObject([{ part: 'schedules', reason: 'undefined is not a function' }])
    expect([isKnown('x'), waiting(), machine.nextOffset]).toEqual([false, [1], 2])
  })

  test('a replica that contradicts alone is like the others when the leader has said what waits', async () => {
    schedule('a')
    storeWithId('x')
    vi.spyOn(KnownIds.prototype, 'add').mockImplementationOnce(() => {
      throw new TypeError('undefined is not a function')
    })
    storeWithId('y')
    expect((await replayed()).stateHash()).not.toBe(machine.stateHash())
    const { rows } = machine.schedules.waiting
    const pages = rows.pagesFrom(0, 9).map(page => ({ ...page, page: BigInt(page.page) }))
    command({ case: 'pages', value: { first: 0n, end: 99n, pages, lastNumber: BigInt(rows.lastNumber) } })
    storeWithId('z')
    const other = await replayed()
    expect(other.stateHash()).toBe(machine.stateHash())
    expect([waiting(other), isKnown('z', other), other.schedules.isInterrupted]).toEqual([[1], true, false])
  })

  test('producers are forgotten, and the records are there', async () => {
    schedule('a')
    const twice = { recordCount: 2, producerId: PRODUCER_A }
    apply(twice)
    const { index } = apply(twice).header
    expect(heard).toMatchObject([{ part: 'producers', index }])
    expect([machine.nextOffset, waiting()]).toEqual([4, [1]])
    apply({ ...twice, sequence: 9 })
    expect((await replayed()).stateHash()).toBe(machine.stateHash())
  })

  test('consumer groups begin again', async () => {
    apply({ recordCount: 2 })
    const open = encodeConsumersEntry([{ group: 1, epoch: 1, open: 1 }], FEATURE_LEVEL)
    apply({ kind: FrameKind.cursor, payload: open })
    vi.spyOn(ConsumerGroupState.prototype, 'apply').mockImplementationOnce(() => {
      throw new TypeError('undefined is not a function')
    })
    apply({ kind: FrameKind.cursor, payload: encodeConsumersEntry([{ group: 1, epoch: 1, seek: 2 }], FEATURE_LEVEL) })
    expect(heard).toMatchObject([{ part: 'groups' }])
    expect([machine.consumers.get(1), machine.consumers.interruptedAt(1)]).toEqual([undefined, { cursor: 1, epoch: 1 }])
  })
})
