import { expect, test } from 'vitest'
import { IdentityUses } from './identity-uses.ts'

const NONE = { bytesPerSecond: 0, requestsPerSecond: 0, connections: 0, reads: 0 }
const account = (name: string) => ({ name, limits: { ...NONE, reads: 1, bytesPerSecond: 1 } })

test('an account without limits is not counted', () => {
  expect(new IdentityUses().ofAccount({ name: 'ada', limits: NONE })).toBeUndefined()
})

test('among many accounts, only those are forgotten that have nothing open and nothing to wait for', () => {
  const uses = new IdentityUses()
  const names = ['reads', 'connected', 'waits', 'idle']
  const before = names.map(name => uses.ofAccount(account(name))!)
  before[0]!.openRead()
  before[1]!.connect({}, () => undefined)
  before[2]!.message(1_000, 0)
  for (let i = 0; i < 2_000; i++) uses.ofAccount(account(`other-${i}`))
  expect(names.map((name, i) => uses.ofAccount(account(name)) === before[i])).toEqual([true, true, true, false])
})
