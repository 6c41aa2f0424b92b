/** Faults that the SDK once had, each with the test that must find it. */
import type { Mutant } from './mutant.ts'

export const CLIENT: readonly Mutant[] = [
  {
    name: 'close-refuses-handlers-writes',
    description: 'a closing client fails the writes of the handlers that it waits for',
    edits: [{ file: 'client/client.ts', from: 'if (this.#refusesWrites)', to: 'if (this.#closing !== null)' }],
    test: ['test/contracts/jobs/closing-client.test.ts', 'a running handler can make every kind of call'],
  },
  {
    name: 'close-drops-a-cancel',
    description: "a closing client stores a flow's schedule and drops the cancel behind it",
    edits: [
      {
        file: 'client/features/results/flows.ts',
        from: 'this.#context.calls.track([request.topic], ',
        to: 'Promise.try(',
      },
    ],
    test: ['test/contracts/flows/flow-bursts.test.ts', 'close waits for a cancel'],
  },
  {
    name: 'cancel-overtakes-its-flow',
    description: 'the cancel of a flow arrives before its queued schedule',
    edits: [{ file: 'client/features/results/retried-calls.ts', from: 'orderKey === undefined', to: 'true' }],
    test: ['test/contracts/flows/flow-bursts.test.ts', 'a cancel does not overtake'],
  },
  {
    name: 'old-writer-enters-a-new-stream',
    description: 'the writer of a deleted stream appends to the next stream of that name',
    edits: [{ file: 'client/features/streams/stream-writer.ts', from: 'handle.streamId ?? 0n', to: '0n' }],
    test: ['test/contracts/streams/stream-identity.test.ts', 'a handle leaves the next stream alone'],
  },
  {
    name: 'refused-create-ends-the-writer',
    description: "a refused creation fails the appends of the stream's other handles",
    edits: [
      { file: 'client/features/streams/stream-writer.ts', from: 'change.handle.streamId === undefined', to: 'true' },
    ],
    test: ['test/contracts/streams/stream-identity.test.ts', 'a creation that conflicts'],
  },
  {
    name: 'copied-record-keeps-its-partition',
    description: "a record that is read and appended again misses its key's partition",
    edits: [{ file: 'client/producer/expectation.ts', from: 'input.keyBytes == null', to: 'true' }],
    test: ['test/contracts/keys/key-places.test.ts', 'a record that is passed on'],
  },
  {
    name: 'lagging-node-removes-partitions',
    description: 'an old description replaces a newer one, so routed appends fail',
    edits: [{ file: 'client/cluster/cluster-directory.ts', from: 'partitions.length < known.partitions', to: 'false' }],
    test: ['client/cluster/cluster-directory.test.ts', 'takes no partition away'],
  },
  {
    name: 'closed-call-is-not-stored',
    description: 'a call that `close` cuts off reports "not stored", although it may have taken effect',
    edits: [
      {
        file: 'client/cluster/cluster-directory.ts',
        from: 'this.#closed, last.outcome',
        to: "this.#closed, 'not_stored'",
      },
    ],
    test: ['client/scenarios/connection.test.ts', 'under way when the client is closed'],
  },
  {
    name: 'repeated-change-is-not-stored',
    description: 'a change reports "not stored", although an earlier attempt may have taken effect',
    edits: [{ file: 'client/cluster/cluster-directory.ts', from: 'isInDoubt && error', to: 'false && error' }],
    test: ['client/scenarios/connection.test.ts', 'a change that may be repeated'],
  },
  {
    name: 'cancelled-record-is-stored',
    description: 'a record stays in its batch after its caller was told that it is not stored',
    edits: [{ file: 'client/producer/append-batch.ts', from: 'this.#cancelled > 0 &&', to: 'false &&' }],
    test: ['client/producer/append-batch.test.ts', 'what callers give up is stored exactly'],
  },
  {
    name: 'refused-job-fails-its-batch',
    description: 'one refused job fails the unrelated appends in its batch',
    edits: [{ file: 'client/producer/partition-appender.ts', from: 'this.#lane.isOnlyAttempt(attempt)', to: 'false' }],
    test: ['client/producer/partition-appender.test.ts', 'fails only the jobs of that flow'],
  },
  {
    name: 'damaged-range-hangs-a-read',
    description: 'a read retries a range that no replica has indefinitely',
    edits: [{ file: 'client/reader/repair-wait.ts', from: "code !== 'RANGE_DAMAGED'", to: 'true' }],
    test: ['client/reader/stream-retry.test.ts', 'a range that stays damaged'],
  },
  {
    name: 'idle-node-keeps-the-credit',
    description: 'a node whose records went to another member keeps the credit, so other nodes starve',
    edits: [{ file: 'client/features/groups/member/member-credit.ts', from: 'isStarved &&', to: 'false &&' }],
    test: ['client/features/groups/member/member-credit.test.ts', 'another member has got'],
  },
  {
    name: 'abandoned-look-ups-go-on',
    description: 'look-ups whose callers have given up block all later ones of their topic',
    edits: [{ file: 'client/cluster/latest-batches.ts', from: 'all.abort()', to: '{}' }],
    test: ['test/contracts/keys/sdk-keys.test.ts', 'have all given up end'],
  },
]
