import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { Sequencer } from './sequencer.ts'

test('an operation that ends early keeps its successor behind its predecessor', async () => {
  const sequencer = new Sequencer()
  const first = sequencer.take('member')
  sequencer.take('member').end()
  const proceed = vi.fn()
  const third = sequencer.take('member').before.then(proceed)
  await nextTurn()
  expect(proceed).not.toHaveBeenCalled()
  first.end()
  await third
  expect(proceed).toHaveBeenCalledOnce()
})
