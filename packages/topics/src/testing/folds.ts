/** Folds without a replica. */

import {
  type EncodedRecordSet,
  encodeRecordSet,
  FEATURE_LEVEL,
  type Frame,
  FrameKind,
  NO_PRODUCER,
  nextOffsetAfter,
  sealFrame,
} from '@millrace/record'
import { FileReader } from '../features/compaction/files/file-reader.ts'
import { chunksOf, type KeptStore } from '../features/compaction/files/kept-store.ts'
import { fileName, type KeptFile, type Manifest, NO_FILES } from '../features/compaction/files/manifest.ts'
import { MemoryKeptStore } from '../features/compaction/files/memory-kept-store.ts'
import { type FoldPlan, LocalFoldEngine } from '../features/compaction/fold/fold-engine.ts'
import { type FoldIo, foldPass } from '../features/compaction/fold/fold-pass.ts'
import { erasureMark } from '../partition/frame-marks.ts'

export const GROUP = 5

/** A list has `key=value` for each record, where a key alone is a tombstone. */
type Batch = readonly string[] | EncodedRecordSet | { readonly erase: string }

const UNMARKED = { producerId: NO_PRODUCER, producerEpoch: 0, sequence: 0 }

/** Frame n has the timestamp 1,000 × n. */
export function framesOf(batches: readonly Batch[]): readonly Frame[] {
  let baseOffset = 0
  return batches.map((batch, i) => {
    const { bytes, count, codec } = 'bytes' in batch ? batch : setOf('erase' in batch ? [batch.erase] : batch)
    const mark = 'erase' in batch ? erasureMark(1) : UNMARKED
    const at = { group: GROUP, index: 2 + i, term: 1, baseOffset, timestamp: 1_000 * (i + 1), previousChain: 0 }
    baseOffset += count
    const body = { kind: FrameKind.records, codec, recordCount: count, payload: bytes, ...mark }
    return sealFrame(body, { ...at, level: FEATURE_LEVEL })
  })
}

function setOf(records: readonly string[]): EncodedRecordSet {
  const pairs = records.map(text => text.split('='))
  return encodeRecordSet(pairs.map(([key, value = null]) => ({ key: Buffer.from(key!), value, createTime: 1 })))
}

export interface Folded<Store extends KeptStore = MemoryKeptStore> {
  readonly store: Store
  readonly manifest: Manifest
  /** The content of the new files. */
  readonly frames: readonly Frame[]
}

export function foldFrames(
  log: readonly Frame[],
  rule: Partial<FoldPlan> = {},
  io: Partial<FoldIo> = {},
): Promise<Folded> {
  return foldAgain({ store: new MemoryKeptStore(), manifest: NO_FILES }, log, rule, io)
}

/** Folds the files of an earlier fold together with the log after them. `io.install` only observes. */
export async function foldAgain<Store extends KeptStore>(
  earlier: Pick<Folded<Store>, 'store' | 'manifest'>,
  log: readonly Frame[],
  rule: Partial<FoldPlan> = {},
  io: Partial<FoldIo> = {},
): Promise<Folded<Store>> {
  const { store, manifest: before } = earlier
  const end = nextOffsetAfter(log.at(-1)!.header)
  const logFrom = before.end
  const plan: FoldPlan = { ...NO_FILES, group: GROUP, seed: [1, 2], end, latestBelow: end, logFrom, before, ...rule }
  const framesIn = (file: KeptFile, offset: number): Promise<readonly Frame[]> =>
    new FileReader(store, GROUP, file).frames(offset, file.bytes)
  await store.install(GROUP, before)
  const manifest = await foldPass(plan, before, new LocalFoldEngine(plan), {
    read: async offset => {
      const file = store.manifest(GROUP).files.find(each => each.end > offset)
      return file ? await framesIn(file, offset) : log.filter(({ header }) => nextOffsetAfter(header) > offset)
    },
    isGivenUp: async () => false,
    write: ({ file, bytes }) =>
      store.write(
        GROUP,
        fileName(file),
        chunksOf(file, (at, length) => bytes.subarray(at, at + length)),
      ),
    mayHave: async () => true,
    mayInstall: () => true,
    onProgress: () => undefined,
    pause: async () => undefined,
    ...io,
    install: async intermediate => {
      await store.install(GROUP, intermediate)
      await io.install?.(intermediate)
    },
  })
  const frames = (await Promise.all(manifest.files.map(file => framesIn(file, file.first)))).flat()
  return { store, manifest, frames }
}
