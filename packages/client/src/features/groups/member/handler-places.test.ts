import { expect, test } from 'vitest'
import { HandlerPlaces, type PlaceUser } from './handler-places.ts'

type Use = { -readonly [Name in keyof PlaceUser]: PlaceUser[Name] }

function usersOf(places: HandlerPlaces, worked: string[] = []): { urgent: Use; normal: Use } {
  const user = (name: string): Use => ({ running: 0, overdue: 0, coming: 0, work: () => worked.push(name) })
  const users = { urgent: user('urgent'), normal: user('normal') }
  for (const use of Object.values(users)) places.add(use)
  return users
}

test('a user leaves free what others use, and what those before it are about to use', () => {
  const places = new HandlerPlaces(4)
  const { urgent, normal } = usersOf(places)
  urgent.running = 1
  urgent.coming = 2
  normal.coming = 3
  expect([places.of(urgent), places.of(normal)]).toEqual([4, 1])
  normal.running = 2
  expect([places.of(urgent), places.of(normal)]).toEqual([2, 2])
})

test('as many handlers as there are places may be overdue beside the others, whichever topic they are of', () => {
  const places = new HandlerPlaces(2)
  const { urgent, normal } = usersOf(places)
  urgent.overdue = 1
  normal.overdue = 1
  expect(places.of(urgent)).toBe(2)
  normal.overdue = 2
  expect(places.of(urgent)).toBe(1)
  normal.overdue = 3
  expect([places.of(urgent), places.of(normal)]).toEqual([0, 0])
})

test('all work in their order, and a handler that ends at once does not begin that again', () => {
  const worked: string[] = []
  const places = new HandlerPlaces(1)
  const { urgent } = usersOf(places, worked)
  const { work } = urgent
  urgent.work = () => {
    work()
    places.work()
  }
  places.work()
  expect(worked).toEqual(['urgent', 'normal'])
})
