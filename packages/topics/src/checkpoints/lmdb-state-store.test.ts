/** How the state store opens its file, and how often it blocks the process. */
import { chmodSync, fdatasyncSync, mkdtempSync, readdirSync, readFileSync, rmSync, statfsSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { open } from 'lmdb'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { openLmdbStateStore } from './lmdb-state-store.ts'
import type { Checkpoint, StateStore } from './state-store.ts'

vi.mock('node:fs', { spy: true })
vi.mock('lmdb', { spy: true })

test('an existing file is flushed when it is opened, because the process that wrote it may have been killed', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-state-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const store = openLmdbStateStore(folder)
  await store.commit(3, { applied: { index: 9, term: 1 }, full: true, puts: [], deletes: [] })
  await store.close()
  vi.mocked(fdatasyncSync).mockClear()
  const again = openLmdbStateStore(folder)
  onTestFinished(() => again.close())
  expect(vi.mocked(fdatasyncSync).mock.results).toEqual([{ type: 'return', value: undefined }])
  expect(again.load(3)?.applied.index).toBe(9)
})

test('only the user of the node may read the files, also those that an older version has made', async () => {
  const folder = join(mkdtempSync(join(tmpdir(), 'millrace-state-')), 'state')
  onTestFinished(() => rmSync(dirname(folder), { recursive: true, force: true }))
  const modes = () => ['', ...readdirSync(folder)].map(name => (statSync(join(folder, name)).mode & 0o777).toString(8))
  await openLmdbStateStore(folder).close()
  expect([...new Set(modes())]).toEqual(['700', '600'])
  chmodSync(join(folder, 'data.mdb'), 0o644)
  await openLmdbStateStore(folder).close()
  expect([...new Set(modes())]).toEqual(['700', '600'])
})

test.runIf(process.platform === 'linux')(
  'no file on the data disk is mapped for writing, which could end in SIGBUS',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'millrace-state-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const store = openLmdbStateStore(folder)
    const maps = readFileSync('/proc/self/maps', 'utf8').split('\n')
    await store.close()
    expect(maps.filter(line => line.includes(folder)).map(line => line.split(' ')[1])).toEqual(['r--s'])
    expect(maps).toContainEqual(expect.stringMatching(/ rw-s .*lock\.mdb \(deleted\)$/))
  },
)

test('a checkpoint on a full disk is refused before LMDB prints a message', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-state-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const store = openLmdbStateStore(folder)
  onTestFinished(() => store.close())
  const checkpoint: Checkpoint = { applied: { index: 9, term: 1 }, full: true, puts: [], deletes: [] }
  vi.mocked(statfsSync).mockReturnValueOnce({ ...statfsSync(folder), bavail: 0 })
  await expect(store.commit(3, checkpoint)).rejects.toThrow(/could not be written to .*: no space left on the disk/)
  await store.commit(3, checkpoint)
  expect(store.load(3)?.applied.index).toBe(9)
})

test('a file that cannot be flushed is not used', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-state-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  await openLmdbStateStore(folder).close()
  vi.mocked(fdatasyncSync).mockImplementationOnce(() => {
    throw new Error('EIO: i/o error, fdatasync')
  })
  expect(() => openLmdbStateStore(folder)).toThrow(/state store: .*cannot be opened \(EIO/)
})

describe('a transaction blocks the process until it is on the disk', () => {
  const at = (index: number): Checkpoint => ({ applied: { index, term: 1 }, full: true, puts: [], deletes: [] })

  function opened(): { store: StateStore; transactions: () => number } {
    const folder = mkdtempSync(join(tmpdir(), 'millrace-state-'))
    const store = openLmdbStateStore(folder)
    onTestFinished(async () => {
      await store.close()
      rmSync(folder, { recursive: true, force: true })
    })
    const values = vi.mocked(open).mock.results.at(-1)!.value as ReturnType<typeof open>
    const spy = vi.spyOn(values, 'transactionSync')
    return { store, transactions: () => spy.mock.calls.length }
  }

  test('so all checkpoints of one turn share one', async () => {
    const { store, transactions } = opened()
    await Promise.all(Array.from({ length: 1_000 }, (_, group) => store.commit(group, at(group + 1))))
    expect(transactions()).toBe(1)
    expect([0, 500, 999].map(group => store.load(group)?.applied.index)).toEqual([1, 501, 1000])
  })

  test('and large checkpoints get several transactions', async () => {
    const { store, transactions } = opened()
    const puts = Array.from({ length: 1_500 }, (_, i) => ({ key: Buffer.from(`k${i}`), value: new Uint8Array(8) }))
    await Promise.all([1, 2, 3].map(group => store.commit(group, { ...at(7), puts })))
    expect(transactions()).toBe(3)
    expect(store.load(3)?.entries.length).toBe(1_500)
  })

  test('a change that fails does not affect the others', async () => {
    const { store } = opened()
    const ontoNothing = store.commit(2, { ...at(9), full: false })
    const others = Promise.all([store.commit(1, at(7)), store.commit(3, at(8))])
    await expect(ontoNothing).rejects.toMatchObject({ code: 'MISSING' })
    await others
    expect([1, 2, 3].map(group => store.load(group)?.applied.index)).toEqual([7, undefined, 8])
  })

  test('removing a group without data needs none', async () => {
    const { store, transactions } = opened()
    await store.drop(5)
    expect(transactions()).toBe(0)
    const written = store.commit(5, at(3))
    await store.drop(5)
    await written
    expect(store.load(5)).toBeUndefined()
  })

  test('waiting changes are written when the store closes', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'millrace-state-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const store = openLmdbStateStore(folder)
    const written = store.commit(4, at(11))
    await store.close()
    await written
    const again = openLmdbStateStore(folder)
    onTestFinished(() => again.close())
    expect(again.load(4)?.applied.index).toBe(11)
  })
})
