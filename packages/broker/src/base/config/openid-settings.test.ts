import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { loadConfig } from './load-config.ts'

const issuer = 'https://login.example.com/realms/company'
const permissions = [{ when: { groups: 'shop' }, allow: ['read:orders'] }]
const PROVIDER = { issuer, audience: 'millrace', permissions }

const load = (openid: unknown) => loadConfig({ flags: { 'auth.enabled': true, 'auth.openid': openid } }).auth.openid
const withLine = (line: object) => ({ ...PROVIDER, permissions: [{ ...permissions[0], ...line }] })

test('one provider becomes a list, with the defaults', () => {
  expect(loadConfig().auth.openid).toEqual([])
  expect(load(PROVIDER)).toEqual([
    {
      issuer,
      audience: ['millrace'],
      permissions: [{ when: { groups: ['shop'] }, allow: [{ permission: 'read', topics: 'orders' }] }],
      scopes: ['openid'],
      plaintext: false,
      renewKeysMs: 60_000,
      clockToleranceMs: 60_000,
      limits: { bytesPerSecond: 0, requestsPerSecond: 0, connections: 0, reads: 0 },
    },
  ])
})

test('the variable has it as JSON', () => {
  const env = { MILLRACE_AUTH_ENABLED: 'true', MILLRACE_AUTH_OPENID: JSON.stringify([PROVIDER]) }
  expect(loadConfig({ env }).auth.openid).toEqual(load(PROVIDER))
  expect(() => loadConfig({ env: { MILLRACE_AUTH_OPENID_ISSUER: issuer } })).toThrow('has all its parts, as JSON')
})

test('no condition of a line is lost, whatever its claim is called', () => {
  const when = JSON.parse('{"__proto__":"a","constructor":"b","verified":true}')
  const [{ permissions: lines } = { permissions: [] }] = load(withLine({ when }))
  expect(Object.entries(lines[0]!.when)).toEqual([
    ['__proto__', ['a']],
    ['constructor', ['b']],
    ['verified', ['true']],
  ])
})

test.each(['http://127.0.0.1:8080', 'http://[::1]/a', 'http://localhost'])('%s needs no TLS', local => {
  expect(load({ ...PROVIDER, issuer: local })[0]?.issuer).toBe(local)
})

test.each<[unknown, string]>([
  [{ issuer, permissions }, 'auth.openid.audience: is missing'],
  [{ ...PROVIDER, clientId: 'a', redirectUri: 'http://example.com/callback' }, 'on the machine of the command'],
  [{ ...PROVIDER, clientId: 'a', redirectUri: 'http://localhost:70000/callback' }, 'a port up to 65535'],
  [{ ...PROVIDER, clientId: 'a', parameters: { state: 'a' } }, 'is set by the login itself'],
  [{ ...PROVIDER, clientId: 'a', parameters: ['audience'] }, 'must be a map'],
  [{ ...PROVIDER, parameters: { audience: 'a' } }, 'are for logins: add clientId'],
  [{ issuer, audience: 'a' }, 'auth.openid.permissions: is missing'],
  [{ ...PROVIDER, audience: [] }, 'auth.openid.audience: must not be empty: name the audience'],
  [{ ...PROVIDER, clientID: 'a' }, 'auth.openid.clientID: is unknown: did you mean clientId?'],
  [{ ...PROVIDER, issuer: 'login.example.com' }, 'issuer: "login.example.com" must be a URL'],
  [{ ...PROVIDER, issuer: `${issuer}#a` }, 'must be a URL'],
  [{ ...PROVIDER, issuer: issuer.padEnd(256, 'a') }, 'must have 1 to 255 characters'],
  [{ ...PROVIDER, issuer: 'https://ann:secret@example.com' }, 'issuer: must be a URL'],
  [{ ...PROVIDER, issuer: `${issuer}/.well-known/openid-configuration` }, 'without /.well-known/'],
  [{ ...PROVIDER, issuer: 'http://login' }, 'on the way to http://login could sign in as anybody'],
  [{ ...PROVIDER, keysUrl: 'http://login/keys' }, 'on the way to http://login/keys'],
  [{ ...PROVIDER, bearerFile: '/token' }, 'add keysUrl'],
  [{ ...PROVIDER, clockToleranceMs: '1h' }, 'clockToleranceMs: "1h" must be'],
  [{ ...PROVIDER, limits: { reads: -1 } }, 'auth.openid.limits.reads: must be'],
  [withLine({ when: {} }), 'permissions[0].when: must be a map of claims'],
  [withLine({ when: null }), 'permissions[0].when: must be a map of claims'],
  [withLine({ when: { groups: [] } }), "when.groups: must not be empty: name the claim's value, or '*' for any"],
  [withLine({ allow: [] }), 'allow: must not be empty: name a permission'],
  [{ ...PROVIDER, permissions: [] }, 'permissions: must not be empty: add a rule'],
  [{ ...PROVIDER, subjectClaim: [] }, 'subjectClaim: must not be empty: name a claim'],
  [{ ...PROVIDER, scopes: [] }, 'scopes: must not be empty: name a scope'],
  [withLine({ when: { groups: null } }), "must not be empty: name the claim's value"],
  [withLine({ when: { groups: '' } }), "must not be empty: name the claim's value"],
  [withLine({ when: { '': 'shop' } }), 'must name a claim of the token'],
  [{ ...PROVIDER, audienceClaim: null }, 'audienceClaim: must name a claim of the token'],
  [withLine({ when: { sub: 1e21 } }), 'put a number in quotes'],
  [withLine({ when: { email: '*@example.com' } }), 'only as its last character'],
  [withLine({ allow: ['reed:orders'] }), '"reed:orders" is no permission: did you mean read?'],
  [withLine({ allow: [{ read: 'orders' }] }), 'without a space behind the colon'],
  [withLine({ allow: ['read'] }), 'must name a topic'],
  [withLine({ allow: ['monitor:orders'] }), 'for the whole cluster'],
  [withLine({ allow: ['stream:chats/user-7*'] }), 'follow a slash'],
  [[PROVIDER, { ...PROVIDER, issuer: 7 }], 'auth.openid[1].issuer: must be text'],
  [[PROVIDER, PROVIDER], 'names the same issuer twice'],
  [['a', 'b'].map(clientId => ({ ...PROVIDER, issuer: `${issuer}${clientId}`, clientId })), 'only that one a clientId'],
  [true, 'must be a map such as'],
  ['{"issuer":', 'must be a map such as'],
])('%j is refused: %s', (openid, message) => {
  expect(() => load(openid)).toThrow(message)
})

test('it is refused where it would do nothing', () => {
  expect(() => loadConfig({ flags: { 'auth.openid': PROVIDER } })).toThrow('set auth.enabled')
})

test('the first example of its page loads', () => {
  const page = readFileSync(new URL('../../../../../docs/operate/sign-in.md', import.meta.url), 'utf8')
  const [, example] = /```yaml\n(.*?)```/s.exec(page)!
  expect(load(parse(example!).auth.openid)).toHaveLength(1)
})
