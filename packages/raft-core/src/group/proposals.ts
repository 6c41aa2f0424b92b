/**
 * Proposals: a leader appends them, other replicas forward or refuse them. Either all entries of a proposal are
 * appended, or none.
 */
import type { ConfigChange } from '../interface/configuration.ts'
import { NONE, type ReplicaId } from '../interface/ids.ts'
import type { DropReason, StepResult } from '../interface/input.ts'
import type { ForwardedProposal } from '../interface/message.ts'
import { bytesOf } from '../log/entry-window.ts'
import type { GroupState } from './group-state.ts'
import { proposeChange } from './membership.ts'
import { appendOwn, broadcastAppend, type EntryDraft } from './replication.ts'

const OK: StepResult = { type: 'ok' }

export function dropped<P>(s: GroupState<P>, reason: DropReason, message: string): StepResult {
  return { type: 'dropped', reason, leader: s.leader, message }
}

export function propose<P>(s: GroupState<P>, drafts: readonly EntryDraft<P>[]): StepResult {
  if (drafts.length === 0) throw new RangeError('a proposal needs at least one entry')
  if (s.role !== 'leader') return forward(s, drafts, NONE)
  const refusal = refusalToAppend(s)
  if (refusal !== undefined) return refusal
  const bytes = bytesOf(drafts)
  if (!s.uncommitted.fits(bytes)) {
    const { uncommittedBytesMax } = s.settings
    const message = `${s.uncommitted.bytes} bytes are not committed, ${bytes} more exceed uncommittedBytesMax ${uncommittedBytesMax}`
    return dropped(s, 'uncommittedBytesMax', message)
  }
  const index = appendOwn(s, drafts)
  broadcastAppend(s)
  return { type: 'accepted', index, term: s.term }
}

export function proposeConfigChange<P>(s: GroupState<P>, change: ConfigChange, payload: P | null): StepResult {
  if (s.role !== 'leader') {
    const config = { change, result: s.configuration }
    return forward(s, [{ kind: 'config', size: s.settings.ownEntryBytes, payload, config }], NONE)
  }
  return refusalToAppend(s) ?? proposeChange(s, change, payload)
}

/** Handles a proposal that another replica has forwarded. */
export function handleForwarded<P>(s: GroupState<P>, m: ForwardedProposal<P>): StepResult {
  if (s.role !== 'leader') return forward(s, m.entries.map(draftOf), m.from)
  const [only] = m.entries
  if (only?.kind === 'config' && m.entries.length === 1 && only.config !== undefined) {
    // Recompute the new configuration from the forwarded membership change. The one that the follower computed may be
    // outdated.
    return proposeConfigChange(s, only.config.change, only.payload)
  }
  return m.entries.some(entry => entry.kind === 'config')
    ? dropped(s, 'invalidConfigChange', 'a configuration change must be proposed alone')
    : propose(s, m.entries.map(draftOf))
}

function draftOf<P>(entry: ForwardedProposal<P>['entries'][number]): EntryDraft<P> {
  const draft = { kind: entry.kind, size: entry.size, payload: entry.payload }
  return entry.config === undefined ? draft : { ...draft, config: entry.config }
}

function refusalToAppend<P>(s: GroupState<P>): StepResult | undefined {
  if (!s.tracker.progress.has(s.id)) {
    return dropped(s, 'removed', `replica ${s.id} was removed from the group while it leads it`)
  }
  if (s.transferee !== NONE) {
    return dropped(s, 'transferring', `leadership is being transferred to replica ${s.transferee}: try again there`)
  }
  return undefined
}

function forward<P>(s: GroupState<P>, drafts: readonly EntryDraft<P>[], from: ReplicaId): StepResult {
  if (s.leader === NONE || s.role !== 'follower') return dropped(s, 'noLeader', 'no leader is known: try again later')
  if (!s.settings.forwardProposals) return dropped(s, 'notLeader', `replica ${s.leader} leads`)
  // Two followers that each believe the other one leads must not forward a proposal to each other forever.
  if (from !== NONE && from === s.leader) return dropped(s, 'notLeader', `replica ${from} does not lead either`)
  s.send({ type: 'propose', to: s.leader, entries: drafts })
  return OK
}
