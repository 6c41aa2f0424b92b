/** One defect for each rule of the journal. */
export const JOURNAL_DEFECTS: readonly (readonly [name: string, file: string, sound: string, defective: string])[] = [
  ['a record is acknowledged before its sync', 'journal/journal-file.ts', "'writeThrough'", "'write'"],
  ['the name of a file is not durable', 'journal/journal-file.ts', 'await disk.syncFolder(folder)', ''],
  ['a file is removed without a checkpoint', 'journal/journal.ts', '[...users]', '[]'],
  ['a file is removed before the mark covers it', 'journal/journal.ts', 'await mark.writeBothCopies()', ''],
  ['a start does not sync the removal of files', 'journal/journal.ts', 'if (stored.hasFolder)', 'if (false)'],
  ['the salt is not compared', 'files/journal-record.ts', 'salt) !== 0', 'salt) === 2'],
  ['the position is not compared', 'files/journal-record.ts', ' || getU64(header, 32) !== position', ''],
  ['the claims have no checksum', 'files/journal-record.ts', 'crc32(body) !== header.getUint32(40, true)', 'false'],
  [
    'a record does not repeat the claims before it',
    'journal/journal-writer.ts',
    'this.#previous, batch)',
    '[], batch)',
  ],
  ['frames of a dropped replica are redone', 'journal/stored-journal.ts', 'claim.replicaId === replicaId', 'true'],
  [
    'frames of an earlier generation are redone',
    'journal/stored-journal.ts',
    'claim.generation === generation',
    'true',
  ],
  [
    'the scan ends at damage',
    'journal/stored-journal.ts',
    'if (record === null) continue',
    'if (record === null) return',
  ],
  ['several lost records go unnoticed', 'journal/stored-journal.ts', 'record.number - 2', '0'],
  ['a header proves nothing', 'journal/stored-journal.ts', 'journal.#lastBegun - 1', '0'],
  [
    'the mark leaves out journaled entries',
    'log/log-writer.ts',
    'lastIndex: this.acknowledged.index',
    'lastIndex: this.#end.index',
  ],
  [
    'a checkpoint in the page cache is trusted',
    'recovery/recovery.ts',
    "'rewriteLastRound' || isUnproven",
    "'rewriteLastRound'",
  ],
]
