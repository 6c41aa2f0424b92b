import { expect, test } from 'vitest'
import { HandlerSlots, type SlotUser } from './handler-slots.ts'

type Use = { -readonly [Name in keyof SlotUser]: SlotUser[Name] }

function usersOf(slots: HandlerSlots, worked: string[] = []): { urgent: Use; normal: Use } {
  const user = (name: string): Use => ({ running: 0, overdue: 0, reserved: 0, work: () => worked.push(name) })
  const users = { urgent: user('urgent'), normal: user('normal') }
  for (const use of Object.values(users)) slots.add(use)
  return users
}

test('a user leaves free what others use, and what those before it are about to use', () => {
  const slots = new HandlerSlots(4)
  const { urgent, normal } = usersOf(slots)
  urgent.running = 1
  urgent.reserved = 2
  normal.reserved = 3
  expect([slots.of(urgent), slots.of(normal)]).toEqual([4, 1])
  normal.running = 2
  expect([slots.of(urgent), slots.of(normal)]).toEqual([2, 2])
})

test('as many handlers as there are places may be overdue beside the others, whichever topic they are of', () => {
  const slots = new HandlerSlots(2)
  const { urgent, normal } = usersOf(slots)
  urgent.overdue = 1
  normal.overdue = 1
  expect(slots.of(urgent)).toBe(2)
  normal.overdue = 2
  expect(slots.of(urgent)).toBe(1)
  normal.overdue = 3
  expect([slots.of(urgent), slots.of(normal)]).toEqual([0, 0])
})

test('all work in their order, and a handler that ends at once does not begin that again', () => {
  const worked: string[] = []
  const slots = new HandlerSlots(1)
  const { urgent } = usersOf(slots, worked)
  const { work } = urgent
  urgent.work = () => {
    work()
    slots.work()
  }
  slots.work()
  expect(worked).toEqual(['urgent', 'normal'])
})
