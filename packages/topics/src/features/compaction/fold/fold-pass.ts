/** The I/O of one pass of a fold: feeds the engine from the old files and the log, and writes the new files. */

import { type Hole, LogDamaged } from '@millrace/log-store'
import { type Frame, nextOffsetAfter } from '@millrace/record'
import { isErasure } from '../../../partition/frame-marks.ts'
import { erasedKeyOf } from '../../erasure/erasing-tombstone.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import type { BuiltFile } from '../files/file-builder.ts'
import { type KeptFile, keptBytes, type Manifest } from '../files/manifest.ts'
import { compacts, type FoldEngine, type FoldPlan } from './fold-engine.ts'

export interface FoldIo {
  /** Reads the old files below `FoldPlan.logFrom`, and the log from there on. */
  readonly read: (offset: number, bytesMax: number) => Promise<readonly Frame[]>
  readonly isGivenUp: (hole: Hole) => Promise<boolean>
  readonly write: (built: BuiltFile) => Promise<void>
  /** False if the old file certainly has no record of the key. */
  readonly mayHave: (file: KeptFile, key: Uint8Array) => Promise<boolean>
  /** May install these files in place of the old ones before the pass has ended, to free disk space. */
  readonly replace: (files: readonly KeptFile[], successorsBelow: number) => Promise<void>
  /** Called after each step. It throws to abandon the pass. */
  readonly pause: () => Promise<void>
}

type Range = readonly [first: number, end: number]

interface Scanned {
  readonly end: number
  /** Damaged ranges whose loss an operator has accepted. They become gaps. */
  readonly holes: readonly Range[]
  readonly erasedKeys: readonly Uint8Array[]
}

/** @returns the manifest of the new files. It does not satisfy the plan if the log has too many keys or bytes for one pass */
export async function foldPass(
  plan: FoldPlan,
  oldFiles: readonly KeptFile[],
  engine: FoldEngine,
  io: FoldIo,
): Promise<Manifest> {
  const { start, logFrom, before, purgedBelow } = plan
  const scanned = await scan(plan, engine, io)
  const end = Math.max(scanned.end, logFrom)
  const old = oldFiles.filter(file => file.end > start)
  const files: KeptFile[] = []
  /** The adjacent old files that are rewritten together. */
  let run: KeptFile[] = []
  const rewriteRun = async (runEnd: number, holes: readonly Range[]): Promise<void> => {
    files.push(...(await rewrite([Math.max(start, run[0]?.first ?? logFrom), runEnd], holes, engine, io)))
    run = []
  }
  for (const [at, file] of old.entries()) {
    const joinsLog = at === old.length - 1 && end > logFrom && isSmall(file)
    const isStale = compacts(plan) || joinsLog || (await needsRewrite(file, plan, scanned, io))
    if (run.length > 0 && (!isStale || keptBytes({ files: run }) >= COMPACTION_LIMITS.runBytes)) {
      await rewriteRun(file.first, [])
      await io.replace([...files, ...old.slice(at)], scanned.end)
    }
    if (isStale) run.push(file)
    else files.push(file)
  }
  await rewriteRun(end, scanned.holes)
  const latestBelow = Math.max(before.latestBelow, Math.min(plan.latestBelow, scanned.end))
  const tombstonesBelow = Math.min(plan.tombstonesBelow, latestBelow)
  return {
    start,
    end,
    latestBelow,
    tombstonesBelow,
    erasuresBelow: Math.min(plan.erasuresBelow, end),
    purgedBelow,
    files,
  }
}

function isSmall({ bytes }: KeptFile): boolean {
  return bytes < COMPACTION_LIMITS.fileBytes / 8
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
  // A hole stays skipped even if it was repaired meanwhile, because the engine has not scanned its keys.
  for (const [holeFirst, holeEnd] of [...holes, [end, end] as const]) {
    while (offset < holeFirst) {
      const step = await readStep(offset, holeFirst, io)
      await write(await engine.rewrite(joined(step.frames)))
      await io.pause()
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
  for (let hasMemory = true; hasMemory && offset < end && movedBytes < COMPACTION_LIMITS.passBytes; await io.pause()) {
    try {
      const { frames, nextOffset } = await readStep(offset, end, io)
      erasedKeys.push(...frames.flatMap(frame => erasedKeyOf(frame) ?? []))
      hasMemory = await engine.scan(
        joined(frames.filter(({ header }) => header.baseOffset < latestBelow || isErasure(header))),
      )
      if (offset >= latestBelow) movedBytes += frames.reduce((sum, { bytes }) => sum + bytes.length, 0)
      offset = nextOffset
    } catch (error) {
      if (!(error instanceof LogDamaged) || !covers(error.hole, offset) || !(await io.isGivenUp(error.hole)))
        throw error
      const holeEnd = Math.min(end, error.hole.last.nextOffset)
      holes.push([offset, holeEnd])
      offset = holeEnd
    }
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
