import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { LowestFirst, type QueuedItem } from './lowest-first.ts'

const steps = fc.array(
  fc.record({ which: fc.nat(30), by: fc.nat(50), does: fc.constantFrom('add', 'add', 'raise', 'remove') }),
)

test('the first item is always the one with the lowest offset', async () => {
  await fc.assert(
    fc.property(steps, script => {
      const queue = new LowestFirst()
      const here: QueuedItem[] = []
      for (const [item, { which, by, does }] of script.entries()) {
        const chosen = here[which % here.length]
        if (does === 'add' || chosen === undefined) here.push(queue.add(by, item))
        else if (does === 'raise') queue.raise(chosen, chosen.at + by)
        else {
          queue.remove(chosen)
          here.splice(here.indexOf(chosen), 1)
        }
        expect(queue.length).toBe(here.length)
        expect(queue.first?.at).toBe(here.length === 0 ? undefined : Math.min(...here.map(({ at }) => at)))
        if (here.length > 0) expect(here).toContain(queue.first)
      }
    }),
  )
})
