/**
 * Defects that drawn seeds must find. Some were planted to judge the simulation, and the others undo fixes of faults that
 * users met. No plan was written for any of them.
 */
import type { Edit } from '../planting/defect.ts'
import { COMPACTION } from './compaction.ts'
import { CONSUMERS } from './consumers.ts'
import { KEY_LIMITS } from './key-limits.ts'
import { KEYS } from './keys.ts'
import type { Mutant } from './mutant.ts'
import { PARKED_KEYS } from './parked-keys.ts'
import { RECOVERY } from './recovery.ts'
import { RUNNING_HANDLERS } from './running-handlers.ts'
import { TABLE } from './table.ts'

function drawn(name: string, description: string, ...edits: readonly Edit[]): Mutant {
  return { name, description, isDrawn: true, edits }
}

/** A mutant that another simulation, a row or a test finds too. */
function alsoDrawn(name: string): Mutant {
  const others = [
    ...COMPACTION,
    ...CONSUMERS,
    ...KEY_LIMITS,
    ...KEYS,
    ...PARKED_KEYS,
    ...RUNNING_HANDLERS,
    ...TABLE,
    ...RECOVERY,
  ]
  const { description, edits } = others.find(one => one.name === name)!
  return drawn(`${name}-in-drawn-seeds`, description, ...edits)
}

export const DRAWN: readonly Mutant[] = [
  drawn('forwarded-append-is-repeated', 'a node forwards an append again after it has lost the answer', {
    file: 'broker/core/append/append-router.ts',
    from: 'if (!isLeaderMoved(error)) return false',
    to: "if (!isLeaderMoved(error) && (error as MillraceError).code !== 'CONNECTION_LOST') return false",
  }),
  drawn('lost-link-leaves-batches-certain', 'a batch whose answer was lost with its link is called not stored', {
    file: 'client/lane/append-lane.ts',
    from: 'slot.attempt = 0\n      slot.uncertain = true',
    to: 'slot.attempt = 0',
  }),
  drawn('cut-accepts-an-unconfirmed-hold', 'a backup shows its partitions at different moments', {
    file: 'broker/core/members/backup-cut.ts',
    from: 'if (unconfirmed !== undefined) {',
    to: 'if (false) {',
  }),
  drawn('fetch-counts-from-the-start-of-the-frame', 'a fetch that begins inside a batch gets wrong offsets', {
    file: 'broker/ports/kafka/record-conversion.ts',
    from: 'const offset = stored.offset(i)',
    to: 'const offset = stored.offset(i - stored.indexFrom(from))',
  }),
  drawn('checkpoint-omits-ids', 'a replica that starts from its checkpoint has forgotten the ids of records', {
    file: 'topics/features/ids/record-ids.ts',
    from: 'return this.#known.rows.takeChanges()',
    to: 'return { puts: [], deletes: [], retain() {} }',
  }),
  drawn('failed-commit-is-confirmed', 'a Kafka commit that has failed is answered without an error', {
    file: 'broker/ports/kafka/handlers/offset-commit.ts',
    from: "error === undefined ? KafkaError.NONE : coordinatorError(error, 'topic')",
    to: 'KafkaError.NONE',
  }),
  drawn('topics-expire-by-default', 'a topic without a chosen limit removes its records after seven days', {
    file: 'record/base/topic-fields.ts',
    from: "  retentionMs: { kind: 'duration', min: 0, max: 9_007_199_254_740_991, fallback: 0 }",
    to: "  retentionMs: { kind: 'duration', min: 0, max: 9_007_199_254_740_991, fallback: 604_800_000 }",
  }),
  drawn('fold-drops-ids', 'erasing one key takes the ids from the other records of its batch', {
    file: 'topics/features/compaction/fold/fold-engine.ts',
    from: 'records.set.record(i)',
    to: 'records.set.recordWithoutId(i)',
  }),
  drawn('waiting-node-asks-no-caller', 'the first node of a grown cluster has nobody to ask after a rebuild', {
    file: 'broker/node/join-cluster.ts',
    from: '    callers = await transport.callers?.()\n',
    to: '',
  }),
  ...[
    'recall-precedes-the-missed-hand-out',
    'repeated-erasure-leaves-jobs',
    'cut-off-node-keeps-leading',
    'campaigns-before-unknown-peers-can-call',
    'new-leader-counts-no-held-records',
    'accepted-keys-are-not-indexed',
    'parked-job-is-passed',
    'seek-ends-parked-jobs',
    'timeout-frees-the-key',
    'close-frees-the-key',
  ].map(alsoDrawn),
]
