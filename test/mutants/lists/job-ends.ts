/** Defects that let the next job of a key begin before the results of the last one can be read. */
import type { Mutant } from './mutant.ts'

const DISPATCHER = 'topics/features/groups/dispatch/dispatcher.ts'
const GROUP_LEADER = 'topics/features/groups/changes/group-leader.ts'
const IN_TRANSIT = 'topics/features/groups/state/jobs-in-transit.ts'
const simulation = 'results'

export const JOB_ENDS: readonly Mutant[] = [
  {
    name: 'key-is-free-at-the-acknowledgement',
    description: 'the leader hands out the next job of a key while results are in transit',
    simulation,
    edits: [{ file: DISPATCHER, from: 'job?.fence === fence', to: 'false' }],
  },
  {
    name: 'new-leader-forgets-jobs-in-transit',
    description: 'a new leader frees the keys whose results are in transit',
    simulation,
    edits: [
      {
        file: GROUP_LEADER,
        from: 'timeMs, moved, this.#keyRates, this.#inTransit',
        to: 'timeMs, moved, this.#keyRates',
      },
    ],
  },
  {
    name: 'seek-forgets-jobs-in-transit',
    description: 'a seek frees the keys whose results are in transit',
    simulation,
    edits: [
      { file: GROUP_LEADER, from: 'this.moved, this.#keyRates, this.#inTransit', to: 'this.moved, this.#keyRates' },
    ],
  },
  {
    name: 'prefetched-job-begins-at-the-acknowledgement',
    description: 'a member that holds further records of the key is answered at once',
    simulation,
    edits: [
      {
        file: 'topics/features/groups/changes/member-answers.ts',
        from: 'this.send(member, exact)',
        to: 'members.notify(member, exact)',
      },
    ],
  },
  {
    name: 'repeated-acknowledgement-is-answered-at-once',
    description: 'a member that has joined again goes on with a key whose results are in transit',
    simulation,
    edits: [
      {
        file: 'topics/features/groups/changes/settlement-queue.ts',
        from: 'answers.send(member, { type',
        to: 'this.#parts.members.notify(member, { type',
      },
    ],
  },
  {
    name: 'job-ends-with-one-target-missing',
    description: 'a job with several targets ends at the first answer',
    simulation,
    edits: [
      {
        file: IN_TRANSIT,
        from: 'const known = this.#groups.get(group)!',
        to: 'const known = this.#groups.get(group)\nif (!known?.jobs.has(offset)) return\nknown.jobs.get(offset)!.items = 1',
      },
    ],
  },
]
