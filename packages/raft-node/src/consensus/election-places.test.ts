import { expect, test } from 'vitest'
import { type ElectionPlace, ElectionPlaces } from './election-places.ts'

/** Asks for places that rely on these nodes. `running` has those that got one, in that order. */
function ask(places: ElectionPlaces, voters: readonly number[]): ElectionPlace[] {
  const running: ElectionPlace[] = []
  for (const voterNode of voters) {
    const place: ElectionPlace = { voterNode, granted: () => running.push(place) }
    if (places.take(place)) running.push(place)
  }
  return running
}

const many = (node: number): number[] => Array.from({ length: 200 }, () => node)

test('elections that rely on one voter leave half of the places to others', () => {
  const places = new ElectionPlaces()
  const [first, second, third] = [2, 3, 4].map(node => ask(places, many(node)).length)
  expect(first).toBeLessThan(200)
  expect([second, third]).toEqual([first, 0])
})

test.each(['slow', 'quick', 'none'] as const)(
  'all get their turn, and more at a time only after quick ones: %s',
  pace => {
    const places = new ElectionPlaces()
    const running = ask(places, many(2))
    const atFirst = running.length
    let [ended, most] = [0, 0]
    for (; running.length > 0; ended++) {
      most = Math.max(most, running.length)
      places.leave(running.shift()!, pace)
    }
    expect([ended, most > atFirst]).toEqual([200, pace === 'quick'])
    expect(ask(places, many(2))).toHaveLength(atFirst)
  },
)
