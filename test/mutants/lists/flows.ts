/** Defects of flows: in how jobs are counted, how totals are reported, and how a flow ends. */
import type { Mutant } from './mutant.ts'

const JOBS = 'topics/features/results/state/flow-jobs.ts'
const TABLE = 'topics/features/results/state/flow-table.ts'
const LEADER = 'topics/features/results/leader/home/flow-leader.ts'
const REPORTER = 'topics/features/results/leader/job-reporter.ts'
const TOTALS = 'topics/features/results/leader/home/flow-totals.ts'
const COUNTS = 'topics/features/results/state/flow-counts.ts'
const CHANGES = 'topics/features/results/state/flow-changes.ts'
const RESULTS = 'topics/features/results/state/partition-results.ts'
const simulation = 'flows'

const COUNTING: readonly Mutant[] = [
  {
    name: 'job-counts-again-after-a-seek',
    description: 'a job that was moved back and done again counts twice',
    simulation,
    edits: [
      {
        file: JOBS,
        from: 'const jobs = ended.jobs.add(from, to)',
        to: "const jobs = ended.jobs.add(from, to) || Number(end === 'done')",
      },
    ],
  },
  {
    name: 'job-counts-before-it-is-settled',
    description: 'a job counts when it leaves its hand-out, also if it comes again',
    simulation,
    edits: [{ file: JOBS, from: 'if (!group.state.isSettled(offset))', to: 'if (false)' }],
  },
  {
    name: 'removed-jobs-do-not-count',
    description: 'a flow waits for jobs that retention has removed',
    simulation,
    edits: [
      {
        file: RESULTS,
        from: "this.#countSettled(from, to, 'removed', timeMs)",
        to: '',
      },
    ],
  },
  {
    name: 'dropped-jobs-do-not-count',
    description: 'a flow waits for parked jobs that an operator has dropped',
    simulation,
    seeds: 2_000,
    edits: [{ file: JOBS, from: 'of releases)', to: 'of [])' }],
  },
  {
    name: 'cancelled-jobs-do-not-count',
    description: 'a flow waits for jobs that were cancelled',
    simulation,
    edits: [{ file: JOBS, from: "count(effect.cancelled, isCommit ? 'done' : 'cancelled')", to: '' }],
  },
  {
    name: 'skipped-jobs-do-not-count',
    description: 'a flow waits for jobs that a seek has passed over',
    simulation,
    edits: [{ file: JOBS, from: "this.countSettled(group, 0, cursor, 'cancelled')", to: ';' }],
  },
  {
    name: 'committed-position-counts-no-jobs',
    description: 'a flow waits for jobs that a member of a Kafka group has read',
    simulation,
    edits: [{ file: JOBS, from: 'else if (isCommit) this', to: 'else if (false) this' }],
  },
]

const REPORTS: readonly Mutant[] = [
  {
    name: 'reports-are-added-up',
    description: 'the home adds a report to the one before',
    simulation,
    edits: [
      { file: COUNTS, from: "id: '', appended,", to: "id: '', appended: report.appended + (known?.appended ?? 0n)," },
    ],
  },
  {
    name: 'proposed-jobs-are-reported',
    description: 'a leader reports jobs as done whose entry is not committed yet',
    simulation,
    edits: [
      {
        file: 'topics/features/groups/leader/consumer-host.ts',
        from: 'const isAwaited = this.#replica.machine.results.hasFlowJobs',
        to: `const { jobs } = this.#replica.machine.results.tables
          const isAwaited = jobs.size > 0
          for (const { outcome, offsets: [offset] } of settlements) {
            const flow = jobs.flowOf(offset)
            if (outcome !== 'done' || flow === undefined) continue
            flow.proposed = (flow.proposed ?? new Set()).add(offset)
            jobs.onChange?.(flow)
          }`,
      },
      {
        file: 'topics/features/results/leader/jobs-reports.ts',
        from: 'flows.push(flow)',
        to: `for (const { id, name } of groups)
            for (const offset of flow.proposed ?? []) if (!flow.groups.get(id)?.jobs.has(offset)) byName.get(name).done++
          flows.push(flow)`,
      },
    ],
  },
  {
    name: 'total-is-reported-once',
    description: 'a partition reports a total once that was not stored, and the next leader of the flow never hears it',
    simulation,
    seeds: 1_000,
    edits: [{ file: REPORTER, from: 'continue\n      this.#unstored.add(flow)', to: 'continue' }],
  },
  {
    name: 'jobs-are-forgotten-before-their-flow',
    description: 'a partition forgets jobs whose last record was not scheduled yet',
    simulation,
    edits: [
      { file: REPORTER, from: '? activity.isAbandoned(flow)', to: '? true' },
      {
        file: 'topics/features/results/leader/home/report-receiver.ts',
        from: 'this.#isOld(report) && this.#isExpiring(report.id) && isAlone(report.id)',
        to: 'this.#stateOf(report.id) === FlowState.UNSPECIFIED',
      },
    ],
  },
  {
    name: 'abandoned-jobs-stay',
    description: 'a partition keeps the jobs of a flow that nobody schedules',
    simulation,
    edits: [{ file: REPORTER, from: '? activity.isAbandoned(flow)', to: '? false' }],
  },
  {
    name: 'jobs-of-a-cancelled-flow-stay-open',
    description: 'a partition forgets the jobs that it was to cancel, below feature level 16',
    simulation,
    seeds: 3_000,
    edits: [{ file: REPORTER, from: 'if (cancelGroups.length === 0)', to: 'if (true)' }],
  },
]

const ENDS: readonly Mutant[] = [
  {
    name: 'last-record-comes-apart-from-the-end',
    description: 'the last record leaves with every entry that asks for it, whether or not that ends the flow',
    simulation,
    seeds: 1_000,
    edits: [
      { file: TABLE, from: 'if (before !== undefined) ended(end, before.recordSet)', to: '' },
      {
        file: TABLE,
        from: 'if (!isAsKnown) continue',
        to: 'if (before?.recordSet.length) ended(end, before.recordSet)\nif (!isAsKnown) continue',
      },
    ],
  },
  {
    name: 'replaced-flow-ends-by-old-conditions',
    description: 'a last record comes because the conditions of the one that it has replaced hold',
    simulation,
    seeds: 1_000,
    edits: [{ file: TABLE, from: 'WAITING && before.index === startIndex', to: 'WAITING' }],
  },
  {
    name: 'ended-flow-begins-again',
    description: 'a last record that is scheduled while its flow ends begins the flow again',
    simulation,
    edits: [
      { file: TABLE, from: 'if (before !== undefined && before.state !== FlowState.WAITING) return false', to: '' },
    ],
  },
  {
    name: 'ended-flow-is-forgotten-at-once',
    description: 'a flow that is over is forgotten, and a late call begins it again',
    simulation,
    edits: [{ file: TABLE, from: 'Number(endTime) + RESULT_LIMITS.endedFlowMs', to: 'Number(endTime) + 1' }],
  },
  {
    name: 'one-condition-ends-a-join',
    description: 'a last record that waits for two groups comes when one of them is done',
    simulation,
    edits: [{ file: TOTALS, from: 'this.#after.every(', to: 'this.#after.some(' }],
  },
  {
    name: 'deposed-leader-describes-a-flow',
    description: 'a leader that was deposed says that a flow waits which has ended',
    simulation,
    edits: [
      {
        file: LEADER,
        from: 'await this.#term.confirm()\n    const awaited =',
        to: 'const awaited =',
      },
    ],
  },
]

const ADDED_JOBS: readonly Mutant[] = [
  {
    name: 'job-counts-before-its-results',
    description: 'a job counts with its acknowledgement, while its results are in the outbox',
    simulation,
    edits: [{ file: JOBS, from: 'fence !== undefined && hasResults(fence, offset)', to: 'false' }],
  },
  {
    name: 'job-counts-with-its-first-result',
    description: 'a job counts when one of its targets has confirmed',
    simulation,
    seeds: 1_000,
    edits: [{ file: RESULTS, from: ' && !outbox.hasJob(job)', to: '' }],
  },
  {
    name: 'child-counts-for-its-parent',
    description: 'an added job counts as one of the jobs that the caller has announced',
    simulation,
    seeds: 1_000,
    edits: [{ file: TOTALS, from: ' - addedIn(source)', to: '' }],
  },
  {
    name: 'parent-overtakes-its-child',
    description: 'a flow ends before the partition of an added job has reported it',
    simulation,
    seeds: 5_000,
    edits: [{ file: TOTALS, from: ' && !this.#hasJobsInTransit', to: '' }],
  },
  {
    name: 'open-job-does-not-hold-its-flow',
    description: 'a flow with jobs ends when they are appended',
    simulation,
    edits: [{ file: TOTALS, from: '< counts.appended)) return false', to: '< 0n)) return false' }],
  },
  {
    name: 'new-leader-closes-no-jobs',
    description: 'partitions keep the jobs of a flow whose leader changed after its end',
    simulation,
    edits: [
      {
        file: 'topics/features/results/leader/home/flow-closer.ts',
        from: 'all.keys()) this.close(id)',
        to: 'all.keys());',
      },
    ],
  },
]

const CANCELS: readonly Mutant[] = [
  {
    name: 'cancelled-job-is-handed-out',
    description: 'a cancel ends jobs only in the background',
    simulation,
    seeds: 1_000,
    edits: [{ file: RESULTS, from: 'this.tables.cancelled.amend(change)', to: 'change' }],
  },
  {
    name: 'cancel-resolves-before-its-partitions',
    description: 'a cancel resolves when the flow is over',
    simulation,
    edits: [{ file: LEADER, from: 'await this.closer.closed(id)', to: ';' }],
  },
  {
    name: 'cancel-misses-unreported-jobs',
    description: 'a cancel reaches only the partitions that have reported jobs',
    simulation,
    seeds: 1_000,
    edits: [{ file: TABLE, from: '0) this.counts.notify(id, end.notified', to: '0) this.counts.notify(id, []' }],
  },
  {
    name: 'cancel-leaves-jobs-with-workers',
    description: 'a cancel resolves while workers have jobs',
    simulation,
    seeds: 5_000,
    edits: [
      {
        file: 'topics/features/results/leader/job-closer.ts',
        from: 'await cancelBegunJobs(term, jobs, group)',
        to: ';',
      },
    ],
  },
  {
    name: 'cancel-stops-at-inner-flows',
    description: 'a cancel does not pass down',
    simulation,
    seeds: 1_000,
    edits: [{ file: LEADER, from: 'if (ids.length === 0) return []', to: 'return []' }],
  },
  {
    name: 'cancelled-inner-flow-does-not-count',
    description: 'a flow waits for an inner flow that was cancelled',
    simulation,
    seeds: 1_000,
    edits: [{ file: CHANGES, from: "undefined ? 'cancelledFlows'", to: 'undefined ? undefined' }],
  },
]

export const FLOWS: readonly Mutant[] = [...COUNTING, ...REPORTS, ...ENDS, ...ADDED_JOBS, ...CANCELS]
