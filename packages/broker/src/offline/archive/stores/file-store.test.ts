import { randomUUID } from 'node:crypto'
import { readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { nodeDisk } from '@millrace/log-store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { NEVER, namesIn, testStoreContract } from '../../../testing/store-contract.ts'
import { temporaryFolder } from '../../../testing/temporary-folder.ts'
import { FileStore } from './file-store.ts'
import { openStore } from './open-store.ts'

const BODY = Buffer.from('body')

testStoreContract(() => {
  const folder = temporaryFolder()
  return prefix => openStore(pathToFileURL(join(folder, prefix)).href, {})
})

test('files and folders are private, and emptied folders are removed up to the root', async () => {
  const root = join(temporaryFolder(), 'root')
  const store = new FileStore('archive', root)
  await store.put('a/b/1', BODY, NEVER)
  if (process.platform !== 'win32')
    expect(['', 'a', 'a/b/1'].map(name => statSync(join(root, name)).mode & 0o777)).toEqual([0o700, 0o700, 0o600])
  await store.delete('a/b/1', NEVER)
  expect(readdirSync(root)).toEqual([])
})

test('a write syncs every folder that it has changed', async () => {
  const folder = temporaryFolder()
  const sync = vi.spyOn(nodeDisk, 'syncFolder')
  onTestFinished(() => sync.mockRestore())
  await new FileStore('archive', join(folder, 'x/root')).put('a/1', BODY, NEVER)
  expect(sync.mock.calls.flat()).toEqual(['x/root/a', 'x/root', 'x', ''].map(name => join(folder, name)))
})

test('temporary files are never listed, and only a writer removes the old ones', async () => {
  const root = temporaryFolder()
  const [old, recent] = [`.${randomUUID()}.partial`, `.${randomUUID()}.partial`]
  for (const name of [old, recent]) writeFileSync(join(root, name), BODY)
  utimesSync(join(root, old), 0, 0)
  const store = new FileStore('archive', root)
  expect(await namesIn(store)).toEqual([])
  expect(readdirSync(root)).toHaveLength(2)
  await store.put('1', BODY, NEVER)
  expect(await namesIn(store)).toEqual(['1'])
  expect(readdirSync(root).sort()).toEqual([recent, '1'])
})

test.for([
  ['ENOSPC', 'STORE_UNAVAILABLE', /the disk is full; free some space/],
  ['EIO', 'STORE_UNAVAILABLE', /check the disk/],
  ['EACCES', 'STORE_REFUSED', /give this user access/],
] as const)('a write that fails with %s is %s and leaves no file', async ([errno, code, message]) => {
  const root = temporaryFolder()
  const error = Object.assign(new Error(errno), { code: errno, errno: -constants.errno[errno] })
  const rename = vi.spyOn(nodeDisk, 'rename').mockRejectedValue(error)
  onTestFinished(() => rename.mockRestore())
  const writing = new FileStore('archive', root).put('1', BODY, NEVER)
  await expect(writing).rejects.toMatchObject({ code, message: expect.stringMatching(message) })
  expect(readdirSync(root)).toEqual([])
})

test('a file in place of the root is refused', async () => {
  const root = join(temporaryFolder(), 'file')
  writeFileSync(root, BODY)
  const store = new FileStore('archive', root)
  await expect(store.put('a/1', BODY, NEVER)).rejects.toMatchObject({ code: 'STORE_REFUSED' })
  await expect(namesIn(store)).rejects.toMatchObject({ code: 'STORE_REFUSED' })
})
