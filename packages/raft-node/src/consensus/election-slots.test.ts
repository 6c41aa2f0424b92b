import { expect, test } from 'vitest'
import { type ElectionSlot, ElectionSlots } from './election-slots.ts'

/** Asks for places that rely on these nodes. `running` has those that got one, in that order. */
function ask(slots: ElectionSlots, voters: readonly number[]): ElectionSlot[] {
  const running: ElectionSlot[] = []
  for (const voterNode of voters) {
    const slot: ElectionSlot = { voterNode, granted: () => running.push(slot) }
    if (slots.acquire(slot)) running.push(slot)
  }
  return running
}

const many = (node: number): number[] => Array.from({ length: 200 }, () => node)

test('elections that rely on one voter leave half of the places to others', () => {
  const slots = new ElectionSlots()
  const [first, second, third] = [2, 3, 4].map(node => ask(slots, many(node)).length)
  expect(first).toBeLessThan(200)
  expect([second, third]).toEqual([first, 0])
})

test.each(['slow', 'quick', 'none'] as const)(
  'all get their turn, and more at a time only after quick ones: %s',
  pace => {
    const slots = new ElectionSlots()
    const running = ask(slots, many(2))
    const atFirst = running.length
    let [ended, most] = [0, 0]
    for (; running.length > 0; ended++) {
      most = Math.max(most, running.length)
      slots.release(running.shift()!, pace)
    }
    expect([ended, most > atFirst]).toEqual([200, pace === 'quick'])
    expect(ask(slots, many(2))).toHaveLength(atFirst)
  },
)
