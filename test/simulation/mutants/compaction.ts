/** Defects in compaction and erasing. */
import type { Mutant } from './mutant.ts'

const FOLDER = 'topics/features/compaction'
const COMPACTOR = `${FOLDER}/replica/compactor.ts`
const ENGINE = `${FOLDER}/fold/fold-engine.ts`
const VIEW = `${FOLDER}/replica/kept-view.ts`
const PASS = `${FOLDER}/fold/fold-pass.ts`

const simulation = 'compaction'

function inErasure(name: string, description: string, file: `topics/${string}`, from: string, to: string): Mutant {
  return { name, description, simulation: 'erasure', edits: [{ file, from, to }] }
}

export const COMPACTION: readonly Mutant[] = [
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
    name: 'half-folded-files-are-served-early',
    description:
      'a replica serves the files of an unfinished fold before it has applied the records that replace theirs',
    simulation,
    edits: [{ file: VIEW, from: 'if (neededLogEnd(this.manifest) >', to: 'if (this.manifest.end >' }],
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
]
