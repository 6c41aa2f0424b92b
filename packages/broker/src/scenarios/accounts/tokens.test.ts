/** What a node answers to good and bad tokens of a provider, over HTTP, Connect and the Kafka port. */
import { ConsoleService } from '@millrace/proto'
import { newKey, TestProvider } from '@millrace/test-provider'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { AccountNode, trusting } from '../../testing/account-node.ts'

const provider = await TestProvider.start({ path: '/realms/company', alg: 'RS256' })
const rsa = provider.keys.current
/** RSA keys take long to make, so all their algorithms share one. */
const rsaKeys = (['RS384', 'RS512', 'PS256', 'PS384', 'PS512'] as const).map(alg => {
  return { ...rsa, alg, kid: alg, jwk: { ...rsa.jwk, alg, kid: alg } }
})
const otherKeys = (['EdDSA', 'ES512', 'ES384', 'ES256'] as const).map(alg => newKey(alg))
for (const key of [...rsaKeys, ...otherKeys]) provider.keys.add(key)
/** The node has not been told of it. */
const foreign = await TestProvider.start()
let node: AccountNode

beforeAll(async () => {
  node = await AccountNode.start(trusting(provider))
})
afterEach(() => {
  provider.settings.clockOffsetMs = 0
})
afterAll(() => Promise.all([node[Symbol.asyncDispose](), provider.close(), foreign.close()]))

const inSeconds = (seconds: number): number => Math.floor(Date.now() / 1000) + seconds

test.each(provider.keys.published)('a token that is signed with $alg counts', key =>
  node.accepts(provider.token({}, { key })),
)

test.each<[string, () => string]>([
  ['several audiences', () => provider.token({ aud: ['account', 'millrace'] })],
  ['no kid', () => provider.token({}, { header: { kid: undefined } })],
  ['the type of RFC 9068', () => provider.token({}, { header: { typ: 'at+jwt' } })],
  ['no beginning', () => provider.token({ iat: undefined, nbf: undefined })],
  ['200 groups', () => provider.token({ groups: Array.from({ length: 200 }, () => crypto.randomUUID()) })],
])('a token with %s counts', (_, token) => node.accepts(token()))

test.each<[string, () => string, string]>([
  ['has expired', () => provider.token({}, { lifetimeSeconds: -61 }), 'the token expired at'],
  ['has no end', () => provider.token({ exp: undefined }), 'it needs an expiry (exp)'],
  ['ends in milliseconds', () => provider.token({ exp: Date.now() }), 'seconds since 1970'],
  ['is early', () => provider.token({ nbf: inSeconds(600) }), 'it begins in'],
  ['was issued in the future', () => provider.token({ iat: inSeconds(600) }), 'it begins in'],
  ['is of another provider', () => foreign.token(), `its issuer (iss) is "${foreign.issuer}"`],
  [
    'has a slash behind the issuer',
    () => provider.token({ iss: `${provider.issuer}/` }),
    `must be "${provider.issuer}"`,
  ],
  ['has no issuer', () => provider.token({ iss: undefined }), 'its issuer (iss) is missing'],
  [
    'is for another audience',
    () => provider.token({ aud: 'millrace-test' }),
    '"millrace-test", and must include "millrace"',
  ],
  ['has no audience', () => provider.token({ aud: undefined }), 'its audience (aud) is missing'],
  ['has no subject', () => provider.token({ sub: undefined }), 'its subject (sub) is missing'],
  ['has a line break in its subject', () => provider.token({ sub: 'ada\nbob' }), 'its subject (sub) is'],
  ['is an ID token', () => provider.token({ typ: 'ID' }), 'send the access token'],
])('a token that %s is refused', (_, token, cause) => node.refuses(token(), cause))

// The node restarts between groups of refusals, since its log would begin to leave them out.
describe('headers, permissions and clocks', () => {
  beforeAll(() => node.restart())

  test.each<[string, () => string, string]>([
    ['is unsigned', () => provider.token({}, { alg: 'none' }), 'it is not signed'],
    ['is unsigned, in other letters', () => provider.token({}, { alg: 'nOnE' }), 'its algorithm (alg) is "nOnE"'],
    [
      'has the public key as its secret',
      () => provider.token({}, { key: rsa, alg: 'HS256' }),
      'its algorithm (alg) is "HS256"',
    ],
    ['has no algorithm', () => provider.token({}, { header: { alg: undefined } }), 'its algorithm (alg) is missing'],
    ['needs an extension', () => provider.token({}, { header: { crit: ['b64'], b64: false } }), '"crit"'],
    ['has lost its claims', () => provider.token().replace(/\..*\./, '..'), 'it cannot be decoded'],
  ])('a token that %s is refused', (_, token, cause) => node.refuses(token(), cause))

  test('an account that matches no line learns what its token has', () =>
    node.refuses(
      provider.token({ sub: 'bob' }),
      'matches no line of the permissions in auth.openid: its claim sub is ["bob"]',
      'PERMISSION_DENIED',
    ))

  test.each([60_000, -60_000])("a token of a minute counts while the provider's clock is off by %i ms", offsetMs => {
    provider.settings.clockOffsetMs = offsetMs
    return node.accepts(provider.token({}, { lifetimeSeconds: 60 }))
  })

  test.each([600_000, -600_000])("the answer points to the clocks when the provider's is off by %i ms", offsetMs => {
    provider.settings.clockOffsetMs = offsetMs
    return node.refuses(provider.token(), 'compare the clocks')
  })
})

// All at once, since each waits until the node may ask for the keys again.
test('a token is refused unless a key of the provider signed it as it is', { tags: ['slow'] }, async () => {
  await node.restart()
  const { kid } = provider.keys.current
  const key = foreign.keys.current
  const [header, claims, signature = ''] = provider.token().split('.')
  const [, claimsOfBob, signatureOfBob] = provider.token({ sub: 'bob' }).split('.')
  expect(claimsOfBob).not.toBe(claims)
  const doesNotFit = `its signature does not fit key "${kid}"`
  const unknown = `its key (kid) is "${key.kid}"`
  const cases: readonly (readonly [string, string])[] = [
    [`${header}.${claims}.${signatureOfBob}`, doesNotFit],
    [`${header}.${claims}.`, doesNotFit],
    [`${header}.${claims}.${signature.slice(0, -1)}`, doesNotFit],
    [`${header}.${claims}.${Buffer.alloc(64).toString('base64url')}`, doesNotFit],
    [provider.token({}, { key, header: { kid } }), doesNotFit],
    [provider.token({}, { header: { alg: 'RS256' } }), doesNotFit],
    [provider.token({}, { key: rsa, alg: 'PS256' }), `its signature does not fit key "${rsa.kid}"`],
    [provider.token({}, { key }), unknown],
    [provider.token({}, { key, header: { jwk: key.jwk } }), unknown],
    [provider.token({}, { key, header: { jwk: key.jwk, kid: undefined } }), 'its key (kid) is missing'],
    [provider.token({}, { key, header: { jku: foreign.urlOf('keys'), x5u: foreign.urlOf('keys') } }), unknown],
    [provider.token({}, { key, header: { kid: { toString: 1 } } }), 'its key (kid) is not text'],
  ]
  await Promise.all(cases.map(([token, cause]) => node.refuses(token, cause)))
  expect(foreign.requests).toMatchObject({ discovery: 0, keys: 0 })
})

describe('in the wrong place', () => {
  beforeAll(() => node.restart())

  test('a token does not count in a URL, also after it has counted in a header', async () => {
    const token = provider.token()
    await node.accepts(token)
    const ofStream = await fetch(`${node.url}/v1/streams/chats/a?token=${token}`)
    const answer = await ofStream.text()
    expect([ofStream.status, answer]).toEqual([401, expect.stringContaining('in the header Authorization')])
    node.hides(token, answer)
    for (const name of ['token', 'access_token']) {
      const ofTopics = await fetch(`${node.url}/v1/topics?${name}=${token}`)
      expect(ofTopics.status).toBe(401)
      node.hides(token, await ofTopics.text())
    }
  })

  test('a token that is given where a name belongs is not shown', async () => {
    const token = provider.token()
    for (const bearer of [token, provider.token({ sub: 'bob' }), 'wrong']) {
      const response = await node.fetch(`/v1/topics/${token}`, bearer, { method: 'DELETE' })
      expect(response.ok).toBe(false)
      node.hides(token, await response.text())
    }
  })
})

test('audienceClaim and subjectClaim name the claims that count', { tags: ['slow'] }, async () => {
  const permissions = [{ when: { sub: '*' }, allow: ['administer'] }]
  const claims = { audience: 'billing', audienceClaim: 'client_id', subjectClaim: ['uid', 'sub'], permissions }
  await using other = await AccountNode.start(trusting(provider, claims))
  const identityOf = async (more: object) =>
    (await other.client(ConsoleService, provider.token({ client_id: 'billing', ...more })).describeCaller({})).identity
  expect(await identityOf({ aud: undefined, sub: 'ann@example.com', uid: '00u1' })).toBe(`${provider.issuer}#00u1`)
  expect(await identityOf({ sub: 'billing' })).toBe(`${provider.issuer}#billing`)
  await other.refuses(provider.token({ aud: 'billing', client_id: 'other' }), 'its audience (client_id) is "other"')
  await other.refuses(provider.token({ client_id: 'billing', uid: 7 }), 'its subject (uid, sub) is 7')
})
