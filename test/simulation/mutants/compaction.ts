/** Defects in compaction. */
import type { Mutant } from './mutant.ts'

const FOLDER = 'topics/features/compaction'
const COMPACTOR = `${FOLDER}/replica/compactor.ts`
const ENGINE = `${FOLDER}/fold/fold-engine.ts`
const VIEW = `${FOLDER}/replica/kept-view.ts`

const simulation = 'compaction'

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
    edits: [{ file: COMPACTOR, from: 'if (rule.end === 0 ||', to: 'if (rule.end >= 0 ||' }],
  },
  {
    name: 'damaged-kept-file-stays',
    description: 'a replica never repairs a kept file',
    simulation,
    edits: [{ file: COMPACTOR, from: 'if (kept.damagedFiles.length > 0)', to: 'if (false)' }],
  },
  {
    name: 'short-pass-ends-the-fold',
    description: 'a pass that has run out of memory for keys rewrites the log that it has not scanned',
    simulation,
    edits: [
      {
        file: `${FOLDER}/fold/fold-pass.ts`,
        from: 'return { end: offset, holes }',
        to: 'return { end: Math.max(end, offset), holes }',
      },
    ],
  },
  {
    name: 'tombstones-do-not-age',
    description: 'a tombstone is removed right after the older records of its key',
    simulation,
    edits: [{ file: `${FOLDER}/fold-decision.ts`, from: 'nowMs - rule.agingSinceMs < retentionMs', to: 'false' }],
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
]
