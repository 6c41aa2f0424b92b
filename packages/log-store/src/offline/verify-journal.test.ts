import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { makeJournaledFolder } from './testing/journaled-folder.ts'
import { dumpedItems } from './testing/small-folder.ts'
import { verifyDataFolder } from './verify.ts'

let folder: string
let file: string
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'millrace-journal-'))
  file = await makeJournaledFolder(folder)
  return () => rm(folder, { recursive: true })
})

test('entries in the journal belong to their logs', async () => {
  expect(await verifyDataFolder(folder)).toMatchObject({ damage: [], notChecked: [], counts: { frames: 6 } })
  const frames = (await dumpedItems(folder, { group: 1, from: 3 })).filter(({ type }) => type === 'frame')
  expect(frames).toMatchObject([3, 4].map(index => ({ file, header: { index } })))
})

test('an index file that a power cut has torn is no damage', async () => {
  const index = 'log/groups/0/0000000000000001-00000001.index'
  await writeFile(join(folder, index), Buffer.alloc(512, 7))
  const { damage, notes } = await verifyDataFolder(folder)
  expect(damage).toEqual([])
  expect(notes).toContainEqual({ file: index, what: expect.stringContaining('an unfinished write') })
})

test('a damaged record is reported, with the group that has lost an entry', async () => {
  await writeFile(join(folder, file), (await readFile(join(folder, file))).fill(7, 100, 101))
  expect((await verifyDataFolder(folder)).damage).toMatchObject([
    { file, position: 0 },
    { file: expect.stringContaining('groups/0/'), what: expect.stringContaining('but entry 3,') },
  ])
  expect(await dumpedItems(folder)).toContainEqual(expect.objectContaining({ type: 'damage', file }))
})

test('the ballast is not reported as a foreign file', async () => {
  for (const name of ['ballast', 'ballast.new', 'ballast-checkpoints']) await writeFile(join(folder, 'log', name), '')
  expect((await verifyDataFolder(folder)).notChecked).toEqual([])
})
