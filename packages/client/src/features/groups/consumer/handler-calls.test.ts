import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { HandedOutRecord } from '../member/handed-out-record.ts'
import { isCalledByHandlerOf } from './current-handler.ts'
import type { GroupDelivery } from './group-delivery.ts'
import { HandlerCalls } from './handler-calls.ts'
import { OpenRuns } from './open-runs.ts'

test('calls of a handler are known as such until it ends, also while the next ones run', async () => {
  const worker = {}
  const workers = new Set([worker])
  const seen: string[] = []
  const note = (what: string): void => void seen.push(`${what}: ${isCalledByHandlerOf(workers)}`)
  const start = (handler: () => unknown): void => {
    const delivery = { record: {}, ack: () => {} } as unknown as GroupDelivery<unknown, unknown>
    handlers.push(handler)
    calls.start(delivery, {} as HandedOutRecord, () => {})
  }
  const handlers: (() => unknown)[] = []
  const calls = new HandlerCalls(() => handlers.pop()!(), worker, { log: undefined }, new OpenRuns())
  start(() => {
    note('first')
    setTimeout(() => note('left behind'), 5)
  })
  start(() => note('second'))
  await sleep(20)
  start(async () => {
    await sleep(5)
    note('with a promise')
    setTimeout(() => note('left behind'), 5)
  })
  start(() => note('beside it'))
  await sleep(30)
  note('outside')
  expect(seen).toEqual([
    'first: true',
    'second: true',
    'left behind: false',
    'beside it: true',
    'with a promise: true',
    'left behind: false',
    'outside: false',
  ])
})
