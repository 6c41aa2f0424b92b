/** Faults that the broker once had, each with the test that must find it. */
import type { Mutant } from './mutant.ts'

export const BROKER: readonly Mutant[] = [
  {
    name: 'returned-node-leads-at-once',
    description: 'a node that returns alone acknowledges records in a topic that was deleted',
    edits: [{ file: 'broker/core/catalogue/topic-lookup.ts', from: '!topics.hasCaughtUp', to: 'false' }],
    test: ['broker/scenarios/returned-node.test.ts', 'acknowledges nothing into a topic that was deleted'],
  },
  {
    name: 'read-omits-added-partitions',
    description: 'a node with an old catalogue leaves out the new partitions',
    edits: [
      {
        file: 'broker/core/catalogue/topic-lookup.ts',
        from: "if (partition !== 'all')",
        to: "if (partition === 'all') partition = 0;",
      },
    ],
    test: ['broker/scenarios/stale-catalogue.test.ts', 'do not leave out the new ones'],
  },
  {
    name: 'trim-ignores-a-new-group',
    description: 'a leader with an old catalogue trims the records of a new consumer group',
    edits: [{ file: 'broker/core/catalogue/trim-partition.ts', from: 'await catchUp(context)', to: '' }],
    test: ['broker/scenarios/stale-catalogue.test.ts', 'a trim does not remove the records'],
  },
  {
    name: 'deposed-leader-refuses-an-offset',
    description: 'a deposed leader gives a final refusal for a valid offset',
    edits: [{ file: 'broker/core/calls/routing.ts', from: 'withConfirmedRange(local, () => ', to: '(' }],
    test: ['broker/scenarios/stale-catalogue.test.ts', 'a leader that no majority confirms'],
  },
  {
    name: 'deposed-leader-resets-a-kafka-consumer',
    description: 'a deposed leader calls a valid offset out of range, so the consumer skips or repeats records',
    edits: [{ file: 'broker/ports/kafka/handlers/fetch.ts', from: 'await this.#confirm(partition)', to: '{}' }],
    test: ['broker/ports/kafka/handlers/fetch.test.ts', 'only a confirmed leader'],
  },
  {
    name: 'kafka-commits-overtake',
    description: 'a commit that fails early lets the next one overtake the previous one',
    edits: [{ file: 'broker/ports/kafka/sequencer.ts', from: 'void before.then', to: 'void Promise.resolve().then' }],
    test: ['broker/ports/kafka/sequencer.test.ts', 'an operation that ends early'],
  },
  {
    name: 'kafka-retention-zero-keeps-all',
    description: '`retention.ms=0` keeps records indefinitely',
    edits: [{ file: 'broker/ports/kafka/settings/known-settings.ts', from: 'limit === 0n', to: 'false' }],
    test: ['broker/ports/kafka/handlers/topics.test.ts', 'AlterConfigs replaces all settings'],
  },
  {
    name: 'namesake-opens-a-kafka-group',
    description: "a group of the same name in another topic opens another team's Kafka group",
    edits: [
      { file: 'broker/ports/kafka/groups/group-rights.ts', from: 'ageIn(a) - ageIn(b)', to: 'ageIn(b) - ageIn(a)' },
    ],
    test: ['broker/ports/kafka/groups/group-rights.test.ts', 'does not open one whose members are away'],
  },
  {
    name: 'revoked-token-takes-a-job',
    description: 'a waiting take gives a job to a token that was revoked meanwhile',
    edits: [
      {
        file: 'broker/features/groups/take/take-anywhere.ts',
        from: 'this.#call.access?.recheck()\n      if',
        to: 'if',
      },
    ],
    test: ['broker/scenarios/identities.test.ts', 'a call that waits for jobs ends'],
  },
  {
    name: 'lagging-node-refuses-a-token',
    description: 'a node that cannot catch up gives a final refusal for a new token',
    edits: [{ file: 'broker/access/access-control.ts', from: 'isDecided ? caller', to: 'true ? caller' }],
    test: ['broker/access/access-control.test.ts', 'a token is not called wrong'],
  },
  {
    name: 'abandoned-append-is-stored',
    description: "an append that waits for its caller's limit is stored after the caller has gone",
    edits: [
      {
        file: 'broker/access/call-access.ts',
        from: 'INFINITY, signal)) return',
        to: 'INFINITY, AbortSignal.any([]))) return',
      },
    ],
    test: ['broker/scenarios/identities.test.ts', 'not stored once the caller has gone'],
  },
  {
    name: 'ipv6-addresses-escape-limits',
    description: 'short addresses of one IPv6 /64 have separate limits for failed logins',
    edits: [{ file: 'broker/access/failed-logins.ts', from: '...omitted, ', to: '' }],
    test: ['broker/access/failed-logins.test.ts', 'is counted as'],
  },
  {
    name: 'new-leader-leaks-credit',
    description: 'credit for a hand-out of the previous leader never returns, so the worker stalls',
    edits: [
      { file: 'broker/features/groups/consume/consume-stream.ts', from: 'left, this.#expected)', to: 'left, 0)' },
    ],
    test: ['broker/features/groups/consume/consume-stream.test.ts', 'their partition got another leader'],
  },
  {
    name: 'retention-leaks-credit',
    description: 'credit for records that retention removed never returns, so the worker stalls',
    edits: [
      { file: 'broker/features/groups/consume/consume-stream.ts', from: 'left += trimmed.length +', to: 'left +=' },
    ],
    test: ['broker/features/groups/consume/consume-stream.test.ts', 'which retention removed before'],
  },
  {
    name: 'read-passes-its-end',
    description: 'a read that is not live returns records that were appended after it began',
    edits: [{ file: 'broker/core/read/read-event.ts', from: 'header.baseOffset < end', to: 'true' }],
    test: ['broker/core/read/partition-read.test.ts', 'ends at the high watermark of its start'],
  },
  {
    name: 'failed-grpc-call-stays-open',
    description: 'a failed bidirectional call keeps its stream and its memory',
    edits: [{ file: 'broker/ports/connect/connect-handler.ts', from: 'closeAfterTrailers(response)', to: '{}' }],
    test: ['broker/ports/connect/connect-protocol.test.ts', 'a failed bidirectional gRPC call'],
  },
  {
    name: 'dialling-peer-socket-leaks',
    description: 'a closed connection to another node goes on dialling',
    edits: [{ file: 'broker/core/cluster/peer-sessions.ts', from: 'this.#dialling?.destroy()', to: '' }],
    test: ['broker/core/cluster/peer-sessions.test.ts', 'ended while it dials'],
  },
]
