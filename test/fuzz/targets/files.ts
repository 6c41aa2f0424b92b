/** Fuzz targets for the files of a data folder. Layouts: docs/internals/log-format.md and compaction.md. */
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { Readable } from 'node:stream'
import { LogError } from '@millrace/log-store'
import { FaultDisk, openOn, seededRandom, TestLog, written } from '@millrace/log-store/testing'
import { crc32, MillraceError } from '@millrace/record'
import { sealStructure } from '../../../packages/log-store/src/files/format.ts'
import { JournaledStore } from '../../../packages/log-store/src/testing/journaled-store.ts'
import { openLmdbStateStore } from '../../../packages/topics/src/checkpoints/lmdb-state-store.ts'
import { DiskKeptStore } from '../../../packages/topics/src/features/compaction/files/disk-kept-store.ts'
import { FileReader } from '../../../packages/topics/src/features/compaction/files/file-reader.ts'
import { storedChunks } from '../../../packages/topics/src/features/compaction/files/kept-store.ts'
import * as kept from '../../../packages/topics/src/features/compaction/files/manifest.ts'
import { verifiedFrames } from '../../../packages/topics/src/features/compaction/files/stored-frames.ts'
import * as table from '../../../packages/topics/src/features/keys/table-format.ts'
import { writeRounds } from '../../../packages/topics/src/offline/testing/state-folder.ts'
import { verifyState } from '../../../packages/topics/src/offline/verify-state.ts'
import { foldFrames, framesOf, GROUP } from '../../../packages/topics/src/testing/folds.ts'
import type { Target } from '../target.ts'
import { repairFrames } from './frames.ts'

/** Starts a store after a crash, with the input in place of the files that match, and reads and extends its logs. */
async function storeFile(pattern: RegExp, repair: (input: Buffer) => void): Promise<Target> {
  const crashed = await JournaledStore.open()
  for (const groups of [[0, 1, 2], [1], [0]]) await crashed.append(...groups)
  const paths = crashed.disk.files().filter(path => pattern.test(path))
  const parse = async (input: Buffer): Promise<string> => {
    const disk = crashed.disk.clone()
    for (const path of paths) disk.replace(path, input)
    const problems: string[] = []
    const store = await openOn(disk, { onProblem: error => problems.push(error.message) })
    for (const log of store.groups()) {
      if (log.end.index > log.base.index) await log.read(log.base.index + 1, log.end.index + 1, 1_000_000)
      await written(log, { frames: [new TestLog(log.group, log.end).next()] })
    }
    await store.close()
    return `${problems} ${store.groups().map(log => log.recovered.uncertainUntil === undefined)}`
  }
  // Space that the store has prepared with zeroes is left out.
  const seeds = paths.map(path => crashed.disk.contentOf(path).slice(0, 16_384))
  return { seeds, repair, parsers: [parse], refusals: [LogError] }
}

export function journal(): Promise<Target> {
  return storeFile(/journal\//, input => {
    repairFrames(input)
    for (let record = input; record.length >= 48; record = record.subarray(4_096)) {
      record.writeUInt32LE(crc32(record.subarray(48, record.readUInt32LE(8))), 40)
      sealStructure(record.subarray(0, 48))
    }
  })
}

export function mark(): Promise<Target> {
  return storeFile(/mark-/, input => {
    if (input.length < 64) return
    input.writeUInt32LE(crc32(input.subarray(64, 64 + 40 * input.readUInt32LE(8))), 56)
    sealStructure(input.subarray(0, 64))
  })
}

export function segment(): Promise<Target> {
  return storeFile(/groups\/0\/.*\.log$/, repairFrames)
}

const folded = await foldFrames(framesOf([['a=1', 'b=2', 'c=3'], ['a=4', 'd'], ['e=5'], ['e=6']]))
const FILE = folded.manifest.files[0]!
const CONTENT = folded.store.filesOf(GROUP).get(kept.fileName(FILE))!

/** Reads the files of a manifest as a replica and as a backup does. */
function keptParsers(split: (input: Buffer) => readonly [json: Buffer, content: Uint8Array]): Target['parsers'] {
  const readers: readonly ((reader: FileReader, store: DiskKeptStore) => Promise<unknown>)[] = [
    reader => reader.countFrom(reader.file.first),
    reader => reader.offsetAtTime(2_500),
    reader => reader.search(Buffer.from('b'), (keys, hash) => keys.newest(hash, 0, 7)),
    reader => reader.search(Buffer.from('e'), (keys, hash) => keys.oldest(hash, 0, 7, 10)),
    reader => reader.search(Buffer.from('a'), keys => Readable.from(keys.runs(0)).toArray()),
    ({ file }, store) => verifiedFrames(file, storedChunks(store, GROUP, file)),
  ]
  return readers.map(read => async input => {
    const [json, content] = split(input)
    const head = Buffer.from(`MLC1 ${crc32(json).toString(16).padStart(8, '0')}\n`)
    const store = new DiskKeptStore(new FaultDisk(seededRandom(1)), 'data')
    for (const file of kept.decodeManifest(Buffer.concat([head, json])).files) {
      await store.write(GROUP, kept.fileName(file), Readable.from([content]))
      await read(new FileReader(store, GROUP, file), store)
    }
  })
}

export function keptFile(): Target {
  const tag = table.tableTag(FILE.seed, GROUP, FILE)
  const repair = (input: Buffer): void => {
    repairFrames(input)
    if (input.length < FILE.directoryPosition) return
    const bytes = input.subarray(FILE.tablePosition, FILE.directoryPosition)
    const words = new Uint32Array(Uint8Array.from(bytes).buffer)
    const [page, trailer] = [words.subarray(0, table.pageWords()), words.subarray(-table.TRAILER_WORDS)]
    page[page.length - 1] = table.checksum(page.subarray(0, -1), tag, 0)
    trailer[7] = table.checksum(words.subarray(page.length, -trailer.length), tag, 1)
    trailer[trailer.length - 1] = table.checksum(trailer.subarray(0, -1), tag, -1)
    bytes.set(new Uint8Array(words.buffer))
  }
  const parsers = keptParsers(input => {
    const directoryCrc = crc32(input.subarray(FILE.directoryPosition))
    const sha256 = createHash('sha256').update(input).digest('hex')
    const files = [{ ...FILE, directoryCrc, sha256, bytes: input.length }]
    return [Buffer.from(JSON.stringify({ ...folded.manifest, files })), input]
  })
  return { seeds: [CONTENT], repair, parsers, refusals: [kept.KeptDamage, MillraceError] }
}

export function keptManifest(): Target {
  const seeds = [JSON.stringify(folded.manifest)]
  return { seeds, parsers: keptParsers(input => [input, CONTENT]), refusals: [kept.KeptDamage] }
}

export async function lmdb(scratch: string): Promise<Target> {
  const store = openLmdbStateStore(`${scratch}/state`)
  await writeRounds(store, 0, 2)
  await store.close()
  const path = `${scratch}/state/data.mdb`
  const parse = (input: Buffer): unknown => {
    writeFileSync(path, input)
    return verifyState(scratch, []).damage[0]?.what
  }
  return { seeds: [readFileSync(path)], parsers: [parse], refusals: [] }
}
