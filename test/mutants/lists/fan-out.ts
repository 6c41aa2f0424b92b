/** Defects in flows that grow through acknowledgements. */
import type { Mutant } from './mutant.ts'

const TRANSFER = 'topics/features/results/leader/next-transfer.ts'
const RESULTS = 'topics/features/results/state/acknowledged-results.ts'

export const FAN_OUT: readonly Mutant[] = [
  {
    name: 'results-overtake-their-report',
    description: 'a result reaches an enclosing flow before its home knows that it was sent',
    simulation: 'fan-out',
    edits: [{ file: TRANSFER, from: '!reporter.hasReported(key, number) || ', to: '' }],
  },
  {
    name: 'jobs-overtake-their-last-record',
    description: 'a job runs before its flow is scheduled, and so finds no enclosing flow',
    simulation: 'fan-out',
    edits: [{ file: TRANSFER, from: ' || outbox.hasLastRecordBefore(key, number)', to: '' }],
  },
  {
    name: 'enclosing-flows-are-outside',
    description: 'a job that an inner flow adds counts as one that the caller has added',
    simulation: 'fan-out',
    edits: [{ file: RESULTS, from: ', ...records.enclosingFlows]', to: ']' }],
  },
  {
    name: 'accompanying-jobs-are-outside',
    description: 'a flow does not wait for the jobs that were acknowledged with its last record',
    simulation: 'fan-out',
    edits: [{ file: RESULTS, from: ' ...started,', to: '' }],
  },
  {
    name: 'inner-flows-are-not-received',
    description: 'an outer flow waits indefinitely for a last record that has arrived',
    simulation: 'fan-out',
    edits: [
      {
        file: 'topics/features/results/state/flow-changes.ts',
        from: '  receiveJobs(tables, transfer!, header.timestamp)\n',
        to: '',
      },
    ],
  },
]
