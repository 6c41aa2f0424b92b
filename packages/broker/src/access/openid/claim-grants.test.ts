import { expect, test } from 'vitest'
import type { PermissionLine } from '../../base/config/node-config.ts'
import { grantsFor, mismatchOf } from './claim-grants.ts'

const READ = { permission: 'read', topics: 'orders' } as const
const MONITOR = { permission: 'monitor', topics: '' } as const

test.each<[PermissionLine['when'], object, boolean]>([
  [{ groups: ['shop'] }, { groups: 'shop' }, true],
  [{ groups: ['shop'] }, { groups: ['a', 'shop'] }, true],
  [{ groups: ['a', 'shop'] }, { groups: ['shop'] }, true],
  [{ groups: ['shop'] }, { groups: ['Shop', 'shop-2', 'my shop', ['shop'], { shop: true }] }, false],
  [{ groups: ['shop'] }, { groups: 'a shop' }, false],
  [{ groups: ['shop'] }, { groups: '*' }, false],
  [{ groups: ['shop'], level: ['3'] }, { groups: 'shop', level: 3 }, true],
  [{ groups: ['shop'], level: ['3'] }, { groups: 'shop' }, false],
  [{ verified: ['true'] }, { verified: true }, true],
  [{ verified: ['true'] }, { verified: false }, false],
  [{ scope: ['orders.read'] }, { scope: 'openid orders.read' }, true],
  [{ scp: ['orders'] }, { scp: 'orders.read' }, false],
  [{ sub: ['system:shop:*'] }, { sub: 'system:shop:api' }, true],
  [{ sub: ['system:shop:*'] }, { sub: 'system:shop-2:api' }, false],
  [{ groups: ['*'] }, { groups: ['a'] }, true],
  ...[undefined, null, '', [], {}].map((groups): [PermissionLine['when'], object, boolean] => [
    { groups: ['*'] },
    { groups },
    false,
  ]),
  [{ 'realm_access.roles': ['admin'] }, { realm_access: { roles: ['admin'] } }, true],
  [{ 'realm_access.roles': ['admin'] }, { realm_access: null, roles: ['admin'] }, false],
  [{ 'kubernetes.io.pod.name': ['a'] }, { 'kubernetes.io': { pod: { name: 'a' } } }, true],
  [{ 'https://example.com/roles': ['a'] }, { 'https://example.com/roles': ['a'] }, true],
  [{ roles: ['admin'] }, { roles: { admin: { 1234: 'shop.example' } } }, true],
  [{ roles: ['admin'] }, { roles: { admin: false, reader: true } }, false],
  [{ roles: ['admin'] }, { roles: { reader: { admin: 'admin' } } }, false],
  [{ constructor: ['*'] }, {}, false],
  [{ 'groups.length': ['*'] }, { groups: [] }, false],
  [{ '.a': ['*'] }, { a: 'b' }, false],
])('%j and a token with %j: %s', (when, claims, isMatch) => {
  expect(grantsFor([{ when, allow: [READ] }], claims)).toEqual(isMatch ? [READ] : [])
})

const LINES: readonly PermissionLine[] = [
  { when: { groups: ['shop'] }, allow: [READ] },
  { when: { role: ['secret-role'] }, allow: [MONITOR] },
]

test('a token gets the permissions of all lines that it matches', () => {
  expect(grantsFor(LINES, { groups: 'shop', role: 'secret-role' })).toEqual([READ, MONITOR])
})

test('a mismatch shows what the token has, and not what the table wants', () => {
  expect(mismatchOf(LINES, { groups: ['/shop'], other: 'a' })).toBe('its claim groups is ["/shop"], role is missing')
})
