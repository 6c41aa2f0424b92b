/**
 * The I/O of one pass of a fold: feeds the fold engine from the old kept files and the log, and writes the new kept
 * files.
 */

import { type Hole, LogDamaged } from '@millrace/log-store'
import { type Frame, nextOffsetAfter } from '@millrace/record'
import { erasedKeyOf, isErasure } from '../../../partition/frame-marks.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import type { BuiltFile } from '../files/file-builder.ts'
import { type KeptFile, keptBytes, type Manifest, neededLogEnd } from '../files/manifest.ts'
import { compacts, type FoldEngine, type FoldPlan } from './fold-engine.ts'

export interface FoldIo {
  /** Reads the old kept files below the offset `FoldPlan.logFrom`, and the log from there on. */
  readonly read: (offset: number, bytesMax: number) => Promise<readonly Frame[]>
  readonly isGivenUp: (hole: Hole) => Promise<boolean>
  readonly write: (built: BuiltFile) => Promise<void>
  /** False if the kept file certainly has no record of the key. */
  readonly mayHave: (file: KeptFile, key: Uint8Array) => Promise<boolean>
  /** False while the fold must not replace the old kept files. */
  readonly mayInstall: () => boolean
  /**
   * Switches to a new manifest in the middle of a fold, which frees the old kept files that are already rewritten.
   * Later reads use its files.
   */
  readonly install: (manifest: Manifest) => Promise<void>
  readonly onProgress: (phase: 'scanning' | 'rewriting', offset: number) => void
  /** Called after each slice of compaction work on this thread. Throws to abort the fold. */
  readonly pause: () => Promise<void>
}

type Range = readonly [first: number, end: number]

interface Scanned {
  readonly end: number
  /** Damaged ranges whose loss an operator has accepted. They become gaps. */
  readonly holes: readonly Range[]
  readonly erasedKeys: readonly Uint8Array[]
}

interface Pass {
  readonly plan: FoldPlan
  readonly scanned: Scanned
  readonly old: readonly KeptFile[]
  readonly engine: FoldEngine
  readonly io: FoldIo
  /** The fold deletes old kept files each time it has rewritten this many bytes of them. */
  readonly runBytes: number
  readonly replace: (files: readonly KeptFile[]) => Promise<void>
}

/**
 * The finished kept files of a fold, which cover the offsets below `from`. Kept records from that offset on are still
 * to be rewritten, together with those from the log.
 */
interface Prefix {
  readonly files: readonly KeptFile[]
  readonly from: number
}

/** A fold adds the log's records to the last kept file while that is below this fraction of the maximum file size. */
const SMALL_FILE_SHARE = 1 / 8
/** The fraction of the old kept files that a fold rewrites before it deletes the rewritten ones. */
const RUN_SHARE = 1 / 8

/**
 * Runs one pass of a fold.
 * @returns the manifest of the new kept files. It falls short of the plan if the log has too many keys or bytes for one
 * pass
 */
export async function foldPass(plan: FoldPlan, before: Manifest, engine: FoldEngine, io: FoldIo): Promise<Manifest> {
  const { start, logFrom, purgedBelow } = plan
  const scanned = await scan(plan, engine, io)
  const end = Math.max(scanned.end, logFrom)
  // An earlier, interrupted fold may have dropped records in favour of log records beyond those scanned now.
  const successorsBelow = Math.max(scanned.end, neededLogEnd(before))
  const old = before.files.filter(file => file.end > start)
  const { files, from } = await (compacts(plan) ? compactFiles : purgeFiles)({
    plan,
    scanned,
    old,
    engine,
    io,
    runBytes: Math.max(COMPACTION_LIMITS.runBytesMin, RUN_SHARE * keptBytes(before)),
    replace: replaced => io.install({ ...before, start, successorsBelow, files: replaced }),
  })
  const latestBelow = Math.max(before.latestBelow, Math.min(plan.latestBelow, scanned.end))
  return {
    start,
    end,
    latestBelow,
    tombstonesBelow: Math.min(plan.tombstonesBelow, latestBelow),
    erasuresBelow: Math.min(plan.erasuresBelow, end),
    purgedBelow,
    ...(successorsBelow > end && { successorsBelow }),
    files: [...files, ...(await rewrite([from, end], scanned.holes, engine, io))],
  }
}

/**
 * Compacts the old kept files. The output must not depend on the old file boundaries, because repairs need identical
 * files on all replicas.
 */
async function compactFiles({ plan, old, engine, io, runBytes, replace }: Pass): Promise<Prefix> {
  const files: KeptFile[] = []
  let from = plan.start
  let replacedBytes = 0
  for (const [at, file] of old.slice(0, -1).entries()) {
    replacedBytes += file.bytes
    if (replacedBytes < runBytes || !io.mayInstall()) continue
    const run = await rewrite([from, file.end], [], engine, io)
    // A peer or backup has leased the old kept files meanwhile, so a later iteration rewrites this range again.
    if (!io.mayInstall()) continue
    files.push(...run)
    await replace([...files, ...old.slice(at + 1)])
    // The last new kept file ends at an old file's boundary instead of at its full size, so rewrite it with the next
    // range.
    from = files.pop()!.first
    replacedBytes = 0
  }
  return { files, from }
}

/** Rewrites only the kept files that have something to remove. */
async function purgeFiles({ plan, scanned, old, engine, io, runBytes, replace }: Pass): Promise<Prefix> {
  const { start, logFrom } = plan
  const last = old.at(-1)
  const joinsLast =
    last !== undefined && scanned.end > logFrom && last.bytes < SMALL_FILE_SHARE * COMPACTION_LIMITS.fileBytes
  const files: KeptFile[] = []
  let replacedBytes = 0
  for (const [at, file] of (joinsLast ? old.slice(0, -1) : old).entries()) {
    const isStale = await needsRewrite(file, plan, scanned, io)
    files.push(...(isStale ? await rewrite([Math.max(start, file.first), file.end], [], engine, io) : [file]))
    replacedBytes += isStale ? file.bytes : 0
    if (replacedBytes < Math.min(runBytes, COMPACTION_LIMITS.passBytes) || !io.mayInstall()) continue
    await replace([...files, ...old.slice(at + 1)])
    replacedBytes = 0
  }
  return { files, from: Math.max(start, joinsLast ? last.first : logFrom) }
}

async function needsRewrite(file: KeptFile, plan: FoldPlan, { erasedKeys }: Scanned, io: FoldIo): Promise<boolean> {
  if (file.first < plan.purgedBelow || (file.firstErasure ?? Number.POSITIVE_INFINITY) < plan.erasuresBelow) return true
  for (const key of erasedKeys) {
    if (await io.mayHave(file, key)) return true
    await io.pause()
  }
  return false
}

async function rewrite(
  [first, end]: Range,
  holes: readonly Range[],
  engine: FoldEngine,
  io: FoldIo,
): Promise<readonly KeptFile[]> {
  const files: KeptFile[] = []
  const write = async (built: readonly BuiltFile[]): Promise<void> => {
    for (const one of built) await io.write(one)
    files.push(...built.map(({ file }) => file))
  }
  let offset = first
  await engine.begin(first)
  // A log hole stays skipped even if it was repaired meanwhile, because the fold has not scanned its keys.
  for (const [holeFirst, holeEnd] of [...holes, [end, end] as const]) {
    while (offset < holeFirst) {
      io.onProgress('rewriting', offset)
      const step = await readStep(offset, holeFirst, io)
      await write(await engine.rewrite(joined(step.frames)))
      if (engine.isLocal) await io.pause()
      offset = step.nextOffset
    }
    offset = holeEnd
  }
  await write(await engine.finish(end))
  return files
}

async function scan(plan: FoldPlan, engine: FoldEngine, io: FoldIo): Promise<Scanned> {
  const { start, end, logFrom, before, latestBelow } = plan
  const holes: Range[] = []
  const erasedKeys: Uint8Array[] = []
  let offset = compacts(plan) ? Math.max(start, before.latestBelow) : logFrom
  let movedBytes = 0
  for (let hasMemory = true; hasMemory && offset < end && movedBytes < COMPACTION_LIMITS.passBytes; ) {
    io.onProgress('scanning', offset)
    try {
      const { frames, nextOffset } = await readStep(offset, end, io)
      erasedKeys.push(...frames.flatMap(frame => erasedKeyOf(frame) ?? []))
      hasMemory = await engine.scan(
        joined(frames.filter(({ header }) => header.baseOffset < latestBelow || isErasure(header))),
      )
      if (offset >= latestBelow) movedBytes += frames.reduce((sum, { bytes }) => sum + bytes.length, 0)
      offset = nextOffset
    } catch (error) {
      if (!(error instanceof LogDamaged) || !covers(error.hole, offset)) throw error
      if (!error.isAbandoned && !(await io.isGivenUp(error.hole))) throw error
      const holeEnd = Math.min(end, error.hole.last.nextOffset)
      holes.push([offset, holeEnd])
      offset = holeEnd
    }
    if (engine.isLocal) await io.pause()
  }
  return { end: offset, holes, erasedKeys }
}

function covers({ before, last }: Hole, offset: number): boolean {
  return before.nextOffset <= offset && offset < last.nextOffset
}

async function readStep(
  offset: number,
  end: number,
  io: FoldIo,
): Promise<{ frames: readonly Frame[]; nextOffset: number }> {
  const frames = (await io.read(offset, COMPACTION_LIMITS.stepBytes)).filter(({ header }) => header.baseOffset < end)
  const last = frames.at(-1)
  return { frames, nextOffset: last === undefined ? end : nextOffsetAfter(last.header) }
}

function joined(frames: readonly Frame[]): Uint8Array {
  return Buffer.concat(frames.map(({ bytes }) => bytes))
}
