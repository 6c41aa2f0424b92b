/** Kept files with correct checksums and impossible content count as damaged. */
import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { crc32 } from '@millrace/record'
import { expect, test } from 'vitest'
import { emptyDisk, openStore } from '../../../testing/fold-crashes.ts'
import { foldFrames, framesOf, GROUP } from '../../../testing/folds.ts'
import { KeyTable } from '../../keys/key-table.ts'
import { checksum, pageWords, TRAILER_WORDS, tableTag } from '../../keys/table-format.ts'
import { DamagedRange, FileReader } from './file-reader.ts'
import { fileName, KeptDamage, type KeptFile } from './manifest.ts'
import { verifiedFrames } from './stored-frames.ts'

const folded = await foldFrames(framesOf([['a=1', 'b=1']]))
const FILE = folded.manifest.files[0]!
const content = (): Buffer => Buffer.from(folded.store.filesOf(GROUP).get(fileName(FILE))!)

async function readerOf(bytes: Buffer, fields: Partial<KeptFile> = {}): Promise<FileReader> {
  const store = await openStore(await emptyDisk(1))
  await store.write(GROUP, fileName(FILE), Readable.from([bytes]))
  const directoryCrc = crc32(bytes.subarray(FILE.directoryPosition))
  return new FileReader(store, GROUP, { ...FILE, directoryCrc, ...fields })
}

test.each([-1, 0.5, 2 ** 50, Number.NaN])('a block that ends at position %d', async position => {
  const bytes = content()
  bytes.writeDoubleLE(position, FILE.directoryPosition + 8)
  await expect((await readerOf(bytes)).frames(0, 1)).rejects.toThrow(/the directory of .* is damaged/)
})

test('a size in the manifest that no buffer can have', async () => {
  await expect((await readerOf(content(), { bytes: 2 ** 50 })).frames(0, 1)).rejects.toThrow(DamagedRange)
})

test.for([
  ['count of entries', FILE.tablePosition, pageWords(), pageWords() - 2, 0, 'has a damaged page'],
  ['size of the filter', FILE.directoryPosition - 4 * TRAILER_WORDS, TRAILER_WORDS, 6, -1, 'has another size'],
] as const)('a key table with an impossible %s', async ([, position, length, at, place, message]) => {
  const bytes = content()
  const words = new Uint32Array(Uint8Array.from(bytes.subarray(position, position + 4 * length)).buffer)
  words[at] = 2 ** 32 - 1
  words[length - 1] = checksum(words.subarray(0, -1), tableTag(FILE.seed, GROUP, FILE), place)
  bytes.set(new Uint8Array(words.buffer), position)
  const read = async (_group: number, _name: string, from: number, count: number) =>
    bytes.subarray(FILE.tablePosition + from, FILE.tablePosition + from + count)
  const file = { ...FILE, group: GROUP, store: { seed: FILE.seed, read } }
  const table = KeyTable.open(file, FILE.directoryPosition - FILE.tablePosition)
  await expect(table.then(opened => opened.newest(0, 0, 2))).rejects.toThrow(message)
})

test('an invalid frame in a file that matches its hash', async () => {
  const bytes = content().fill(0, 0, 4)
  const file = { ...FILE, sha256: createHash('sha256').update(bytes).digest('hex') }
  await expect(verifiedFrames(file, Readable.from([bytes]))).rejects.toThrow(KeptDamage)
})
