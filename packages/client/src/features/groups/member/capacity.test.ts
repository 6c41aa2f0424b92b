import { expect, test } from 'vitest'
import { blockingExcess, freeCapacity } from './capacity.ts'

test('idle handlers have room for other keys, whatever waits behind a slow record', () => {
  const fetched = { handlers: 4, ahead: 80, running: 1, held: 80, granted: 0 }
  expect([freeCapacity(fetched, true), blockingExcess(fetched)]).toEqual([3, 0])
  // The jobs have become slow: nothing is fetched ahead any more.
  const slow = { ...fetched, ahead: 0 }
  expect(blockingExcess(slow)).toBe(80)
  expect(freeCapacity({ ...slow, held: 0 }, true)).toBe(3)
})

test('what waits for a handler fills the room', () => {
  expect(freeCapacity({ handlers: 4, ahead: 10, running: 4, held: 8, granted: 1 }, false)).toBe(1)
})
