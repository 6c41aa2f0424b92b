/** The calls that features make from one partition to the leader of another, or to another replica. */

import type { KeptPeers } from './compaction/replica/compactor.ts'
import type { GroupPeers } from './groups/reads/groups-replica.ts'
import type { IdAnswer, IdQuery } from './ids/identified-appends.ts'
import type { KeyPeers } from './keys/key-peers.ts'
import type { ResultPeers } from './results/leader/results-replica.ts'
import type { SchedulePeers } from './schedules/leader/schedules-replica.ts'

/**
 * The broker implements these calls as RPCs, and the simulator with injected faults. Each call rejects within seconds
 * if there is no response, and may be retried.
 */
export interface PartitionPeers extends GroupPeers, SchedulePeers, ResultPeers, KeptPeers, KeyPeers {
  /** Looks up record ids in another partition. Served by `PartitionIds.find`. */
  findIds(topic: string, question: IdQuery): Promise<IdAnswer>
}
