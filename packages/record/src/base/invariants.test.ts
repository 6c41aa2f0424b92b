import { expect, test } from 'vitest'
import { invariants, watchInvariants } from './invariants.ts'

test('a violation reaches only the newest watcher, and the code goes on', () => {
  const outer: string[] = []
  const inner: string[] = []
  const stopOuter = watchInvariants(({ invariant }) => outer.push(invariant))
  const stopInner = watchInvariants(({ message }) => inner.push(message))
  invariants?.check(true, 'holds')
  invariants?.check(false, 'first', { bytes: -1 })
  stopInner()
  invariants?.check(false, 'second', { bytes: -2 })
  stopOuter()
  expect({ inner, outer }).toEqual({ inner: ['first: {"bytes":-1}'], outer: ['second'] })
})

test('unit tests run with the checks switched on', () => {
  expect(invariants).toBeDefined()
})
