/** What an erasure needs of its partition. */
import type { TakeMemory } from '../../memory/memory-account.ts'
import type { CoreMachine } from '../../partition/core-machine.ts'
import type { CoreReplica } from '../../partition/core-replica.ts'
import type { LostRanges } from '../../partition/lost-ranges.ts'
import type { AppendToPartition } from '../../partition/partition.ts'
import type { FoldRule } from '../compaction/fold-state.ts'
import type { PartitionGroups } from '../groups/leader/partition-groups.ts'
import type { PartitionConsumers } from '../groups/state/partition-consumers.ts'
import type { KeyReads } from '../keys/key-reads.ts'
import type { ResultsHost } from '../results/leader/results-host.ts'
import type { PartitionResults } from '../results/state/partition-results.ts'
import type { ScheduleHost } from '../schedules/leader/schedule-host.ts'
import type { ErasureState } from './erasure-state.ts'

export interface ErasedPartition {
  readonly core: ErasedReplica
  readonly append: AppendToPartition
  readonly takeMemory: TakeMemory
  readonly losses: Pick<LostRanges, 'isGivenUp'>
  readonly keys: Pick<KeyReads, 'latest'>
  readonly groups: Pick<PartitionGroups, 'openRecords' | 'withPausedKeys' | 'host'>
  readonly schedules: Pick<ScheduleHost, 'size' | 'findMatching' | 'cancelMatching'>
  readonly results: Pick<ResultsHost, 'flows'>
  /** Told of each erasing tombstone just before it is proposed, because the key may name a stream. */
  readonly streams: { erased(key: Uint8Array, stored: Promise<unknown>): void }
}

type Records = 'read' | 'logStartOffset' | 'highWatermark' | 'compactedBelow'

interface ErasedReplica extends Pick<CoreReplica, 'partition' | 'name' | 'handle' | 'level' | Records> {
  readonly machine: ErasedMachine
}

interface ErasedMachine extends Pick<CoreMachine, 'logStartOffset'> {
  readonly erasures: ErasureState
  readonly fold: FoldRule
  readonly consumers: PartitionConsumers
  readonly results: Pick<PartitionResults, 'tables'>
}
