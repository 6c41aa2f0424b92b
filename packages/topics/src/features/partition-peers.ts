/** The calls that features make from one partition to the leader of another, or to another replica. */

import type { KeptPeers } from './compaction/replica/compactor.ts'
import type { GroupPeers } from './groups/reads/groups-replica.ts'
import type { IdAnswer, IdQuery } from './ids/identified-appends.ts'
import type { KeyPosition } from './keys/condition-bases.ts'
import type { ResultPeers } from './results/leader/results-replica.ts'
import type { SchedulePeers } from './schedules/leader/schedules-replica.ts'

/**
 * The broker implements these calls as RPCs, and the simulator with injected faults. Each call rejects within seconds
 * if there is no response, and may be retried.
 */
export interface PartitionPeers extends GroupPeers, SchedulePeers, ResultPeers, KeptPeers {
  /** Looks up record ids in another partition. Served by `PartitionIds.find`. */
  findIds(topic: string, question: IdQuery): Promise<IdAnswer>
  /** Finds each key's newest record in these partitions. Served by `KeyReads.latest`. */
  findKeys(
    topic: string,
    partitions: readonly number[],
    keys: readonly Uint8Array[],
  ): Promise<readonly (KeyPosition | undefined)[]>
}
