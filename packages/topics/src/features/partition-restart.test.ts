/** A replica that starts again, after any entry, has the state of one that has applied them all, and goes on like it. */
import { MemorySnapshotStore } from '@millrace/log-store/memory'
import { encodePartitionCommand, type NewPartitionCommand } from '@millrace/proto'
import { BIRTH_INDEX } from '@millrace/raft-node'
import { FEATURE_LEVEL, type Frame, type FrameBody, FrameKind } from '@millrace/record'
import { expect, test } from 'vitest'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import { encodeLogStart } from '../partition/log-start.ts'
import { FakeGroup } from '../testing/fake-group.ts'
import { newMachine } from '../testing/partition-fixture.ts'
import { cancelled, scheduled } from '../testing/scheduled.ts'
import { encodeConsumersEntry } from './groups/state/consumer-entry-codec.ts'
import { PartitionMachine } from './partition-machine.ts'

const GROUP = 5
const MIB = 1_048_576

const records = (recordCount: number): Partial<FrameBody> => ({ recordCount })
const logStart = (offset: number): Partial<FrameBody> => ({ kind: FrameKind.logStart, payload: encodeLogStart(offset) })
const command = (change: NewPartitionCommand): Partial<FrameBody> => {
  return { kind: FrameKind.command, payload: encodePartitionCommand(change) }
}
const schedule = (id: string, bytes = 1): Partial<FrameBody> => {
  return { kind: FrameKind.command, payload: scheduled(id, 'x'.repeat(bytes), { delayMs: 1_000n }).payload }
}
const leave = (partition: number, number: bigint): Partial<FrameBody> => {
  return command({ case: 'leave', value: { partition, numbers: [number] } })
}
const left = (number: bigint): Partial<FrameBody> => command({ case: 'left', value: { numbers: [number] } })
const groups = (...changes: Parameters<typeof encodeConsumersEntry>[0]): Partial<FrameBody> => {
  return { kind: FrameKind.cursor, payload: encodeConsumersEntry(changes, FEATURE_LEVEL) }
}

test.each<[string, readonly Partial<FrameBody>[]]>([
  [
    'large entries without records, of which some are removed',
    [schedule('a', MIB), records(1), schedule('b', MIB), records(1), schedule('c', MIB), records(1), logStart(2)],
  ],
  [
    'records that leave for several partitions',
    [
      ...['a', 'b', 'c'].map(id => schedule(id)),
      leave(2, 1n),
      leave(3, 2n),
      leave(2, 3n),
      left(1n),
      left(2n),
      left(3n),
    ],
  ],
  [
    'records that were replaced and cancelled',
    [schedule('a'), schedule('b'), schedule('a'), { kind: FrameKind.command, payload: cancelled('b') }, schedule('b')],
  ],
  [
    'consumer groups, of which one is deleted',
    [
      records(9),
      groups({ group: 1, epoch: 1, open: 0 }, { group: 2, epoch: 1, open: 3 }),
      groups({ group: 2, epoch: 1, starts: [{ member: 7, leaseMs: 0, offsets: [3, 5, 6], locks: [1, 2, 1] }] }),
      groups({ group: 2, epoch: 1, cancels: [5] }),
      logStart(6),
      groups({ group: 1, epoch: 0, close: true }),
    ],
  ],
])('with %s', async (_, bodies) => {
  const source = await FakeGroup.create(GROUP, log => newMachine(log, new MemoryStateStore()))
  const frames = bodies.map(body => source.append(body))
  const store = new MemoryStateStore()
  const running = machineOn(store)
  const restarted: PartitionMachine[] = []
  for (const [at, frame] of frames.entries()) {
    for (const machine of [running, ...restarted]) machine.apply([frame])
    await running.checkpoint()
    restarted.push(machineOn(store.crash(0)), await fromSnapshot(running, frame), replayed(frames.slice(0, at + 1)))
    for (const machine of restarted) expect(machine.stateHash()).toBe(running.stateHash())
  }
})

function machineOn(stateStore: MemoryStateStore): PartitionMachine {
  const base = { index: BIRTH_INDEX, nextOffset: 0 }
  const snapshotStore = new MemorySnapshotStore()
  return new PartitionMachine({ group: GROUP, stateStore, stored: stateStore.load(GROUP), base, snapshotStore })
}

function replayed(frames: readonly Frame[]): PartitionMachine {
  const machine = machineOn(new MemoryStateStore())
  machine.apply(frames)
  return machine
}

async function fromSnapshot(source: PartitionMachine, { header }: Frame): Promise<PartitionMachine> {
  const machine = machineOn(new MemoryStateStore())
  const { index, term, chain, timestamp } = header
  const at = { index, term, chain, timestamp, nextOffset: source.nextOffset, configurationIndex: 1 }
  const content = { configuration: new Uint8Array(0), contentBytes: 1, contentChecksum: 0 }
  await machine.snapshots!.restore({ ...at, ...content }, source.snapshots!.view().content())
  return machine
}
