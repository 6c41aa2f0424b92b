import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { useSmallKeyTables } from '../../testing/small-keys.ts'
import { KeyMemtable } from './key-memtable.ts'
import { DamagedTable } from './key-table.ts'
import { KeyTables } from './key-tables.ts'
import { MemoryKeyStore } from './memory-key-store.ts'

const HASHES = [0, 1, 2, 0x7fff_ffff, 0x8000_0000, 0xffff_ffff]

function open(store: MemoryKeyStore, logFirst = () => 0, isOfLog = async (_: { end: number }) => true) {
  const onProblem = (error: unknown) => expect.unreachable(String(error))
  return KeyTables.open({ store, group: 1, logFirst, onProblem }, isOfLog)
}

/** Adds a table with a record for each hash, and waits for its merges. Undefined stands for a record without a key. */
async function add(tables: KeyTables, hashes: readonly (number | undefined)[]) {
  const memtable = new KeyMemtable(tables.all.at(-1)?.end ?? 0)
  for (const [i, hash] of hashes.entries()) if (hash !== undefined) memtable.add(hash, memtable.first + i)
  const table = {
    first: memtable.first,
    end: memtable.first + hashes.length,
    chain: 0,
    level: 0,
    hashesMax: memtable.count,
  }
  await tables.add(table, { ...memtable.sorted(), count: memtable.count })
  await new Promise(resolve => setImmediate(resolve))
}

const rangesOf = (tables: KeyTables) => tables.all.map(({ first, end }) => `${first}-${end}`)

async function* once(bytes: Uint8Array) {
  yield bytes
}

test('tables answer as a list does, through any merges', async () => {
  useSmallKeyTables()
  const batch = fc.array(fc.constantFrom(...HASHES, undefined), { minLength: 1, maxLength: 130, size: 'max' })
  const property = fc.property(
    fc.array(batch, { maxLength: 6 }),
    fc.nat(300),
    fc.nat(500),
    async (batches, from, below) => {
      const tables = await open(new MemoryKeyStore())
      for (const hashes of batches) await add(tables, hashes)
      const all = batches.flat()
      for (const hash of HASHES) {
        for (const table of tables.all) {
          const isInRange = (offset: number) =>
            offset >= Math.max(from, table.first) && offset < Math.min(below, table.end)
          const expected = [...all.keys()].filter(offset => all[offset] === hash && isInRange(offset))
          expect(table.mayHave(hash) ? await table.oldest(hash, from, below, 7) : []).toEqual(expected.slice(0, 7))
          expect(table.mayHave(hash) ? await table.newest(hash, from, below) : -1).toBe(expected.at(-1) ?? -1)
        }
      }
    },
  )
  await fc.assert(property, { numRuns: 30 })
})

test('neighbours of a level are merged, and what the log has left behind goes', async () => {
  useSmallKeyTables()
  const store = new MemoryKeyStore()
  let logFirst = 0
  const tables = await open(store, () => logFirst)
  for (let i = 0; i < 7; i++) await add(tables, [1, 2])
  expect(rangesOf(tables)).toEqual(['0-8', '8-12', '12-14'])
  logFirst = 9
  await add(tables, [1, 2])
  expect([...(await store.list(1)).keys()]).toEqual(['8-16.keys'])
  expect(tables.all[0]!.trailer.entries).toBe(7)
})

test('a start takes the tables that join and belong to the log, and removes all other files', async () => {
  const store = new MemoryKeyStore()
  const tables = await open(store)
  for (let i = 0; i < 5; i++) await add(tables, [1, 2])
  await store.write(1, 'notes.txt', once(new Uint8Array(3)))
  await store.remove(1, '6-8.keys')
  expect(
    rangesOf(
      await open(
        store,
        () => 3,
        async ({ end }) => end < 6,
      ),
    ),
  ).toEqual(['2-4'])
  expect([...(await store.list(1)).keys()]).toEqual(['2-4.keys'])
  expect(rangesOf(await open(store, () => 1))).toEqual([])
})

test('a table of another seed, or under another name, is not taken', async () => {
  const store = new MemoryKeyStore()
  await add(await open(store), [1, 2])
  const bytes = await store.read(1, '0-2.keys', 0, (await store.list(1)).get('0-2.keys')!)
  const other = new MemoryKeyStore([1, 2])
  await other.write(1, '0-2.keys', once(bytes))
  await store.write(1, '2-4.keys', once(bytes))
  expect([rangesOf(await open(other)), rangesOf(await open(store))]).toEqual([[], ['0-2']])
})

test('a changed byte anywhere in a table is noticed', async () => {
  useSmallKeyTables()
  const store = new MemoryKeyStore()
  await add(await open(store), [1, 1, 1, 1])
  const whole = await store.read(1, '0-4.keys', 0, (await store.list(1)).get('0-4.keys')!)
  for (let at = 0; at < whole.length; at++) {
    await store.write(1, '0-4.keys', once(whole.map((byte, i) => (i === at ? byte ^ 1 : byte))))
    const [table] = (await open(store)).all
    if (table !== undefined) await expect(table.oldest(1, 0, 4, 9)).rejects.toThrow(DamagedTable)
  }
})
