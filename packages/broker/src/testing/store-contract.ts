/** The tests that every `ObjectStore` must pass. */
import { randomBytes } from 'node:crypto'
import { expect, type TestContext, test } from 'vitest'
import type { ObjectStore, StoredObject } from '../offline/archive/stores/object-store.ts'

/** A signal that is never aborted. */
export const NEVER: AbortSignal = new AbortController().signal

export async function namesIn(store: ObjectStore, prefix: string = ''): Promise<string[]> {
  return (await objectsIn(store, prefix, NEVER)).map(({ name }) => name).sort()
}

async function objectsIn(store: ObjectStore, prefix: string, signal: AbortSignal): Promise<StoredObject[]> {
  const objects: StoredObject[] = []
  for await (const object of store.list(prefix, signal)) objects.push(object)
  return objects
}

/** Opens a store below a place that is empty when the test begins. */
type Open = (prefix: string) => Promise<ObjectStore>

export function testStoreContract(prepare: (context: TestContext) => Open | Promise<Open>): void {
  const body = Buffer.from('body')
  const contract = (title: string, run: (store: ObjectStore, open: Open) => Promise<void>): void =>
    test(title, async context => {
      const open = await prepare(context)
      await run(await open('archive'), open)
    })

  contract('a new store is empty', async store => {
    expect(await namesIn(store)).toEqual([])
    expect(await namesIn(store, 'a/')).toEqual([])
    expect(await store.get('a/1', NEVER)).toBeUndefined()
    await store.delete('a/1', NEVER)
  })

  contract('objects of any size are read and listed as they were written', async store => {
    for (const bytes of [0, 1, 16 << 20]) {
      // A view into a larger buffer.
      const written = randomBytes(bytes + 2).subarray(1, -1)
      await store.put(`${bytes}/object`, written, NEVER)
      expect(written.equals((await store.get(`${bytes}/object`, NEVER))!)).toBe(true)
      const listed = await objectsIn(store, `${bytes}/`, NEVER)
      expect(listed).toEqual([{ name: `${bytes}/object`, bytes, modifiedMs: expect.any(Number) }])
      expect(Math.abs(listed[0]!.modifiedMs - Date.now())).toBeLessThan(3_600_000)
    }
  })

  contract('a write may be repeated, also concurrently', async store => {
    await store.put('a/1', body, NEVER)
    await Promise.all([store.put('a/1', body, NEVER), store.put('a/1', body, NEVER)])
    expect(await namesIn(store)).toEqual(['a/1'])
    expect(await store.get('a/1', NEVER)).toEqual(body)
  })

  contract('a listing has the objects below its prefix and no others', async (store, open) => {
    const names = ['a/1', 'a/b/1', 'a/b/2', 'a/c/1', 'ab/1', 'top']
    for (const name of names) await store.put(name, body, NEVER)
    await (await open('archive-2')).put('a/other', body, NEVER)
    expect(await namesIn(store)).toEqual(names)
    expect(await namesIn(store, 'a/')).toEqual(names.slice(0, 4))
    expect(await namesIn(store, 'a/b/')).toEqual(['a/b/1', 'a/b/2'])
  })

  contract('a deleted object leaves nothing in a listing', async store => {
    for (const name of ['a/b/1', 'a/c/1']) await store.put(name, body, NEVER)
    await store.delete('a/b/1', NEVER)
    await store.delete('a/b/1', NEVER)
    expect(await store.get('a/b/1', NEVER)).toBeUndefined()
    expect(await namesIn(store)).toEqual(['a/c/1'])
  })

  contract('a write succeeds while the last other object of its folder is deleted', async store => {
    for (let at = 0; at < 30; at++) {
      await Promise.all([store.delete(`a/b/${at}`, NEVER), store.put(`a/b/${at + 1}`, body, NEVER)])
      expect(await namesIn(store)).toEqual([`a/b/${at + 1}`])
    }
  })

  contract('prefixes and names may contain spaces, signs and Unicode', async (_, open) => {
    const odd = "a b+c%20 100% é日本😀&amp;=(')"
    const store = await open(`${odd}/x`)
    const name = `${odd}/2027-01-04T12.00Z #1`
    await store.put(name, body, NEVER)
    expect(await store.get(name, NEVER)).toEqual(body)
    expect(await namesIn(store, `${odd}/`)).toEqual([name])
    await store.delete(name, NEVER)
    expect(await namesIn(store)).toEqual([])
  })

  contract('a cancelled call throws the reason of its signal', async store => {
    const reason = new Error('cancelled')
    const signal = AbortSignal.abort(reason)
    await expect(store.put('a', body, signal)).rejects.toBe(reason)
    await expect(store.get('a', signal)).rejects.toBe(reason)
    await expect(store.delete('a', signal)).rejects.toBe(reason)
    await expect(objectsIn(store, '', signal)).rejects.toBe(reason)
    expect(await namesIn(store)).toEqual([])
  })
}
