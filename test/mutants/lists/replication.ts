/** Defects of replication and commit. */
import type { Mutant } from './mutant.ts'

export const REPLICATION: readonly Mutant[] = [
  {
    name: 'acknowledge-before-durable',
    description: 'entries are acknowledged before they are on disk',
    edits: [
      {
        file: 'raft-core/group/group-state.ts',
        from: "return type === 'appendResponse' || type === 'voteResponse' || type === 'preVoteResponse'",
        to: "return type === 'voteResponse' || type === 'preVoteResponse'",
      },
    ],
  },
  {
    name: 'commit-of-older-term-by-count',
    description: 'entries of earlier terms are committed by counting',
    edits: [
      {
        file: 'raft-core/group/replication.ts',
        from: 'if (index <= s.log.commit || s.log.term(index) !== s.term) return false',
        to: 'if (index <= s.log.commit) return false',
      },
    ],
  },
  {
    name: 'learner-counted-in-quorum',
    description: 'a learner is counted in place of a voter for commits',
    edits: [
      {
        file: 'raft-core/quorum/tracker.ts',
        from: 'return jointCommitted(this.configuration, id => this.progress.get(id)?.match)',
        to: 'const { voters, votersOutgoing, learners } = this.configuration\n    return jointCommitted({ voters: [...learners, ...voters].slice(0, voters.length), votersOutgoing }, id => this.progress.get(id)?.match)',
      },
    ],
  },
  {
    name: 'joint-commit-under-one-quorum',
    description: 'in a joint configuration the incoming voters alone commit',
    edits: [
      {
        file: 'raft-core/quorum/joint.ts',
        from: 'return Math.min(majorityCommitted(sets.voters, acknowledged), majorityCommitted(sets.votersOutgoing, acknowledged))',
        to: 'return majorityCommitted(sets.voters, acknowledged)',
      },
    ],
  },
  {
    name: 'leader-commit-beyond-what-was-verified',
    description: 'a follower commits its own tail because the leader has committed that far',
    edits: [
      {
        file: 'raft-core/group/append-handler.ts',
        from: 'commitTo(s, Math.min(m.commit, last))',
        to: 'commitTo(s, Math.min(m.commit, log.lastIndex))',
      },
    ],
  },
  {
    name: 'heartbeat-commit-not-capped',
    description: 'heartbeats announce a commit index beyond the entries that the follower is known to have',
    edits: [
      {
        file: 'raft-core/group/replication.ts',
        from: 'const commit = Math.min(progress.match, s.log.commit)',
        to: 'const commit = s.log.commit',
      },
    ],
  },
  {
    name: 'stale-append-truncates',
    description: 'an append replaces existing entries, even if they match',
    edits: [
      {
        file: 'raft-core/group/append-handler.ts',
        from: 'const conflict = log.firstConflict(m.entries)',
        to: 'const conflict = m.entries.length > 0 ? m.prevIndex + 1 : 0',
      },
    ],
  },
  {
    name: 'conflicting-tail-is-kept',
    description: 'an append is accepted without checking the entry before it',
    edits: [
      {
        file: 'raft-core/group/append-handler.ts',
        from: 'if (!log.matches({ index: m.prevIndex, term: m.prevTerm })) {',
        to: 'if (m.prevIndex > log.lastIndex) {',
      },
    ],
  },
  {
    name: 'match-moves-back',
    description: 'a late acknowledgement moves the match index back, and with it the next entry to send',
    edits: [
      {
        file: 'raft-core/quorum/progress.ts',
        from: 'if (index <= this.match) return false\n    this.match = index',
        to: 'if (index === this.match) return false\n    this.match = index',
      },
      {
        file: 'raft-core/quorum/progress.ts',
        from: 'this.next = Math.max(this.next, index + 1)',
        to: 'this.next = index + 1',
      },
    ],
  },
  {
    name: 'apply-before-durable',
    description: 'committed entries are applied before they are on this disk',
    edits: [
      {
        file: 'raft-core/log/raft-log.ts',
        from: 'return this.snapshot === undefined ? Math.min(this.commit, this.durable) : 0',
        to: 'return this.snapshot === undefined ? this.commit : 0',
      },
    ],
  },
  {
    name: 'old-snapshot-is-installed',
    description: 'a snapshot below the commit index replaces the log',
    edits: [
      {
        file: 'raft-core/group/append-handler.ts',
        from: 'if (meta.index <= s.log.commit) return false\n  // The snapshot',
        to: '// The snapshot',
      },
      {
        file: 'raft-core/group/append-handler.ts',
        from: 'if (s.log.matches(meta)) {\n    // A log',
        to: 'if (meta.index > s.log.commit && s.log.matches(meta)) {\n    // A log',
      },
    ],
  },
  {
    name: 'heartbeat-reply-leaves-peer-paused',
    description: 'a peer whose probe was lost is never probed again',
    edits: [
      {
        file: 'raft-core/group/leader.ts',
        from: 'progress.recentActive = true\n  progress.flowPaused = false',
        to: 'progress.recentActive = true',
      },
    ],
  },
  {
    name: 'snapshot-failure-forgotten',
    description: 'a peer whose snapshot was lost waits for it indefinitely',
    edits: [
      {
        file: 'raft-core/group/leader.ts',
        from: "if (s.role !== 'leader' || progress?.state !== 'snapshot') return",
        to: "if (s.role !== 'leader' || progress?.state !== 'snapshot' || status === 'failed') return",
      },
    ],
  },
]
