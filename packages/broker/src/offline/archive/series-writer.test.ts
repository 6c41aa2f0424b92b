import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MemoryStore } from '../../testing/memory-store.ts'
import { BackupError } from '../backup/backup-error.ts'
import { SeriesWriter } from './series-writer.ts'

const CUT = { clusterId: 'a', version: '1', timeMs: 0, leftOut: [], ends: [] }
const WHOLE_OBJECT = { kind: 'frames', group: 1, bytes: new Uint8Array(16 << 20) } as const

function open() {
  const [store, over] = [new MemoryStore(), new AbortController()]
  onTestFinished(() => over.abort())
  const archive = { store, key: undefined }
  const writer = new SeriesWriter({ archive, series: 's', stallMsMax: 3_600_000, over, warn: () => undefined })
  return { store, writer }
}

test('a cut is sent only after the objects before it', async () => {
  const { store, writer } = open()
  const slow = Promise.withResolvers<void>()
  store.before = name => (name === 's/00000000' ? slow.promise : undefined)
  await writer.add(WHOLE_OBJECT)
  const stored = writer.storeCut(CUT)
  for (let turn = 0; turn < 10; turn++) await nextTurn()
  expect([store.objects.size, writer.confirmed]).toEqual([0, 0])
  slow.resolve()
  await stored
  expect([[...store.objects.keys()], writer.confirmed]).toEqual([['s/00000000', 's/00000001-19700101T000000.000Z'], 2])
})

test('adding waits while two objects are unsent', async () => {
  const { store, writer } = open()
  const slow = Promise.withResolvers<void>()
  store.before = () => slow.promise
  for (let object = 0; object < 2; object++) await writer.add(WHOLE_OBJECT)
  const added = vi.fn()
  const adding = writer.add(WHOLE_OBJECT).then(added)
  for (let turn = 0; turn < 10; turn++) await nextTurn()
  expect(added).not.toHaveBeenCalled()
  slow.resolve()
  await adding
})

test('a series without a cut stores empty objects, and ends after an hour without an upload', async () => {
  const { store, writer } = open()
  const later = (minutes: number) => vi.setSystemTime(Date.now() + minutes * 60_000)
  onTestFinished(() => void vi.useRealTimers())
  for (const minutes of [4, 2, 1]) {
    later(minutes)
    writer.keepAlive(300_000)
    await writer.settled()
  }
  later(61)
  await expect(writer.storeCut(CUT)).rejects.toThrow('nothing was stored for 62 minutes')
  expect([...store.objects.keys()]).toEqual(['s/00000000'])
})

test('a refusal of the first object ends the series', async () => {
  const { store, writer } = open()
  store.before = () => Promise.reject(new BackupError('STORE_REFUSED', 'access is denied'))
  await expect(writer.storeCut(CUT)).rejects.toThrow('access is denied')
})

test('adding fails instead of waiting for a store that is down, until that answers again', {
  tags: ['slow'],
}, async () => {
  const { store, writer } = open()
  onTestFinished(() => void vi.useRealTimers())
  store.before = async () => {
    vi.setSystemTime(Date.now() + 30_000)
    throw new BackupError('STORE_UNAVAILABLE', 'no answer')
  }
  for (let object = 0; object < 2; object++) await writer.add(WHOLE_OBJECT)
  await expect(writer.add(WHOLE_OBJECT)).rejects.toMatchObject({ code: 'THROTTLED' })
  store.before = () => undefined
  await writer.ready()
  await writer.storeCut(CUT)
  expect(store.objects.size).toBe(3)
})
