import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { openLmdbStateStore, StateStoreError } from '@millrace/topics'
import { expect, onTestFinished, test, vi } from 'vitest'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { AsideStates } from './aside-states.ts'
import { openStateFolder } from './state-folder.ts'

vi.mock('@millrace/topics', async original => {
  const topics = await original<typeof import('@millrace/topics')>()
  return { ...topics, openLmdbStateStore: vi.fn(topics.openLmdbStateStore) }
})

const PAGE_BYTES = 4_096

/** A data folder with checkpoints of the Raft groups 1 and 2. Each fills several pages. */
async function dataFolder(): Promise<{ dataDir: string; file: string }> {
  const dataDir = temporaryFolder()
  const store = openLmdbStateStore(join(dataDir, 'state'))
  for (const group of [1, 2]) {
    const entryOf = (i: number) => ({ key: Uint8Array.of(i), value: Buffer.from(`${group}-${i}-`.padEnd(200, 'x')) })
    const puts = Array.from({ length: 100 }, (_, i) => entryOf(i))
    await store.commit(group, { applied: { index: 7, term: 1 }, full: true, puts, deletes: [] })
  }
  await store.close()
  return { dataDir, file: join(dataDir, 'state/data.mdb') }
}

/** Overwrites a page of Raft group 2. @returns the file's new content */
function damagePage(file: string): Buffer {
  const bytes = readFileSync(file)
  const page = Math.floor(bytes.indexOf('2-50-') / PAGE_BYTES) * PAGE_BYTES
  writeFileSync(file, bytes.fill(0xee, page, page + PAGE_BYTES))
  return bytes
}

async function open(dataDir: string) {
  const aside = await AsideStates.open(dataDir)
  const warn = vi.fn()
  const store = await openStateFolder(dataDir, aside, { warn })
  onTestFinished(() => store.close())
  return { store, aside, warn }
}

test('an intact file is used', async () => {
  const { store, aside } = await open((await dataFolder()).dataDir)
  expect(store.load(2)?.entries).toHaveLength(100)
  expect(aside.paths).toEqual([])
})

test('a file with a damaged page goes aside unchanged, and only the checkpoint on that page is lost', async () => {
  const { dataDir, file } = await dataFolder()
  const bytes = damagePage(file)
  const { store, aside, warn } = await open(dataDir)
  expect(store.load(1)?.entries).toHaveLength(100)
  expect(store.load(2)).toBeUndefined()
  expect(aside.paths.map(path => readFileSync(path).equals(bytes))).toEqual([true])
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(`${file} is damaged`))
})

test('the intact checkpoints survive a start that ends before it has copied them', async () => {
  const { dataDir, file } = await dataFolder()
  damagePage(file)
  vi.mocked(openLmdbStateStore).mockImplementationOnce(() => {
    throw new Error('killed')
  })
  await expect(open(dataDir)).rejects.toThrow('killed')
  const { store, aside } = await open(dataDir)
  expect(store.load(1)?.entries).toHaveLength(100)
  expect(aside.paths).toHaveLength(1)
})

test('a second damaged file does not replace the first', async () => {
  const { dataDir, file } = await dataFolder()
  for (const content of ['first', 'second']) {
    writeFileSync(file, content)
    await (await open(dataDir)).store.close()
  }
  const { paths } = await AsideStates.open(dataDir)
  expect(paths.map(path => readFileSync(path, 'utf8')).toSorted()).toEqual(['first', 'second'])
})

test('a file goes aside if LMDB refuses its content, and stays after any other failure', async () => {
  const { dataDir } = await dataFolder()
  const failOnce = (reason: string) =>
    vi.mocked(openLmdbStateStore).mockImplementationOnce(() => {
      throw new StateStoreError('UNREADABLE', -1, reason, new Error(reason))
    })
  failOnce('Cannot allocate memory')
  await expect(open(dataDir)).rejects.toThrow('Cannot allocate memory')
  expect(existsSync(join(dataDir, 'aside'))).toBe(false)
  failOnce('MDB_INVALID: File is not an LMDB file')
  expect((await open(dataDir)).aside.paths).toHaveLength(1)
})
