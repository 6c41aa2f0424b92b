/** Defects of the log store. The exploration of crashes and damage must find all of them. */
import type { Defect } from '../../mutants/planting/defect.ts'
import { detect } from '../../mutants/planting/detect.ts'
import { exploreInThread } from './exploration.ts'
import { type Part, passed } from './verdict.ts'

type Row = readonly [name: string, file: string, from: string, to: string]

/** Defects known from other logs. */
const KNOWN: readonly Row[] = [
  [
    'a new segment is acknowledged without an fsync of its folder',
    'log/new-segment.ts',
    'return faults.sync(folder, () => disk.syncFolder(folder))',
    'return true',
  ],
  [
    'the log is cut at a bad checksum',
    'segments/segment-scanner.ts',
    "return { kind: 'damaged', position, detail, nextRecord: at }",
    "return { kind: 'incomplete', position, detail }",
  ],
  [
    'frames that fit only one end of a hole are accepted for it',
    'contract/frame-sequence.ts',
    'return isSameEntry(at, part.last) && isPartOf(hole, part)',
    'return at.index === part.last.index',
  ],
  [
    'a read skips a hole without an error',
    'segments/segment-reader.ts',
    'if (gap === undefined || (entry !== undefined && entry.index > gap.last.index)) return leadsPast ? undefined : entry',
    'if (gap === undefined || (entry !== undefined && entry.index > gap.last.index)) return entry',
  ],
  [
    'a round is acknowledged before its fdatasync',
    'log/log-writer.ts',
    "disk.open(segment.path, 'writeThrough')",
    "disk.open(segment.path, 'write')",
  ],
  [
    'space after a round is preallocated by a write that is not awaited',
    'log/log-writer.ts',
    'await file.writev([...round.buffers, zeroes], segment.end)',
    'await file.writev(round.buffers, segment.end); void file.writev([zeroes], round.end)',
  ],
  ['only one copy of a vote is written', 'files/vote-file.ts', 'for (const copy of [0, 1])', 'for (const copy of [0])'],
  [
    'the end of the log is trusted after a kill without being made durable again',
    'recovery/recovery.ts',
    "const rewrites = (verdict === 'rewriteLastRound' || isUnproven) && end.index > base.index",
    'const rewrites = false',
  ],
]

/** One defect for each rule of the journal. */
const JOURNAL: readonly Row[] = [
  ['a record is acknowledged before its sync', 'journal/journal-file.ts', "'writeThrough'", "'write'"],
  ['the name of a file is not durable', 'journal/journal-file.ts', 'await disk.syncFolder(folder)', ''],
  ['a file is removed without a checkpoint', 'journal/journal.ts', '[...users]', '[]'],
  ['a file is removed before the mark covers it', 'journal/journal.ts', 'await mark.writeBothCopies()', ''],
  ['a start does not sync the removal of files', 'journal/journal.ts', 'if (stored.hasFolder)', 'if (false)'],
  [
    'the ring overwrites frames before their checkpoint',
    'segments/group-tail.ts',
    'index >= this.#pinnedFrom',
    'false',
  ],
  [
    'a checkpoint takes replaced frames from the tail',
    'log/journaled-writes.ts',
    'this.#detached = this.#storedFrames()',
    '',
  ],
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

function defectsOf(prefix: string, rows: readonly Row[]): readonly Defect[] {
  return rows.map(([name, file, from, to]) => ({
    name: prefix + name,
    edits: [{ file: `log-store/${file}`, from, to }],
  }))
}

export const DISK_DEFECTS: readonly Defect[] = [...defectsOf('', KNOWN), ...defectsOf('journal: ', JOURNAL)]

async function explore(env: NodeJS.ProcessEnv): Promise<string | undefined> {
  return (await exploreInThread({ seeds: [2, 1, 3, 4], damagesPerSeed: 500 }, env)).violation
}

export const DEFECT_PARTS: readonly Part[] = DISK_DEFECTS.map(defect => ({
  name: `planted defect: ${defect.name}`,
  run: async () => passed(`found: ${await detect(defect, explore)}`),
}))
