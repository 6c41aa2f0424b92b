/** Defects in the memory of flows, and in the size of logs with copies of results. */
import type { Mutant } from './mutant.ts'

const TABLE = 'topics/features/results/state/flow-table.ts'
const COPIES = 'topics/features/log-copies.ts'

export const RESULT_SIZES: readonly Mutant[] = [
  {
    name: 'waiting-flows-take-no-memory',
    description: "waiting flows do not count against the node's memory",
    simulation: 'flows',
    edits: [{ file: TABLE, from: 'this.bytes += sign * flowBytes(id, flow)', to: '' }],
  },
  {
    name: 'waiting-flows-keep-their-memory',
    description: 'a flow that was replaced or has ended still counts as waiting',
    simulation: 'flows',
    edits: [{ file: TABLE, from: 'this.bytes += sign *', to: 'this.bytes += Math.max(0, sign) *' }],
  },
  {
    name: 'ended-flows-take-no-memory',
    description: "flows that are over do not count against the node's memory",
    simulation: 'flows',
    edits: [{ file: TABLE, from: 'this.endedBytes += sign *', to: 'this.endedBytes += 0 *' }],
  },
  {
    name: 'expired-flows-keep-their-memory',
    description: 'a flow that was forgotten still counts',
    simulation: 'flow-ids',
    edits: [{ file: TABLE, from: 'this.endedBytes += sign *', to: 'this.endedBytes += Math.max(0, sign) *' }],
  },
  {
    name: 'ended-flow-keeps-its-last-record',
    description: 'the last record stays in memory when its flow is over',
    simulation: 'flows',
    edits: [
      {
        file: TABLE,
        from: 'after: before?.after ?? [],',
        to: 'after: before?.after ?? [], recordSet: before?.recordSet,',
      },
    ],
  },
  {
    name: 'copies-pass-the-size-limit',
    description: 'copies of results do not count against retentionBytes',
    simulation: 'result-copies',
    edits: [{ file: COPIES, from: 'if (doneBefore === undefined) return undefined', to: 'return undefined' }],
  },
  {
    name: 'copies-push-out-open-jobs',
    description: 'copies of results push out jobs that are not settled',
    simulation: 'result-copies',
    edits: [{ file: COPIES, from: 'let endedBefore = doneBefore', to: 'let endedBefore = Number.POSITIVE_INFINITY' }],
  },
  {
    name: 'copies-push-out-jobs-before-their-results',
    description: 'copies push out a job whose results are still in the outbox',
    simulation: 'result-copies',
    edits: [{ file: COPIES, from: 'Math.min(endedBefore, job.offset)', to: 'doneBefore' }],
  },
]
