/** The names of an archive's objects decide the listed moments, the chosen cut, and the series to prune. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { MemoryStore } from '../../testing/memory-store.ts'
import { type CutChoice, chooseCut, iso } from './choose-cut.ts'
import { listArchive } from './list-archive.ts'
import { pruneArchive } from './prune-archive.ts'
import { listSeries, newSeriesName, objectName, restorableCuts } from './series-list.ts'

const signal = new AbortController().signal
const MINUTE = 60_000
const DAY = 1_440

/** @param cuts the minute of each object. A negative one has no cut, and null is missing */
function addSeries(store: MemoryStore, cuts: readonly (number | null)[], cluster = 'a', topics?: string[]): string {
  const series = newSeriesName(cluster, topics)
  for (const [number, minute] of cuts.entries()) {
    if (minute === null) continue
    const name = objectName(series, number, minute < 0 ? undefined : minute * MINUTE)
    store.objects.set(name, { body: new Uint8Array(1), modifiedMs: Math.abs(minute) * MINUTE })
  }
  return series
}

async function chosen(store: MemoryStore, choice: CutChoice = {}): Promise<number> {
  const { objects } = chooseCut('the archive', (await listSeries(store, undefined, signal)).series, choice)
  return objects.at(-1)!.cutMs! / MINUTE
}

test('the newest cut up to a time is chosen among all series', async () => {
  const store = new MemoryStore()
  await expect(chosen(store)).rejects.toThrow('has no archive')
  addSeries(store, [-1])
  await expect(chosen(store)).rejects.toThrow('has no cut yet')
  addSeries(store, [-1, 2, 4, 6])
  addSeries(store, [5, 7, -8])
  expect(await Promise.all([2, 5.5, 6, 99].map(at => chosen(store, { atMs: at * MINUTE })))).toEqual([2, 5, 6, 7])
  await expect(chosen(store, { atMs: MINUTE })).rejects.toThrow(`the first is at ${iso(2 * MINUTE)}`)
})

test('a cut behind a missing or doubled object is refused by name, with the one that remains', async () => {
  const store = new MemoryStore()
  const series = addSeries(store, [1, 2, null, 4])
  await expect(chosen(store)).rejects.toThrow(
    `${series}/00000002 is missing; the newest cut that can be restored is --at ${iso(2 * MINUTE)}`,
  )
  expect(await chosen(store, { atMs: 3 * MINUTE })).toBe(2)
  store.objects.set(objectName(series, 1), { body: new Uint8Array(1), modifiedMs: 0 })
  await expect(chosen(store)).rejects.toThrow(`${series}/00000001 exists twice`)
})

test('neither another cluster nor a selection of topics is chosen unasked', async () => {
  const store = new MemoryStore()
  addSeries(store, [9], 'a', ['x', 'y'])
  await expect(chosen(store)).rejects.toThrow('the same --topic options')
  addSeries(store, [1])
  addSeries(store, [5], '../b')
  await expect(chosen(store)).rejects.toThrow('choose one with --cluster-id')
  const choices = [{ clusterId: 'a' }, { clusterId: '../b' }, { atMs: 4 * MINUTE }, { topics: ['y', 'x'] }]
  expect(await Promise.all(choices.map(choice => chosen(store, choice)))).toEqual([1, 5, 1, 9])
})

test('the list has the restorable times, the gaps between them, damage and foreign objects', async () => {
  const store = new MemoryStore()
  addSeries(store, [0, 5, 10, null, 20, 25])
  addSeries(store, [-29, 30, 35])
  store.objects.set('notes.txt', { body: new Uint8Array(1), modifiedMs: 0 })
  const { series, gaps, foreign } = await listArchive(store, signal)
  expect(series.map(({ cuts, to, damage }) => [cuts, to, damage?.cutsLost]).sort()).toEqual([
    [2, iso(35 * MINUTE), undefined],
    [3, iso(10 * MINUTE), 2],
  ])
  expect([gaps, foreign]).toEqual([[{ clusterId: 'a', from: iso(10 * MINUTE), to: iso(30 * MINUTE) }], ['notes.txt']])
})

async function pruned(store: MemoryStore, keepDays?: number, clusterId?: string): Promise<string[]> {
  const keepMs = keepDays && keepDays * DAY * MINUTE
  return (await pruneArchive(store, { keepMs, clusterId, signal })).map(({ name }) => name).sort()
}

test('a series expires only after a later cut of its cluster and its topics', async () => {
  const store = new MemoryStore()
  const old = addSeries(store, [1, 2])
  addSeries(store, [3], 'b')
  addSeries(store, [3], 'a', ['x'])
  addSeries(store, [-9 * DAY])
  addSeries(store, [null, 9 * DAY])
  const unfinished = addSeries(store, [-5 * DAY])
  expect(await pruned(store, 7)).toEqual([unfinished])
  addSeries(store, [3 * DAY])
  expect(await pruned(store, 10)).toEqual([])
  expect(await pruned(store, 7)).toEqual([old])
})

test('an old object that was copied back does not replace a later cut', async () => {
  const store = new MemoryStore()
  const old = addSeries(store, [1])
  addSeries(store, [2])
  store.objects.get(objectName(old, 0, MINUTE))!.modifiedMs = 30 * DAY * MINUTE
  expect(await pruned(store, 7)).toEqual([])
})

test('an empty object is no cut', async () => {
  const store = new MemoryStore()
  store.objects.get(objectName(addSeries(store, [1, 2]), 1, 2 * MINUTE))!.body = new Uint8Array()
  await expect(chosen(store)).rejects.toThrow('.000Z is empty')
})

test('all series of a cluster are deleted only if another one has a later cut', async () => {
  const store = new MemoryStore()
  const former = [addSeries(store, [1, 2]), addSeries(store, [3], 'a', ['x'])]
  await expect(pruned(store, undefined, 'a')).rejects.toThrow('nothing was deleted')
  addSeries(store, [4], 'b')
  await expect(pruned(store, undefined, 'b')).rejects.toThrow('nothing was deleted')
  await expect(pruned(store, undefined, 'c')).rejects.toThrow('has no series of cluster c')
  expect(await pruned(store, undefined, 'a')).toEqual(former.sort())
})

test('a cut remains when two archivers prune at once and are killed, whatever the clock says', async () => {
  const minute = fc.option(fc.integer({ min: -20, max: 20 }).map(days => days * DAY))
  const archives = fc.array(fc.array(minute, { minLength: 1, maxLength: 40 }), { minLength: 1, maxLength: 5 })
  const cutsIn = async (store: MemoryStore) => (await listSeries(store, 'a', signal)).series.flatMap(restorableCuts)
  await fc.assert(
    fc.asyncProperty(archives, fc.nat(100), fc.scheduler(), async (series, deletions, scheduler) => {
      const store = new MemoryStore()
      for (const cuts of series) addSeries(store, cuts)
      const newest = Math.max(...(await cutsIn(store)).map(({ modifiedMs }) => modifiedMs))
      let left = deletions
      store.before = () => (left-- > 0 ? scheduler.schedule(Promise.resolve()) : Promise.reject(new Error('killed')))
      const later = scheduler.schedule(Promise.resolve()).then(() => pruned(store, 1))
      await scheduler.waitFor(Promise.allSettled([pruned(store, 1), later]))
      expect(Math.max(...(await cutsIn(store)).map(({ modifiedMs }) => modifiedMs))).toBe(newest)
    }),
  )
})
