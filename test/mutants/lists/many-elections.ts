/** Defects of the limit on a node's elections. */
import type { Mutant } from './mutant.ts'

const SLOTS = 'raft-node/consensus/election-slots.ts'

const defects: readonly Omit<Mutant, 'simulation' | 'seeds'>[] = [
  {
    name: 'elections-without-a-limit',
    description: 'a node begins all elections and hand-overs at once',
    edits: [
      { file: SLOTS, from: 'const SLOTS_MIN = ', to: 'const SLOTS_MIN = 1e6 + ' },
      { file: 'raft-node/node/loop-health.ts', from: 'const HAND_OVERS_MAX = ', to: 'const HAND_OVERS_MAX = 1e6 + ' },
    ],
  },
  {
    name: 'catalogue-waits-for-a-place',
    description: 'the election of an urgent group waits like all others',
    edits: [
      { file: 'raft-node/replica/limited-election.ts', from: ' || services.urgentGroups.includes(group)', to: '' },
    ],
  },
]

export const MANY_ELECTIONS: readonly Mutant[] = defects.map(defect => ({
  ...defect,
  simulation: 'elections',
  seeds: 12,
}))
