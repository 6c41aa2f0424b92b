/** Defects of the log store: durability and recovery. */
import type { Mutant } from './mutant.ts'

export const LOG_STORE: readonly Mutant[] = [
  {
    name: 'times-must-rise',
    description: 'a log is treated as damaged because a clock was ahead for a moment',
    edits: [
      {
        file: 'log-store/contract/frame-sequence.ts',
        from: 'if (header.term < previous.term) return',
        to: 'if (header.term < previous.term || header.timestamp < previous.timestamp) return',
      },
    ],
    seeds: 30,
  },
  {
    name: 'initial-vote-not-stored',
    description: 'the vote that a replica is created with is not on its disk',
    edits: [
      {
        file: 'log-store/store/segmented-log-store.ts',
        from: 'unfit: undefined, ...first }',
        to: 'unfit: undefined, ...first, term: 0, vote: 0 }',
      },
    ],
  },
  {
    name: 'acknowledge-before-fsync',
    description: 'a write is confirmed before its round is durable',
    edits: [
      {
        file: 'log-store/log/segmented-group-log.ts',
        from: 'else if (!(await this.#writer.append(frames, ballot, commit))) return',
        to: `else {
      for (const queued of batch) queued.done()
      if (!(await this.#writer.append(frames, ballot, commit))) return
    }`,
      },
      {
        file: 'log-store/log/segmented-group-log.ts',
        from: 'this.#answer([...batch, ',
        to: 'this.#answer([...batch.map(queued => (frames.length > 0 ? { ...queued, done() {} } : queued)), ',
      },
    ],
  },
  {
    name: 'new-segment-not-synced',
    description: 'the first round of a segment is written and never synced',
    edits: [
      {
        file: 'log-store/log/new-segment.ts',
        from: 'const isDurable = written && (await faults.sync(path, () => temporaryFile.datasync()))',
        to: 'const isDurable = written',
      },
    ],
  },
  {
    name: 'no-folder-fsync-on-roll',
    description: 'the name of a new segment is not made durable',
    edits: [
      {
        file: 'log-store/log/new-segment.ts',
        from: 'return faults.sync(folder, () => disk.syncFolder(folder))',
        to: 'return true',
      },
    ],
  },
  {
    name: 'one-copy-of-the-votes',
    description: 'term and vote are written once, not twice',
    edits: [
      { file: 'log-store/files/vote-file.ts', from: 'for (const copy of [0, 1]) {', to: 'for (const copy of [0]) {' },
    ],
  },
  {
    name: 'vote-answered-after-one-copy',
    description: 'a vote is confirmed when it is written, and synced only later',
    edits: [
      {
        file: 'log-store/files/vote-file.ts',
        from: 'return this.#faults.sync(this.#path, () => this.#file.datasync())',
        to: 'void this.#faults.sync(this.#path, () => this.#file.datasync())\n    return true',
      },
    ],
  },
  {
    name: 'votes-not-written-again',
    description: 'after an unclean stop, votes count that may be in the page cache only',
    edits: [
      { file: 'log-store/store/segmented-log-store.ts', from: 'if (!cleanStop) await votes.rewriteAll()', to: '' },
    ],
  },
  {
    name: 'last-round-not-written-again',
    description: 'after an unclean stop, a round counts that may be in the page cache only',
    edits: [
      {
        file: 'log-store/recovery/recovery.ts',
        from: "const rewrites = (verdict === 'rewriteLastRound' || isUnproven) && end.index > base.index",
        to: 'const rewrites = false',
      },
    ],
  },
  {
    name: 'damage-is-cut-off',
    description: 'a bad checksum in the middle of a log is treated as its end',
    edits: [
      {
        file: 'log-store/segments/segment-scanner.ts',
        from: "return { kind: 'damaged', position, detail, nextRecord: at }",
        to: "return { kind: 'incomplete', position, detail }",
      },
      {
        file: 'log-store/recovery/recovery-table.ts',
        from: "if (mark.generation > found.generation || found.lastIndex < mark.lastIndex) return 'uncertain'",
        to: '',
      },
    ],
  },
  {
    name: 'shorter-log-unnoticed',
    description: 'a log that ends below its mark is accepted',
    edits: [
      {
        file: 'log-store/recovery/recovery-table.ts',
        from: "if (mark.generation > found.generation || found.lastIndex < mark.lastIndex) return 'uncertain'",
        to: "if (mark.generation > found.generation || found.lastIndex < mark.lastIndex) return 'newGeneration'",
      },
    ],
  },
  {
    name: 'truncation-in-place',
    description: 'entries are replaced without a new generation',
    edits: [
      {
        file: 'log-store/log/log-writer.ts',
        from: '? await this.#appendInNewSegment(content, truncates || this.#closed)',
        to: '? await this.#appendInNewSegment(content, this.#closed)',
      },
    ],
  },
  {
    name: 'sync-error-ignored',
    description: 'a failed fsync is repeated, and the second result is trusted',
    edits: [
      {
        file: 'log-store/resources/storage-faults.ts',
        from: 'const error = await failureOf(datasync)',
        to: 'const error = (await failureOf(datasync)) && (await failureOf(datasync))',
      },
    ],
  },
  {
    name: 'round-before-its-vote',
    description: 'entries are written before the vote file has their term',
    edits: [{ file: 'log-store/log/segmented-group-log.ts', from: 'queued.ballotDurable = false\n', to: '\n' }],
  },
]
