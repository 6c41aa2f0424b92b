/** Defects of the host of a node. The simulation runs that host to find them. */
import type { Mutant } from './mutant.ts'

const defects: readonly Omit<Mutant, 'hosted'>[] = [
  {
    name: 'host-answers-before-its-write',
    description: 'responses are sent before the write that they depend on',
    edits: [
      {
        file: 'raft-node/replica/group-storage.ts',
        from: 'this.#write({ frames, commit: this.#commit, ...ballot }, task.responses)\n    return []',
        to: 'this.#write({ frames, commit: this.#commit, ...ballot }, [])\n    return task.responses',
      },
    ],
  },
  {
    name: 'host-forgets-its-vote',
    description: 'the vote is not passed to the core at the start',
    edits: [
      {
        file: 'raft-node/consensus/group-opening.ts',
        from: '{ term: ballot.term, vote: ballot.vote }',
        to: '{ term: ballot.term, vote: 0 }',
      },
    ],
  },
  {
    name: 'host-takes-its-log-for-committed',
    description: 'a replica considers its whole log committed when it starts',
    edits: [
      {
        file: 'raft-node/consensus/group-opening.ts',
        from: 'const known = Math.max(recovered.commit, recovered.base.index)',
        to: 'const known = recovered.last.index',
      },
    ],
  },
  {
    name: 'host-does-not-store-votes',
    description: 'term and vote are not written',
    edits: [
      {
        file: 'raft-node/replica/group-storage.ts',
        from: 'hardState !== undefined && (hardState.term !== this.#term || hardState.vote !== this.#vote)',
        to: 'hardState === undefined && this.#term < 0',
      },
    ],
  },
  {
    name: 'host-stays-uncertain',
    description: 'the store is not told that the end of a log is certain again',
    edits: [
      {
        file: 'raft-node/replica/group-stepper.ts',
        from: "if (event.type === 'certain') this.#storage.certain()",
        to: "if (event.type === 'certain') return",
      },
    ],
  },
  {
    name: 'host-hides-the-uncertain-end',
    description: 'the core is not told that the end of the log is uncertain',
    edits: [
      {
        file: 'raft-node/consensus/group-opening.ts',
        from: '...(recovered.uncertainUntil === undefined ? {} : { uncertainUntil: recovered.uncertainUntil }),',
        to: '',
      },
    ],
  },
  {
    name: 'host-initial-leader-leads-again',
    description: 'a replica that was created as leader leads the same term again after a crash',
    edits: [
      {
        file: 'raft-node/consensus/group-opening.ts',
        from: 'electedAtCreation: log.newborn &&',
        to: 'electedAtCreation: log.end.index === log.base.index && log.base.index === 1 && recovered.ballot.term === 2 &&',
      },
    ],
  },
  {
    name: 'host-leaves-holes',
    description: 'a log with holes is opened and not repaired',
    edits: [{ file: 'raft-node/replica/hole-repair.ts', from: 'else this.#begin()', to: 'else this.#updateHoles()' }],
  },
  {
    name: 'host-ignores-damage-found-in-the-background',
    description: 'damage that the background check finds is not repaired',
    edits: [
      {
        file: 'raft-node/node/raft-host.ts',
        from: 'options.logStore.watchDamage?.(group => this.#handles.get(group)?.replica.repair.repairIfNeeded())',
        to: '',
      },
    ],
  },
  {
    name: 'host-merges-appends-of-two-terms',
    description: 'appends that do not continue each other are merged into one message',
    edits: [
      {
        file: 'raft-node/peers/peer-send-queues.ts',
        from: 'const continues = b.prevIndex === a.prevIndex + a.entries.length && b.prevTerm === lastTerm',
        to: 'const continues = b.prevTerm === lastTerm || b.prevIndex >= a.prevIndex',
      },
    ],
  },
]

export const RAFT_NODE: readonly Mutant[] = defects.map(defect => ({ ...defect, hosted: true }))
