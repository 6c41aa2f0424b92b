/** The I/O of one pass of a fold: feeds the engine from the old files and the log, and writes the new files. */

import { type Hole, LogDamaged } from '@millrace/log-store'
import { type Frame, nextOffsetAfter } from '@millrace/record'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import type { BuiltFile } from '../files/file-builder.ts'
import type { KeptFile, Manifest } from '../files/manifest.ts'
import type { FoldEngine, FoldPlan } from './fold-engine.ts'

export interface FoldIo {
  /** Reads the old files below `FoldPlan.logFrom`, and the log from there on. */
  readonly read: (offset: number, bytesMax: number) => Promise<readonly Frame[]>
  readonly isGivenUp: (hole: Hole) => Promise<boolean>
  readonly write: (built: BuiltFile) => Promise<void>
  /** Called after each step. It throws to abandon the pass. */
  readonly pause: () => Promise<void>
}

/** @returns the manifest of the new files. It ends before `wantedEnd` if the log has too many keys for one pass */
export async function foldPass(plan: FoldPlan, wantedEnd: number, engine: FoldEngine, io: FoldIo): Promise<Manifest> {
  const { end, holes } = await scan(plan.logFrom, wantedEnd, engine, io)
  const files: KeptFile[] = []
  const write = async (built: readonly BuiltFile[]): Promise<void> => {
    for (const one of built) await io.write(one)
    files.push(...built.map(({ file }) => file))
  }
  let offset = plan.start
  // A hole stays skipped even if it was repaired meanwhile, because the engine has not scanned its keys.
  for (const [holeFirst, holeEnd] of [...holes, [end, end] as const]) {
    while (offset < holeFirst) {
      const step = await readStep(offset, holeFirst, io)
      await write(await engine.rewrite(step.frames))
      await io.pause()
      offset = step.nextOffset
    }
    offset = holeEnd
  }
  await write(await engine.finish(end))
  return { start: plan.start, end, tombstonesBelow: Math.min(plan.tombstonesBelow, end), files }
}

interface Scanned {
  readonly end: number
  /** Damaged ranges whose loss an operator has accepted. They become gaps. */
  readonly holes: readonly (readonly [first: number, end: number])[]
}

async function scan(from: number, end: number, engine: FoldEngine, io: FoldIo): Promise<Scanned> {
  const holes: (readonly [number, number])[] = []
  let offset = from
  for (let hasMemory = true; hasMemory && offset < end; await io.pause()) {
    try {
      const step = await readStep(offset, end, io)
      hasMemory = await engine.scan(step.frames)
      offset = step.nextOffset
    } catch (error) {
      if (!(error instanceof LogDamaged) || !covers(error.hole, offset) || !(await io.isGivenUp(error.hole)))
        throw error
      const holeEnd = Math.min(end, error.hole.last.nextOffset)
      holes.push([offset, holeEnd])
      offset = holeEnd
    }
  }
  return { end: offset, holes }
}

function covers({ before, last }: Hole, offset: number): boolean {
  return before.nextOffset <= offset && offset < last.nextOffset
}

async function readStep(offset: number, end: number, io: FoldIo): Promise<{ frames: Uint8Array; nextOffset: number }> {
  const frames = (await io.read(offset, COMPACTION_LIMITS.stepBytes)).filter(({ header }) => header.baseOffset < end)
  const last = frames.at(-1)
  return {
    frames: Buffer.concat(frames.map(({ bytes }) => bytes)),
    nextOffset: last === undefined ? end : nextOffsetAfter(last.header),
  }
}
