import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { openDiskKeyStore } from './disk-key-store.ts'
import { MemoryKeyStore } from './memory-key-store.ts'

async function newFolder() {
  const parent = await mkdtemp(join(tmpdir(), 'millrace-keys-'))
  onTestFinished(() => rm(parent, { recursive: true }))
  return join(parent, 'keys')
}

async function onDisk(folder: string) {
  const store = await openDiskKeyStore(folder)
  onTestFinished(() => store.close())
  return store
}

/** One buffer for all parts, as the encoder has. */
async function* parts(...values: readonly number[]) {
  const buffer = new Uint8Array(2)
  for (const value of values) {
    if (value < 0) throw new Error('no more')
    yield buffer.fill(value)
  }
}

describe.each([
  ['in memory', async () => new MemoryKeyStore()],
  ['on disk', async () => onDisk(await newFolder())],
])('a key store %s', (_, open) => {
  test('reads what was written, and refuses bytes that it does not have', async () => {
    const store = await open()
    expect(await store.write(7, 'a', parts(1, 2, 3))).toBe(6)
    expect([...(await store.read(7, 'a', 1, 4))]).toEqual([1, 2, 2, 3])
    await expect(store.read(7, 'a', 4, 4)).rejects.toThrow()
    await expect(store.read(8, 'a', 0, 1)).rejects.toThrow()
  })

  test('removes tables and groups, also those that were read', async () => {
    const store = await open()
    for (const group of [1, 11]) for (const name of ['a', 'b']) await store.write(group, name, parts(group))
    await Promise.all([store.read(1, 'a', 0, 1), store.read(11, 'a', 0, 1)])
    await store.remove(11, 'a')
    await store.drop(1)
    expect([[...(await store.list(1))], [...(await store.list(11))]]).toEqual([[], [['b', 2]]])
    await expect(store.read(1, 'a', 0, 1)).rejects.toThrow()
    await expect(store.read(11, 'a', 0, 1)).rejects.toThrow()
  })

  test('keeps nothing of a table whose writing fails', async () => {
    const store = await open()
    await expect(store.write(1, 'a', parts(1, -1))).rejects.toThrow('no more')
    expect((await store.list(1)).size).toBe(0)
  })

  test('serves more tables at once than it keeps open', async () => {
    const store = await open()
    const numbers = Array.from({ length: 80 }, (_, i) => i)
    await Promise.all(numbers.map(i => store.write(1, `t${i}`, parts(i))))
    const read = await Promise.all([...numbers, ...numbers].map(i => store.read(1, `t${i}`, 0, 1)))
    expect(read.map(bytes => bytes[0])).toEqual([...numbers, ...numbers])
  })
})

test('the folder comes with the first table, and keeps its seed, also after it was deleted', async () => {
  const folder = await newFolder()
  const store = await onDisk(folder)
  await store.drop(1)
  expect(existsSync(folder)).toBe(false)
  await store.write(1, 'a', parts(1))
  expect((await onDisk(folder)).seed).toEqual(store.seed)
  await rm(folder, { recursive: true })
  await store.write(1, 'b', parts(1))
  expect((await onDisk(folder)).seed).toEqual(store.seed)
})
