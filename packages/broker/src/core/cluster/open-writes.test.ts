import { nextTurn } from '@millrace/record/real-timers'
import { expect, test, vi } from 'vitest'
import { OpenWrites } from './open-writes.ts'

const NEVER = new Promise<never>(() => {})

test('a stop waits for open writes, and for one that a request begins meanwhile', async () => {
  const writes = new OpenWrites(1)
  const [early, late, ports] = [
    Promise.withResolvers<number>(),
    Promise.withResolvers<number>(),
    Promise.withResolvers<void>(),
  ]
  const results = [writes.run(() => early.promise)]
  const finished = vi.fn()
  const finishing = writes.finish(ports.promise, { limitMs: 60_000, answerMs: 60_000 }).then(finished)
  early.resolve(1)
  await nextTurn()
  results.push(writes.run(() => late.promise))
  ports.resolve()
  await nextTurn()
  expect(finished).not.toHaveBeenCalled()
  late.resolve(2)
  await finishing
  expect(await Promise.all(results)).toEqual([1, 2])
})

test('at the limit, open writes are unknown and later ones do not begin', async () => {
  const writes = new OpenWrites(1)
  const open = expect(writes.run(() => NEVER)).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'unknown' })
  await writes.finish(NEVER, { limitMs: 1, answerMs: 1 })
  await open
  const write = vi.fn(async () => 1)
  await expect(writes.run(write)).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'not_stored' })
  expect(write).not.toHaveBeenCalled()
})
