/** Defects of results that count with their job, of appends to several partitions, and of the outbox that carries both. */
import type { Mutant } from './mutant.ts'

const ENDS = 'topics/features/groups/state/apply-ends.ts'
const GROUP_LEADER = 'topics/features/groups/changes/group-leader.ts'
const QUEUED = 'topics/features/groups/changes/job-results.ts'
const STATE = 'topics/features/results/state/partition-results.ts'
const TABLES = 'topics/features/results/state/result-tables.ts'
const SENDER = 'topics/features/results/leader/outbox-sender.ts'
const RECEIVER = 'topics/features/results/leader/transfer-receiver.ts'
const DECIDER = 'topics/features/results/leader/call-decider.ts'
const TAKE_RESULTS = 'at.onResults?.({ group, fence: end.fence, offset: offsets[0]!,'
const simulation = 'results'

const ACKNOWLEDGEMENTS: readonly Mutant[] = [
  {
    name: 'results-of-an-ended-hand-out-count',
    description: 'an acknowledgement that waited counts although its record was taken from the member meanwhile',
    simulation,
    edits: [
      { file: ENDS, from: TAKE_RESULTS, to: 'void ({' },
      {
        file: ENDS,
        from: 'const handOut = ledger.handOuts.all.get(end.fence)',
        to: 'if (end.results) at.onResults?.({ group, fence: end.fence, offset: end.offsets![0]!, lock: 0 }, end.results)\nconst handOut = ledger.handOuts.all.get(end.fence)',
      },
      { file: QUEUED, from: 'if (this.#isHeld(job)) return', to: 'return' },
    ],
  },
  {
    name: 'job-is-done-by-a-later-entry',
    description: 'results are stored by one entry, and their job is done by the next',
    simulation,
    edits: [
      { file: ENDS, from: TAKE_RESULTS, to: TAKE_RESULTS.replace('at.', 'return at.') },
      {
        file: GROUP_LEADER,
        from: 'this.results.applied(results)',
        to: `this.results.applied(results)
          for (const { fence, offset } of results)
            this.settlements.settle(state.handOuts.get(fence)?.member, [{ fence, offsets: [offset], outcome: 'done' }])
          this.commitNow()`,
      },
    ],
  },
  {
    name: 'results-in-flight-are-called-taken',
    description: 'an acknowledgement that comes again while its entry is under way is told that it does not count',
    simulation,
    edits: [
      {
        file: 'topics/features/groups/changes/settlement-queue.ts',
        from: 'if (results.has(job) || results.isRefused(job)) return',
        to: `if (results.has(job)) return this.#parts.members.notify(member, { type: 'ended', fence, offsets, as: 'taken' })
          if (results.isRefused(job)) return`,
      },
    ],
  },
  {
    name: 'new-leader-calls-unknown-results-taken',
    description: 'a leader that has started from a checkpoint denies an acknowledgement from before it',
    simulation,
    seeds: 2_000,
    edits: [{ file: STATE, from: 'new CountedJobs(groups.lastFence)', to: 'new CountedJobs(0)' }],
  },
  {
    name: 'deposed-leader-calls-results-lost',
    description: 'a leader that was deposed denies an acknowledgement of a hand-out that it does not know',
    simulation,
    seeds: 3_000,
    edits: [
      {
        file: 'topics/features/groups/leader/consumer-host.ts',
        from: "jobs.some(job => outcomeOf(job) !== 'settled')",
        to: 'false',
      },
    ],
  },
  {
    name: 'results-of-another-attempt-are-confirmed',
    description: 'an acknowledgement is confirmed because its job is done, even by another attempt',
    simulation,
    edits: [{ file: QUEUED, from: 'if (hasCounted === true)', to: 'if (this.#state.isSettled(offset))' }],
  },
  {
    name: 'refused-results-are-confirmed',
    description: 'a member whose results were refused hears the answer to a failure',
    simulation,
    edits: [{ file: QUEUED, from: 'if (this.#refusals.size === 0) return [message]', to: 'return [message]' }],
  },
  {
    name: 'member-goes-on-before-the-answer',
    description: 'a member starts the next record of a key before the leader has taken the results of the last one',
    simulation,
    edits: [
      {
        file: 'client/features/groups/member/held-records.ts',
        from: 'this.#resultBytes += details.results.bytes\n      return settled',
        to: 'this.#resultBytes += details.results.bytes',
      },
    ],
  },
]

const CALLS: readonly Mutant[] = [
  {
    name: 'call-that-is-over-counts-again',
    description: 'a late attempt counts after its caller has said that the call is over',
    simulation,
    edits: [{ file: DECIDER, from: 'callers.isOver(caller, number) || ', to: '' }],
  },
  {
    name: 'retry-of-a-forgotten-caller-counts',
    description: 'a partition takes a retry for new although it may have forgotten the first attempt',
    simulation,
    edits: [{ file: DECIDER, from: 'retryAfterMs > 0 && callers.forgottenMs >= firstAttemptMs', to: 'false' }],
  },
  {
    name: 'retry-overtakes-its-decision',
    description: 'an attempt is decided while the entries of another attempt of its call are under way',
    simulation,
    seeds: 1_000,
    edits: [{ file: DECIDER, from: 'this.#byCall.run(key, () => this.#decide(call))', to: 'this.#decide(call)' }],
  },
  {
    name: 'decision-counts-without-its-records',
    description: 'the other partitions get their records before the deciding one has stored its own',
    simulation,
    edits: [
      {
        file: STATE,
        from: 'tables.staged = command.value',
        to: `tables.staged = command.value
          for (const [i, records] of command.value.others.entries()) {
            const { caller, number } = command.value
            tables.outbox.add(records, header.timestamp, { caller: new Uint8Array(caller), call: Number(number), part: i + 1 })
          }`,
      },
      { file: STATE, from: 'of staged.others.entries())', to: 'of [])' },
    ],
  },
  {
    name: 'call-is-answered-at-its-decision',
    description: 'a call is answered before the other partitions have its records',
    simulation,
    edits: [
      {
        file: DECIDER,
        from: 'places?.every(({ offset }) => offset !== IN_TRANSIT) === true',
        to: 'places !== undefined',
      },
    ],
  },
  {
    name: 'places-span-two-transfers',
    description: 'the next transfer leaves before an entry has the places of the last one',
    simulation,
    edits: [{ file: SENDER, from: 'if (queue.items.at(at)!.of !== undefined) return true', to: 'continue' }],
  },
]

const OUTBOX: readonly Mutant[] = [
  {
    name: 'transfer-without-compare',
    description: 'a partition appends a transfer whatever its last one was',
    simulation,
    edits: [{ file: RECEIVER, from: 'if (last.number !== after) return last', to: '' }],
  },
  {
    name: 'transfer-overtakes-the-last-one',
    description: 'a transfer is compared while the last one of its source is in flight',
    simulation,
    edits: [{ file: RECEIVER, from: 'this.#bySource.run(', to: 'new KeyedMutex().run(' }],
  },
  {
    name: 'target-forgets-its-last-transfer',
    description: 'checkpoints do not have the last transfer from each source',
    simulation,
    edits: [
      { file: TABLES, from: 'messageCodec(LastTransferSchema), rows)', to: 'messageCodec(LastTransferSchema), [])' },
    ],
  },
  {
    name: 'transfer-is-noted-apart',
    description: 'the number of a transfer is not in the entry with its records: the leader notes it afterwards',
    simulation,
    edits: [
      { file: RECEIVER, from: '      mark,\n', to: '' },
      { file: RECEIVER, from: 'this.#term.tables.sources.get(', to: 'this.#noted.get(' },
      { file: RECEIVER, from: 'readonly #term: ResultsTerm', to: 'readonly #term: ResultsTerm\n#noted = new Map()' },
      {
        file: RECEIVER,
        from: 'return create(LastTransferSchema, { number, endOffset, timestamp: BigInt(place.timestamp) })',
        to: `const noted = create(LastTransferSchema, { number, endOffset, timestamp: BigInt(place.timestamp) })
          this.#noted.set(String(source), noted)
          return noted`,
      },
    ],
  },
  {
    name: 'deposed-sender-believes-a-foreign-number',
    description: 'a leader that was deposed continues behind a transfer of its successor, without a ReadIndex',
    simulation,
    edits: [{ file: SENDER, from: 'if (!outbox.has(link.key, number)) await this.#term.confirm()', to: '' }],
  },
  {
    name: 'unanswered-transfer-counts',
    description: 'records leave the outbox although their target has not confirmed them',
    simulation,
    edits: [
      {
        file: SENDER,
        from: 'if (!this.#isDeleted(link, error)) throw error',
        to: `if (error.code === 'APPEND_TIMEOUT' && queue.items.first.of === undefined) {
            await this.#learn(link, { number: request.number, endOffset: 0n, timestamp: 0n })
            return true
          }
          if (!this.#isDeleted(link, error)) throw error`,
      },
    ],
  },
  {
    name: 'one-confirmation-counts-for-all-targets',
    description: 'when one target has confirmed, the older records for all others leave the outbox too',
    simulation,
    edits: [
      {
        file: STATE,
        from: 'const items = outbox.remove(target, last)',
        to: `const items = outbox.remove(target, last)
          for (const queue of [...outbox.queues.values()]) if (last) outbox.remove(queue.items.first!.records, last)`,
      },
    ],
  },
  {
    name: 'outbox-gives-up-by-itself',
    description: 'records for a partition that has taken nothing for a while are dropped',
    simulation,
    edits: [
      {
        file: SENDER,
        from: 'if (!this.#isDeleted(link, error)) throw error',
        to: 'if (!this.#isDeleted(link, error) && link.failure === undefined) throw error',
      },
    ],
  },
  {
    name: 'new-topic-is-taken-for-deleted',
    description: 'records are dropped because the leader does not know their topic yet',
    simulation,
    edits: [
      {
        file: 'topics/features/results/leader/flow-home.ts',
        from: 'topicId < catalogue.counters.nextTopicId && ',
        to: '',
      },
    ],
  },
  {
    name: 'transfer-reverses-its-items',
    description: 'results that travel together arrive in the opposite order',
    simulation,
    edits: [
      {
        file: 'topics/features/results/leader/next-transfer.ts',
        from: 'items.findIndex(',
        to: 'items.toReversed().findIndex(',
      },
    ],
  },
  {
    name: 'transfers-are-never-recorded',
    description: 'results that have arrived stay in the outbox until somebody waits for their room',
    simulation,
    edits: [{ file: SENDER, from: 'void this.#recordSoon()', to: '' }],
  },
  {
    name: 'decision-survives-a-lost-range',
    description: 'a decision whose records were given up counts with the records of another call',
    simulation,
    seeds: 1_000,
    edits: [{ file: STATE, from: 'this.tables.unstage()\n    const rows', to: 'const rows' }],
  },
  {
    name: 'restated-part-drops-later-rows',
    description: 'rows that the leader has not restated yet are lost when it is replaced halfway',
    simulation,
    seeds: 1_000,
    edits: [{ file: STATE, from: ' || (end !== undefined && key >= end)', to: '' }],
  },
]

export const RESULTS: readonly Mutant[] = [...ACKNOWLEDGEMENTS, ...CALLS, ...OUTBOX]
