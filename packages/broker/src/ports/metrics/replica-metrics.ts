/**
 * Metrics of the replicas on this node. Sampling thousands of replicas is slow, so all gauges of a scrape share one
 * sample.
 */
import type { GroupStatus } from '@millrace/raft-node'
import type { Registry } from '@prometheus-io/client'
import { addGauge } from '../../base/support/metric-values.ts'
import type { SeenReplica } from '../../core/problems/seen-replicas.ts'

const GAUGES: readonly (readonly [string, string, (replicas: readonly SeenReplica[], unopened: number) => number])[] = [
  ['millrace_leader_replicas', 'Replicas on this node that lead.', all => all.filter(({ leading }) => leading).length],
  [
    'millrace_follower_replicas',
    'Replicas on this node that do not lead.',
    all => all.filter(({ leading }) => !leading).length,
  ],
  [
    'millrace_commit_lag_entries',
    'Largest number of entries in a log here that are not committed.',
    all => largest(all, ({ lastIndex, commit }) => lastIndex - commit),
  ],
  [
    'millrace_apply_lag_entries',
    'Largest number of committed entries that are not applied here.',
    all => largest(all, ({ commit, applied }) => commit - applied),
  ],
  [
    'millrace_halted_replicas',
    'Replicas on this node that have halted or could not be opened.',
    (all, unopened) =>
      unopened + sum(all, ({ status }) => Number(status.halted !== undefined || status.applyFailure !== undefined)),
  ],
  [
    'millrace_state_missing_replicas',
    'Replicas on this node whose state is lost: they vote and store, and neither lead nor serve.',
    all => sum(all, ({ status }) => Number(status.state?.missing === true)),
  ],
  [
    'millrace_log_holes',
    'Ranges of logs here that cannot be read.',
    all => sum(all, ({ status }) => status.damage?.holes.length ?? 0),
  ],
  [
    'millrace_log_missing_entries',
    'Entries in unreadable log ranges.',
    all => sum(all, ({ status }) => status.damage?.entriesMissing ?? 0),
  ],
  [
    'millrace_held_partitions',
    'Partitions led here whose jobs wait for `cluster lost-range --resume`.',
    all => sum(all, ({ leading, status }) => Number(leading && status.isHeld === true)),
  ],
  [
    'millrace_log_bytes',
    'Bytes of the logs here; what is in the trash is not counted.',
    all => sum(all, ({ bytes }) => bytes),
  ],
]

/**
 * @param seen returns the replica statuses sampled for the current scrape
 * @param unopened counts the replicas that could not be opened, and so have no status
 */
export function addReplicaMetrics(
  registry: Registry,
  seen: () => readonly SeenReplica[],
  unopened: () => number,
): void {
  for (const [name, help, read] of GAUGES) addGauge(registry, name, help, () => read(seen(), unopened()))
}

function sum(replicas: readonly SeenReplica[], read: (replica: SeenReplica) => number): number {
  return replicas.reduce((total, replica) => total + read(replica), 0)
}

function largest(replicas: readonly SeenReplica[], read: (status: GroupStatus) => number): number {
  return replicas.reduce((most, { status }) => Math.max(most, read(status)), 0)
}
