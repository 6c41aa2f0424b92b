import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { DueQueue } from './due-queue.ts'

test('gives numbers by their time, and those of one time by number', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.integer({ min: 0, max: 20 }), { freq: 3 }), { maxLength: 300 }), steps => {
      const queue = new DueQueue()
      let model: { readonly dueMs: number; readonly number: number }[] = []
      for (const [number, dueMs] of steps.entries()) {
        if (dueMs === null) {
          expect(queue.shift()).toBe(model[0]?.number)
          model = model.slice(1)
        } else {
          queue.push(dueMs, number)
          model = [...model, { dueMs, number }].sort((a, b) => a.dueMs - b.dueMs || a.number - b.number)
        }
        expect(queue.size).toBe(model.length)
        expect(queue.firstMs).toBe(model[0]?.dueMs ?? Number.POSITIVE_INFINITY)
      }
    }),
  )
})
