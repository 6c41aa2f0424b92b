/** Builds the state of a replica that was created just now: its log is empty. */
import type { NewReplica } from '../contract/log-store.ts'
import type { RecoveredGroup } from '../log/log-state.ts'
import type { UncertainEnd } from './recovery-table.ts'

export function newReplica(
  group: number,
  replica: Required<Omit<NewReplica, 'origin'>>,
  folder: string,
  uncertainUntil?: UncertainEnd,
): RecoveredGroup {
  const { replicaId, base, ballot } = replica
  const commit = base.index
  const log = {
    group,
    replicaId,
    folder,
    base,
    segments: [],
    patches: [],
    end: base,
    configurations: [],
    ballot,
    commit,
  }
  const state = { ...log, unreadConfiguration: 0, generation: base.voidBelow, roundNumber: 0, closedByRecovery: false }
  const recovered = {
    replicaId,
    base,
    last: base,
    ballot,
    commit,
    terms: [],
    configurations: [],
    ...(uncertainUntil && { uncertainUntil }),
  }
  return { kind: 'log', state, rewrite: null, loss: undefined, finishCreation: false, recovered, newborn: true }
}
