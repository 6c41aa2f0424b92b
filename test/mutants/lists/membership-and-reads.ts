/** Defects of configuration changes, reads and leadership transfer. */
import type { Mutant } from './mutant.ts'

export const MEMBERSHIP_AND_READS: readonly Mutant[] = [
  {
    name: 'two-changes-in-flight',
    description: 'a change is accepted while another one is not applied yet',
    edits: [
      {
        file: 'raft-core/group/membership.ts',
        from: 'if (s.pendingConfigIndex > s.apply.applied) {\n    const message',
        to: 'if (s.pendingConfigIndex < 0) {\n    const message',
      },
    ],
  },
  {
    name: 'change-before-the-first-commit',
    description: 'a new leader accepts a change although one of an earlier leader may be pending',
    edits: [
      {
        file: 'raft-core/group/roles.ts',
        from: 's.pendingConfigIndex = s.log.lastIndex',
        to: 's.pendingConfigIndex = 0',
      },
    ],
    seeds: 1_000,
  },
  {
    name: 'expected-index-ignored',
    description: 'a change that expects another configuration is accepted',
    edits: [
      {
        file: 'raft-core/group/membership.ts',
        from: 'if (change.expectedIndex !== undefined && change.expectedIndex !== s.history.newestIndex) {',
        to: 'if (change.expectedIndex !== undefined && change.expectedIndex < 0) {',
      },
    ],
  },
  {
    name: 'applied-change-without-effect',
    description: 'a configuration entry is applied, but the old configuration stays active',
    edits: [
      {
        file: 'raft-core/group/storage.ts',
        from: "if (entry.kind === 'config') applyConfigEntry(s, entry)",
        to: "if (entry.kind === 'config' && s.role === 'leader') applyConfigEntry(s, entry)",
      },
    ],
  },
  {
    name: 'members-final-too-early',
    description: 'removed replicas are destroyed while a member that restarts may still need their votes',
    edits: [
      {
        file: 'raft-core/group/group-status.ts',
        from: ' && s.log.commit >= s.finalizingIndex',
        to: '',
      },
    ],
  },
  {
    name: 'read-before-the-first-commit',
    description: 'a leader confirms reads before it has committed an entry of its term',
    edits: [
      {
        file: 'raft-core/group/reads.ts',
        from: 'return s.log.term(s.log.commit) === s.term',
        to: 'return s.log.commit > 0',
      },
    ],
  },
  {
    name: 'read-without-a-round',
    description: 'a leader answers reads from its own commit index without a round of heartbeats',
    edits: [
      {
        file: 'raft-core/group/reads.ts',
        from: 'if (isAlone(s) || leaseHolds(s, nowMs))',
        to: "if (isAlone(s) || s.role === 'leader')",
      },
    ],
    seeds: 1_000,
  },
  {
    name: 'lease-without-a-clock',
    description: 'a lease is checked against the clock of the last message, not of the read',
    edits: [
      {
        file: 'raft-core/raft-group.ts',
        from: 'this.#state.lease.valid(nowMs)',
        to: 'this.#state.lease.valid(this.#state.nowMs ?? nowMs)',
      },
    ],
  },
  {
    name: 'reads-outlive-their-quorum',
    description: 'reads that wait for a member are not confirmed when it leaves',
    edits: [
      {
        file: 'raft-core/group/membership.ts',
        from: '  confirmReads(s)\n',
        to: '',
      },
    ],
    seeds: 2_000,
  },
]
