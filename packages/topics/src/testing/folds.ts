/** Folds without a replica. */

import {
  type EncodedRecordSet,
  encodeRecordSet,
  type Frame,
  FrameKind,
  NO_PRODUCER,
  nextOffsetAfter,
  sealFrame,
} from '@millrace/record'
import { FileReader } from '../features/compaction/files/file-reader.ts'
import { fileName, type KeptFile, type Manifest, NOT_FOLDED } from '../features/compaction/files/manifest.ts'
import { MemoryKeptStore } from '../features/compaction/files/memory-kept-store.ts'
import { type FoldPlan, LocalFoldEngine } from '../features/compaction/fold/fold-engine.ts'
import { type FoldIo, foldPass } from '../features/compaction/fold/fold-pass.ts'

const GROUP = 5

/** @param batches record sets, or lists of `key=value`, where a key alone is a tombstone. Frame n has the timestamp 1,000 × n */
export function framesOf(batches: readonly (readonly string[] | EncodedRecordSet)[]): readonly Frame[] {
  let baseOffset = 0
  return batches.map((batch, i) => {
    const { bytes, count, codec } = 'bytes' in batch ? batch : setOf(batch)
    const producer = { producerId: NO_PRODUCER, producerEpoch: 0, sequence: 0 }
    const at = { group: GROUP, index: 2 + i, term: 1, baseOffset, timestamp: 1_000 * (i + 1), previousChain: 0 }
    baseOffset += count
    return sealFrame({ kind: FrameKind.records, codec, recordCount: count, payload: bytes, ...producer }, at)
  })
}

function setOf(records: readonly string[]): EncodedRecordSet {
  const pairs = records.map(text => text.split('='))
  return encodeRecordSet(pairs.map(([key, value = null]) => ({ key: Buffer.from(key!), value, createTime: 1 })))
}

export interface Folded {
  readonly store: MemoryKeptStore
  readonly manifest: Manifest
  /** The content of the new files. */
  readonly frames: readonly Frame[]
}

export async function foldFrames(
  input: readonly Frame[],
  rule: Partial<FoldPlan> = {},
  io: Partial<FoldIo> = {},
  oldFiles: readonly KeptFile[] = [],
): Promise<Folded> {
  const end = nextOffsetAfter(input.at(-1)!.header)
  const { logFrom = 0 } = rule
  const before = { ...NOT_FOLDED, end: logFrom, latestBelow: logFrom }
  const plan: FoldPlan = {
    ...NOT_FOLDED,
    group: GROUP,
    seed: [1, 2],
    start: 0,
    end,
    latestBelow: end,
    logFrom,
    before,
    ...rule,
  }
  const store = new MemoryKeptStore()
  const manifest = await foldPass(plan, oldFiles, new LocalFoldEngine(plan), {
    read: async offset => input.filter(({ header }) => nextOffsetAfter(header) > offset),
    isGivenUp: async () => false,
    write: async ({ file, bytes }) => void store.filesOf(GROUP).set(fileName(file), bytes),
    mayHave: async () => true,
    replace: async () => undefined,
    pause: async () => undefined,
    ...io,
  })
  const frames: Frame[] = []
  for (const file of manifest.files)
    frames.push(...(await new FileReader(store, GROUP, file).frames(file.first, file.bytes)))
  return { store, manifest, frames }
}

/** Folds the result of an earlier fold together with the log after it. */
export function foldAgain(
  { frames, manifest }: Folded,
  log: readonly Frame[],
  rule: Partial<FoldPlan> = {},
  io: Partial<FoldIo> = {},
): Promise<Folded> {
  return foldFrames([...frames, ...log], { logFrom: manifest.end, ...rule }, io, manifest.files)
}
