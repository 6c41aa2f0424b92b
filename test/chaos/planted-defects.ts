/**
 * Defects known from other logs, each planted in a copy of the sources. The exploration must find all of them. A defect
 * that can no longer be planted, because the source has changed, is a failure, too.
 */

import { readFileSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { exploreInThread } from './exploration.ts'
import { JOURNAL_DEFECTS } from './journal-defects.ts'
import { failed, type Part, passed } from './verdict.ts'

interface Defect {
  readonly name: string
  /** Path in the sources of log-store. */
  readonly file: string
  /** Source text to replace. It must occur exactly once. */
  readonly sound: string
  readonly defective: string
}

const DEFECTS: readonly Defect[] = [
  {
    name: 'a new segment is acknowledged without an fsync of its folder',
    file: 'log/new-segment.ts',
    sound: 'return faults.sync(folder, () => disk.syncFolder(folder))',
    defective: 'return true',
  },
  {
    name: 'the log is cut at a bad checksum',
    file: 'segments/segment-scanner.ts',
    sound: "return { kind: 'damaged', position, detail, nextRecord: at }",
    defective: "return { kind: 'incomplete', position, detail }",
  },
  {
    name: 'frames that fit only one end of a hole are accepted for it',
    file: 'contract/frame-sequence.ts',
    sound: 'return isSamePosition(at, part.last) && isPartOf(hole, part)',
    defective: 'return at.index === part.last.index',
  },
  {
    name: 'a read skips a hole without an error',
    file: 'segments/segment-reader.ts',
    sound:
      'if (gap === undefined || (entry !== undefined && entry.index > gap.last.index)) return leadsPast ? undefined : entry',
    defective: 'if (gap === undefined || (entry !== undefined && entry.index > gap.last.index)) return entry',
  },
  {
    name: 'a round is acknowledged before its fdatasync',
    file: 'log/log-writer.ts',
    sound: "disk.open(segment.path, 'writeThrough')",
    defective: "disk.open(segment.path, 'write')",
  },
  {
    name: 'space after a round is preallocated by a write that is not awaited',
    file: 'log/log-writer.ts',
    sound: 'await file.writev([...round.buffers, zeroes], segment.end)',
    defective: 'await file.writev(round.buffers, segment.end); void file.writev([zeroes], round.end)',
  },
  {
    name: 'only one copy of a vote is written',
    file: 'files/vote-file.ts',
    sound: 'for (const copy of [0, 1])',
    defective: 'for (const copy of [0])',
  },
  {
    name: 'the end of the log is trusted after a kill without being made durable again',
    file: 'recovery/recovery.ts',
    sound: "const rewrites = (verdict === 'rewriteLastRound' || isUnproven) && end.index > base.index",
    defective: 'const rewrites = false',
  },
  ...JOURNAL_DEFECTS.map(([name, file, sound, defective]) => ({ name: `journal: ${name}`, file, sound, defective })),
]

const PACKAGE: string = new URL('../../packages/log-store', import.meta.url).pathname
const SEEDS: readonly number[] = [2, 1, 3, 4]

/** Defects whose source text no longer occurs exactly once. */
export function defectMisfits(): readonly string[] {
  return DEFECTS.flatMap(({ name, file, sound }) => {
    const places = placesOf(sound, readFileSync(join(PACKAGE, 'src', file), 'utf8'))
    return places === 1 ? [] : [`${name}: ${file} contains the text to replace ${places} times, not once`]
  })
}

function placesOf(text: string, source: string): number {
  return source.split(text).length - 1
}

export const DEFECT_PARTS: readonly Part[] = DEFECTS.map(defect => ({
  name: `planted defect: ${defect.name}`,
  async run() {
    const copy = await mkdtemp(join(tmpdir(), 'millrace-defect-'))
    try {
      const sources = await copySources(copy)
      const path = join(sources, defect.file)
      const sound = await readFile(path, 'utf8')
      const places = placesOf(defect.sound, sound)
      if (places !== 1)
        return failed(`cannot be planted: ${defect.file} contains the text to replace ${places} times, not once`)
      await writeFile(
        path,
        sound.replace(defect.sound, () => defect.defective),
      )
      const { violation, crashStates } = await exploreInThread({ sources, seeds: SEEDS, damagesPerSeed: 500 })
      return violation === undefined
        ? failed(`not found in ${crashStates} crash states`)
        : passed(`found: ${violation}`)
    } finally {
      await rm(copy, { recursive: true })
    }
  },
}))

async function copySources(folder: string): Promise<string> {
  const sources = join(folder, 'src')
  await mkdir(sources)
  await cp(join(PACKAGE, 'src'), sources, { recursive: true })
  await cp(join(PACKAGE, 'package.json'), join(folder, 'package.json'))
  await symlink(join(PACKAGE, 'node_modules'), join(folder, 'node_modules'))
  return sources
}
