import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openLmdbStateStore } from './lmdb-state-store.ts'

function newFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-purge-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

const entry = (key: string, value: string) => ({ key: Buffer.from(key), value: Buffer.from(value) })
const change = (index: number, puts: ReturnType<typeof entry>[], deletes: Buffer[] = []) => ({
  applied: { index, term: 1 },
  full: index === 1,
  puts,
  deletes,
})

test('a purge removes deleted bytes, and loses no commit that comes meanwhile', async () => {
  const folder = newFolder()
  const store = openLmdbStateStore(folder)
  const kept = Array.from({ length: 5_000 }, (_, i) => entry(`k${i}`, `v${i}`))
  const secrets = [entry('k1s', 'secret'), entry('k2s', 'secret'.repeat(5_000))]
  await store.commit(0, change(1, [...kept, ...secrets]))
  await store.commit(
    0,
    change(
      2,
      [],
      secrets.map(({ key }) => key),
    ),
  )
  const hasSecret = () => readFileSync(join(folder, 'data.mdb')).includes('secret')
  expect(hasSecret()).toBe(true)
  const purged = store.purge!()
  const commits = []
  for (let index = 3; index < 13; index++) {
    commits.push(store.commit(0, change(index, [entry(`a${index}`, 'later')])))
    await new Promise(resolve => setImmediate(resolve))
  }
  await Promise.all([purged, ...commits])
  expect(hasSecret()).toBe(false)
  await Promise.all([store.purge!(), store.close()])
  const reopened = openLmdbStateStore(folder)
  expect(reopened.load(0)).toMatchObject({ applied: { index: 12 }, entries: { length: 5_010 } })
  await reopened.close()
})

test('a start removes the copy that a crash has left', async () => {
  const folder = newFolder()
  mkdirSync(join(folder, 'copy'))
  writeFileSync(join(folder, 'copy/data.mdb'), 'torn')
  await openLmdbStateStore(folder).close()
  expect(readdirSync(folder)).not.toContain('copy')
})

test('a dropped group is remembered across restarts, until a purge that began after its drop', async () => {
  const folder = newFolder()
  const first = openLmdbStateStore(folder)
  await Promise.all([7, 8].map(group => first.commit(group, change(1, [entry('k', 'secret')]))))
  await Promise.all([first.drop(6), first.drop(7)])
  await first.close()
  const second = openLmdbStateStore(folder)
  expect(second.unpurgedGroups!()).toEqual(new Set([7]))
  const purged = second.purge!()
  await new Promise(resolve => setImmediate(resolve))
  await Promise.all([purged, second.drop(8)])
  await second.close()
  const third = openLmdbStateStore(folder)
  expect(third.unpurgedGroups!()).toEqual(new Set([8]))
  await third.close()
})
