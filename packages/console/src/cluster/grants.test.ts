import { expect, test } from 'vitest'
import { nowMs } from '../base/time.ts'
import { isLastAdministrator, parseGrants } from './grants.ts'

test('erase can be granted, and an unknown permission cannot', () => {
  expect(parseGrants('erase:orders')).toEqual([{ permission: 'PERMISSION_ERASE', topics: 'orders' }])
  expect(parseGrants('erase:orders wipe:orders')).toBeUndefined()
})

test('backup can be granted', () => {
  expect(parseGrants('backup')).toEqual([{ permission: 'PERMISSION_BACKUP', topics: '' }])
})

test('an expired administrator does not count as a remaining one', () => {
  const grants = [{ permission: 'PERMISSION_ADMINISTER', topics: '' }]
  const root = { name: 'root', grants }
  const expiringIn = (ms: number) => ({ name: 'other', grants, expireTime: String(nowMs() + ms) })
  expect(isLastAdministrator('root', [root, expiringIn(-60_000)])).toBe(true)
  expect(isLastAdministrator('root', [root, expiringIn(60_000)])).toBe(false)
})
