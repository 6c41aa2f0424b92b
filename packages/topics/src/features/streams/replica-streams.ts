/** Connects the streams of a partition to its replica. */
import { RecordSetSchema, StreamStateSchema } from '@millrace/proto'
import { crc32, MillraceError, type TimelineStart } from '@millrace/record'
import { confirmLeader } from '../../base/leader-entries.ts'
import type { MemoryAccount, TakeMemory } from '../../memory/memory-account.ts'
import type { CoreMachine } from '../../partition/core-machine.ts'
import type { CoreReplica } from '../../partition/core-replica.ts'
import type { AppendToPartition } from '../../partition/partition.ts'
import type { KeyReads } from '../keys/key-reads.ts'
import type { PartitionKeys } from '../keys/partition-keys.ts'
import { leaseBytes, type OpenLeases } from './open-leases.ts'
import { PartitionStreams } from './partition-streams.ts'

/** What streams need of their partition. */
export interface StreamsParts {
  readonly replica: CoreReplica<CoreMachine & { readonly leases: OpenLeases }>
  readonly append: AppendToPartition
  readonly keys: PartitionKeys
  readonly reads: Pick<KeyReads, 'read'>
  readonly memory: Pick<MemoryAccount, 'isOverShare'> | undefined
  readonly takeMemory: TakeMemory
  readonly timeMs: () => number
  readonly timelines: () => readonly TimelineStart[]
}

export function streamsOfReplica(parts: StreamsParts): PartitionStreams {
  const { replica, append, keys, reads, memory, takeMemory, timeMs, timelines } = parts
  const { machine, handle, name } = replica
  const { clock } = keys.node
  const otherTerm = (): MillraceError => new MillraceError('LEADER_STARTING', `${name} has had an election; try again`)
  return new PartitionStreams({
    clock,
    timeMs,
    refusal: () => replica.level.refusal(RecordSetSchema.field.streamStates) ?? keys.refusal,
    isShortOfMemory: () => memory?.isOverShare('streams') === true,
    term: () => replica.term,
    logStartOffset: () => replica.logStartOffset,
    highWatermark: () => replica.highWatermark,
    leases: () => machine.leases.all,
    admitLease: stream => {
      replica.level.assert(StreamStateSchema.field.leaseMs)
      return takeMemory({ bytes: leaseBytes(stream), what: 'streams with leases', code: 'THROTTLED' })
    },
    warn: message => keys.node.log({ level: 'warn', group: replica.group, message: `${name}: ${message}` }),
    acceptedOffset: () => machine.acceptedOffset,
    restoredEnd: () => timelines().at(-1)?.offset ?? 0,
    newest: key => keys.latestOfStream(key),
    at: offset => keys.recordAt(offset),
    readKey: (key, fromOffset, bytesMax) => reads.read(key, fromOffset, bytesMax),
    giveWay: () => new Promise(resolve => clock.nextTurn(resolve)),
    settled: () => machine.inFlight.covering(machine.acceptedOffset - 1)?.ended,
    notLeading: term => replica.appendRefusal() ?? (replica.term === term ? undefined : otherTerm()),
    confirm: () => confirmLeader(handle, name),
    propose: ({ bytes: payload, count, codec }, done) =>
      append({ payload, payloadCrc: crc32(payload), codec, count }, done),
  })
}
