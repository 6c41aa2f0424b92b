/** All defects that a simulation or a test must find. */
import { APPENDS } from './appends.ts'
import { ARCHIVES } from './archives.ts'
import { BLOCKED_KEYS } from './blocked-keys.ts'
import { BROKER } from './broker.ts'
import { CHANGES } from './changes.ts'
import { CHATS } from './chats.ts'
import { CLIENT } from './client.ts'
import { COMPACTION } from './compaction.ts'
import { CONSUMERS } from './consumers.ts'
import { DEAD_LETTERS } from './dead-letters.ts'
import { DRAWN } from './drawn.ts'
import { ELECTION } from './election.ts'
import { ENDED_FLOWS } from './ended-flows.ts'
import { FAN_OUT } from './fan-out.ts'
import { FLOW_IDS } from './flow-ids.ts'
import { FLOWS } from './flows.ts'
import { GUARDS } from './guards.ts'
import { HOST } from './host.ts'
import { JOB_ENDS } from './job-ends.ts'
import { KEY_LIMITS } from './key-limits.ts'
import { KEYS } from './keys.ts'
import { LOG_STORE } from './log-store.ts'
import { MANY_ELECTIONS } from './many-elections.ts'
import { MEMBERSHIP_AND_READS } from './membership-and-reads.ts'
import { MOVED_KEYS } from './moved-keys.ts'
import type { Mutant } from './mutant.ts'
import { PARKED_KEYS } from './parked-keys.ts'
import { PARTITIONS } from './partitions.ts'
import { RAFT_NODE } from './raft-node.ts'
import { RECOVERY } from './recovery.ts'
import { REPEATS } from './repeats.ts'
import { REPLICATION } from './replication.ts'
import { RESULT_SIZES } from './result-sizes.ts'
import { RESULTS } from './results.ts'
import { RETENTION } from './retention.ts'
import { RUNNING_HANDLERS } from './running-handlers.ts'
import { SCHEDULES } from './schedules.ts'
import { SETTINGS } from './settings.ts'
import { STREAMS } from './streams.ts'
import { TABLE } from './table.ts'
import { WORKER_SHARES } from './worker-shares.ts'

export const MUTANTS: readonly Mutant[] = [
  ...ELECTION,
  ...REPLICATION,
  ...MEMBERSHIP_AND_READS,
  ...HOST,
  ...LOG_STORE,
  ...RAFT_NODE,
  ...PARTITIONS,
  ...APPENDS,
  ...CONSUMERS,
  ...MOVED_KEYS,
  ...KEY_LIMITS,
  ...BLOCKED_KEYS,
  ...PARKED_KEYS,
  ...WORKER_SHARES,
  ...DEAD_LETTERS,
  ...ARCHIVES,
  ...CHATS,
  ...SCHEDULES,
  ...REPEATS,
  ...KEYS,
  ...COMPACTION,
  ...RETENTION,
  ...SETTINGS,
  ...STREAMS,
  ...RESULTS,
  ...JOB_ENDS,
  ...FLOWS,
  ...FLOW_IDS,
  ...ENDED_FLOWS,
  ...FAN_OUT,
  ...RESULT_SIZES,
  ...CHANGES,
  ...MANY_ELECTIONS,
  ...TABLE,
  ...RECOVERY,
  ...GUARDS,
  ...BROKER,
  ...CLIENT,
  ...RUNNING_HANDLERS,
  ...DRAWN,
]
