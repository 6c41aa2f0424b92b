import { expect, test, vi } from 'vitest'
import { KeptRecords } from './kept-records.ts'

const limits = vi.hoisted(() => new Map<() => void, number>())
vi.mock('../../../base/running-clock.ts', () => ({
  timeLimit(ms: number, reached: () => void) {
    limits.set(reached, ms)
    return { cancel: () => limits.delete(reached) }
  },
}))

test('a record is settled once: when its handler ends, or when that counts as lost after 45 s', () => {
  const events: string[] = []
  const kept = new KeptRecords<string>(() => events.push('released'))
  for (const record of ['returns', 'hangs']) kept.keep(record, () => events.push(record))
  kept.release('returns')
  expect(events).toEqual(['returns', 'released'])
  expect([...limits.values()]).toEqual([45_000])
  for (const reached of limits.keys()) reached()
  expect(kept.isEmpty).toBe(true)
  kept.release('hangs')
  expect(events).toEqual(['returns', 'released', 'hangs', 'released'])
})
