/** What consumer groups need of their partition, and of other partitions. */
import type { AddressedRecords } from '@millrace/proto'
import type { FrameRecords } from '@millrace/record'
import type { ConsumerGroupInfo } from '../../../catalogue/consumer-group-info.ts'
import type { CoreMachine } from '../../../partition/core-machine.ts'
import type { CoreReplica } from '../../../partition/core-replica.ts'
import type { GroupOutbox } from '../changes/job-results.ts'
import type { KeyAnswer, KeyQuery } from '../dispatch/moved-keys.ts'
import type { JobsInTransit } from '../state/jobs-in-transit.ts'
import type { ErasedKeys, LettersInTransit } from '../state/letters-in-transit.ts'
import type { PartitionConsumers } from '../state/partition-consumers.ts'
import type { PausedKey } from '../tables/paused-keys.ts'

type Names = 'topic' | 'partition' | 'group' | 'name'
type Leadership = 'handle' | 'leading' | 'level'
type Records = 'read' | 'logStartOffset' | 'trimOffset' | 'highWatermark' | 'compactedBelow'

export interface GroupsReplica extends Pick<CoreReplica, Names | Leadership | Records> {
  readonly machine: GroupsMachine
}

export interface GroupsMachine extends Pick<CoreMachine, 'logStartOffset' | 'losses'> {
  readonly consumers: PartitionConsumers
  readonly results: ResultsOfJobs
  readonly erasures: RemovedRecords
}

/** The state of the outbox and the flows. `PartitionResults` implements it. */
export interface ResultsOfJobs {
  /** Whether the partition tracks jobs of flows. */
  readonly hasFlowJobs: boolean
  readonly inTransit: JobsInTransit
  readonly letters: Pick<LettersInTransit, 'of' | 'targetOfErased'>
  hasCapacityFor(targets: readonly AddressedRecords[], group?: number, isNodeCrowded?: boolean): boolean
  hasCapacityForLetter(
    target: Pick<AddressedRecords, 'topic' | 'topicId' | 'partition'>,
    isNodeCrowded?: boolean,
  ): boolean
  readonly counted: { readonly has: GroupOutbox['hasCounted'] }
}

/** The erased and compacted records. `ErasureState` implements it. */
export interface RemovedRecords extends ErasedKeys {
  isRemoved(records: FrameRecords, offset: number): boolean
}

export interface GroupPeers {
  /** Asks another partition which keys must wait for older records there. Served by `ConsumerHost.openKeys`. */
  openKeys(group: ConsumerGroupInfo, question: KeyQuery): Promise<KeyAnswer>
  /** Asks another partition for the keys that are paused there. */
  pausedKeys(group: ConsumerGroupInfo, partition: number): Promise<readonly PausedKey[]>
  /** Pauses a key in another partition. Served by `ConsumerHost.adoptPause`. */
  pauseKey(group: ConsumerGroupInfo, partition: number, key: PausedKey): Promise<void>
}
