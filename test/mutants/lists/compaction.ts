/** Defects in compaction and erasing. */
import type { Mutant } from './mutant.ts'

const FOLDER = 'topics/features/compaction'
const COMPACTOR = `${FOLDER}/replica/compactor.ts`
const ENGINE = `${FOLDER}/fold/fold-engine.ts`
const VIEW = `${FOLDER}/replica/kept-view.ts`
const GROUPS = 'topics/features/groups'
const PASS = `${FOLDER}/fold/fold-pass.ts`

const simulation = 'compaction'

function inErasure(name: string, description: string, file: `topics/${string}`, from: string, to: string): Mutant {
  return { name, description, simulation: 'erasure', edits: [{ file, from, to }] }
}

function inRepeatedErasure(name: string, description: string, edit: Mutant['edits'][number]): Mutant {
  return { name, description, row: 'erase by prefix', edits: [edit] }
}

export const COMPACTION: readonly Mutant[] = [
  {
    name: 'tombstone-uncovers-another-partition',
    description: 'a tombstone expires, and an older value in another partition is the newest again',
    edits: [{ file: `${FOLDER}/fold-decision.ts`, from: 'Math.min(expiredBelow, clearedBelow)', to: 'expiredBelow' }],
    test: ['test/contracts/keys/spread-keys.test.ts', 'hides a value'],
  },
  {
    name: 'old-files-are-not-compacted',
    description: 'a fold removes a tombstone, and keeps the older value in its old files',
    simulation,
    edits: [
      {
        file: ENGINE,
        from: 'this.#newest.get(index.keys, from, to) > offset',
        to: '(offset >= this.#plan.logFrom && this.#newest.get(index.keys, from, to) > offset)',
      },
    ],
  },
  {
    name: 'newest-record-is-compacted',
    description: 'a fold also removes the newest record of a key',
    simulation,
    edits: [{ file: ENGINE, from: 'from, to) > offset', to: 'from, to) >= offset' }],
  },
  {
    name: 'log-is-trimmed-before-the-fold',
    description: 'a replica trims its log to the end of the rule before it has the files',
    simulation,
    edits: [
      {
        file: COMPACTOR,
        from: 'kept.trimOffset = kept.manifest.end',
        to: 'kept.trimOffset = Math.max(kept.manifest.end, machine.fold.end)',
      },
    ],
  },
  {
    name: 'fold-trims-before-its-checkpoint',
    description: 'the first trim precedes the checkpoint with the rule',
    simulation,
    edits: [{ file: COMPACTOR, from: 'if (kept.trimOffset === 0) await machine.checkpoint()', to: '' }],
  },
  {
    name: 'snapshot-precedes-kept-files',
    description: 'a snapshot replaces the log of a replica that lacks the files before it',
    simulation,
    edits: [{ file: COMPACTOR, from: '!needsKeptFiles(entries, nextOffset)', to: 'true' }],
  },
  {
    name: 'damaged-kept-file-stays',
    description: 'a replica never repairs a kept file',
    simulation,
    edits: [{ file: COMPACTOR, from: 'if (repairsNow)', to: 'if (false)' }],
  },
  {
    name: 'short-pass-ends-the-fold',
    description: 'a pass that has run out of memory for keys rewrites the log that it has not scanned',
    simulation,
    edits: [
      {
        file: PASS,
        from: 'return { end: offset, holes,',
        to: 'return { end: Math.max(end, offset), holes,',
      },
    ],
  },
  {
    name: 'tombstones-do-not-age',
    description: 'a tombstone is removed right after the older records of its key',
    simulation,
    edits: [{ file: `${FOLDER}/fold-decision.ts`, from: 'nowMs - aging.sinceMs < tombstoneRetentionMs', to: 'false' }],
  },
  {
    name: 'missing-kept-files-are-empty',
    description: 'a replica without its files answers that keys have no records',
    simulation,
    edits: [{ file: VIEW, from: 'this.assertComplete()', to: '' }],
  },
  {
    name: 'conditions-ignore-kept-files',
    description: 'a condition sees only the log',
    simulation,
    edits: [
      { file: 'topics/features/keys/partition-keys.ts', from: 'from < this.#partition.kept.endOffset || ', to: '' },
    ],
  },
  {
    name: 'stateless-replica-drops-kept-files',
    description: 'a replica without its checkpoint takes the base of its log for the start of the partition',
    simulation,
    edits: [{ file: VIEW, from: 'isStateMissing ? 0 : logStartOffset', to: 'logStartOffset' }],
  },
  {
    name: 'streams-are-compacted',
    description: 'an ordinary record replaces the records of the stream that has its key',
    simulation,
    edits: [{ file: ENGINE, from: 'const isPlain = !index.hasStreams && ', to: 'const isPlain = ' }],
  },
  {
    name: 'group-cancels-survivors',
    description: 'a consumer group cancels all records of a frame that has a gap',
    simulation,
    edits: [
      {
        file: `${GROUPS}/reads/recent-keys.ts`,
        from: 'if (index.hasStreams) for (let i = from; i < to; i++) if (index.isControl(i))',
        to: 'for (let i = from; i < to; i++) if (records.count < records.end - records.first || index.isControl(i))',
      },
    ],
  },
  {
    name: 'cancel-skips-a-record',
    description: 'a cancel also settles the next record that is appended',
    simulation,
    edits: [
      {
        file: `${GROUPS}/state/apply-cancels.ts`,
        from: "ledger.settleAs('cancelled', offset)",
        to: 'ledger.past.add(at.nextOffset + 10); ledger.past.add(offset)',
      },
    ],
  },
  {
    name: 'removed-records-stay-held',
    description: 'a consumer group never cancels a record that was removed before its hand-out was read',
    simulation,
    edits: [
      {
        file: `${GROUPS}/leader/consumer-host.ts`,
        from: 'for (const offset of unsent) leader.exclusive.cancel({ offset, isUnsent: true, isCancelled: false })',
        to: '',
      },
    ],
  },
  {
    name: 'returned-gap-is-handed-out',
    description: 'a new leader both cancels and hands out a compacted record that a member has returned',
    edits: [{ file: `${GROUPS}/dispatch/log-scan.ts`, from: 'this.#inherited.at(-1) ?? []', to: '[] as number[]' }],
    test: [`${GROUPS}/leader/compacted-gaps.test.ts`, 'a compacted record that returns to a new leader'],
  },
  inErasure('erasure-skips-old-files', 'a fold erases only in the log', PASS, 'await io.mayHave(file, key)', 'false'),
  inErasure(
    'erasure-removes-later-records',
    'a fold also erases the records after the tombstone',
    ENGINE,
    'from, to) > records.offset(i)',
    'from, to) >= 0',
  ),
  inErasure(
    'purge-keeps-trimmed-records',
    'a file keeps the bytes below the log start',
    PASS,
    'file.first < plan.purgedBelow ||',
    '',
  ),
  inErasure(
    'erased-key-stays',
    'a file keeps an expired tombstone',
    PASS,
    '< plan.erasuresBelow) return true',
    '< 0) return true',
  ),
  inErasure(
    'erased-key-is-read',
    'a read of a key ignores its erasure until the fold',
    'topics/features/keys/partition-keys.ts',
    'Math.max(fromOffset, this.#partition.erasedBelow(key))',
    'fromOffset',
  ),
  inErasure(
    'slow-replica-forgets-erasure',
    'a replica serves its log after the erasure has left its state',
    VIEW,
    'tombstonesBelow, erasuresBelow) : 0',
    'tombstonesBelow) : 0',
  ),
  inErasure(
    'purge-ends-before-its-fold',
    'a replica reports a purge as finished at once',
    'topics/features/erasure/purger.ts',
    'this.#obstacle(replica, purge) === undefined',
    'true',
  ),
  inErasure(
    'erased-record-is-handed-out',
    'a hand-out ignores an erasure until the fold',
    'topics/features/erasure/erasure-state.ts',
    'this.endOffset = baseOffset',
    '',
  ),
  inErasure(
    'erased-record-stays-parked',
    'an erasure leaves the open records of consumer groups',
    'topics/features/erasure/erased-jobs.ts',
    'if (offsets.length === 0) return',
    'return',
  ),
  inRepeatedErasure('repeated-erasure-leaves-jobs', 'a batch cancels only the jobs of its own keys', {
    file: 'topics/features/erasure/erasure-host.ts',
    from: 'isBatch ? await this.#cancelLeftJobs(keys.length === 0) : timeMs',
    to: 'timeMs',
  }),
  inRepeatedErasure('cancel-hides-a-key', 'a batch cancels the scheduled record of a key before it has a placeholder', {
    file: 'broker/features/erasure/erase.ts',
    from: 'if (placeholders.length > 0) await',
    to: 'if (false) await',
  }),
  {
    name: 'placeholder-erases',
    description: 'a batch reports a key as erased while its scheduled record waits',
    edits: [
      {
        file: 'topics/features/erasure/erasing-tombstone.ts',
        from: 'count, codec }\n}',
        to: 'count, codec, mark: erasureMark(timeMs) }\n}',
      },
    ],
    test: ['test/contracts/keys/erasing.test.ts', 'does not report waiting records as erased'],
  },
  inErasure(
    'group-misses-erasure',
    'an erasing tombstone is removed before a consumer group has handled it',
    `${FOLDER}/fold-decision.ts`,
    'Math.min(below, offset), agedBelow)',
    'below, agedBelow)',
  ),
  inErasure(
    'erased-stream-is-served',
    'the leader keeps an erased stream in its cache',
    'topics/features/streams/stream-leader.ts',
    'this.#resume(known, undefined)',
    'this.#resume(known, known.stream)',
  ),
  inErasure(
    'stateless-replica-is-read',
    'a replica without its checkpoint serves its files, and knows no erasure',
    'topics/partition/core-replica.ts',
    '|| !this.machine.isStateMissing) return unusable',
    '|| true) return unusable',
  ),
]
