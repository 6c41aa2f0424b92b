/** Tests of clients prove something only if the provider refuses a faulty client. */
import { createPublicKey, verify } from 'node:crypto'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Endpoint } from './endpoints.ts'
import { TestProvider } from './provider.ts'

type Fields = Readonly<Record<string, string>>

/** The example of RFC 7636, appendix B. */
const VERIFIER = 'dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk'
const CHALLENGE = 'E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM'
const CALLBACK = 'http://127.0.0.1:4711/callback'

let provider: TestProvider
beforeEach(async () => {
  provider = await TestProvider.start({ path: '/realms/company' })
})
afterEach(() => provider.close())

async function post(endpoint: Endpoint, fields: Fields, headers: Fields = {}): Promise<Fields> {
  const body = new URLSearchParams({ client_id: 'millrace', ...fields })
  const response = await fetch(provider.urlOf(endpoint), { method: 'POST', body, headers })
  return JSON.parse((await response.text()) || '{}')
}

/** @returns the query of the redirect, if there is one */
async function authorize(fields: Fields = {}): Promise<Fields | undefined> {
  const query = new URLSearchParams({
    response_type: 'code',
    client_id: 'millrace',
    redirect_uri: CALLBACK,
    scope: 'openid',
    state: 'state',
    nonce: 'nonce',
    code_challenge: CHALLENGE,
    code_challenge_method: 'S256',
    ...fields,
  })
  const response = await fetch(`${provider.urlOf('authorize')}?${query}`, { redirect: 'manual' })
  const location = response.headers.get('location')
  return location === null ? undefined : Object.fromEntries(new URL(location).searchParams)
}

function exchange(answer: Fields | undefined, fields: Fields = {}): Promise<Fields> {
  const proof = { code: answer!.code!, redirect_uri: CALLBACK, code_verifier: VERIFIER }
  return post('token', { grant_type: 'authorization_code', ...proof, ...fields })
}

function refresh(tokens: Fields): Promise<Fields> {
  return post('token', { grant_type: 'refresh_token', refresh_token: tokens.refresh_token! })
}

function claimsOf(token: string | undefined): unknown {
  return JSON.parse(Buffer.from(token!.split('.')[1]!, 'base64url').toString())
}

test('a code gives tokens once, and its second use ends the session', async () => {
  const answer = await authorize()
  expect(answer).toMatchObject({ state: 'state', iss: provider.issuer })
  const tokens = await exchange(answer)
  expect(claimsOf(tokens.access_token)).toMatchObject({ iss: provider.issuer, sub: 'ada', scope: 'openid' })
  expect(claimsOf(tokens.id_token)).toMatchObject({ sub: 'ada', aud: 'millrace', nonce: 'nonce' })
  expect(await exchange(answer)).toMatchObject({ error: 'invalid_grant' })
  expect(await refresh(tokens)).toMatchObject({ error: 'invalid_grant' })
})

test('a code needs PKCE, its verifier, and the registered redirect URI', async () => {
  for (const uri of ['http://127.0.0.1:4711/other', 'http://localhost:4711/callback', `${CALLBACK}?more`])
    expect(await authorize({ redirect_uri: uri })).toBeUndefined()
  for (const wrong of [{ code_challenge: '' }, { code_challenge_method: 'plain' }])
    expect(await authorize(wrong)).toMatchObject({ error: 'invalid_request', state: 'state' })
  for (const wrong of [{ code_verifier: CHALLENGE }, { redirect_uri: 'http://127.0.0.1:4712/callback' }])
    expect(await exchange(await authorize(), wrong)).toMatchObject({ error: 'invalid_grant' })
})

test('a refresh token counts once, and not after revocation or logout', async () => {
  const first = await exchange(await authorize())
  const second = await refresh(first)
  expect(second.access_token).toBeDefined()
  expect(await refresh(first)).toMatchObject({ error: 'invalid_grant' })
  const revoked = await exchange(await authorize())
  const loggedOut = await exchange(await authorize())
  expect(provider.sessions.count).toBe(2)
  await post('revoke', { token: revoked.refresh_token! })
  await fetch(`${provider.urlOf('logout')}?id_token_hint=${loggedOut.id_token}`)
  for (const tokens of [second, revoked, loggedOut])
    expect(await refresh(tokens)).toMatchObject({ error: 'invalid_grant' })
})

test('a device that polls too early must wait five seconds longer from then on', async () => {
  provider.settings.deviceIntervalSeconds = 100
  const device = await post('device', {})
  const pollAfter = (seconds: number): Promise<Fields> => {
    provider.settings.clockOffsetMs += seconds * 1000
    return post('token', {
      grant_type: 'urn:ietf:params:oauth:grant-type:device_code',
      device_code: device.device_code!,
    })
  }
  for (const seconds of [0, 0, 105]) await pollAfter(seconds)
  await fetch(device.verification_uri_complete!)
  expect(claimsOf((await pollAfter(105)).access_token)).toMatchObject({ sub: 'ada' })
  await pollAfter(105)
  expect(provider.devices.pollErrors).toEqual([
    'authorization_pending',
    'slow_down',
    'authorization_pending',
    'invalid_grant',
  ])
})

test('client credentials need the secret', async () => {
  provider.settings.clients.shop = { secret: 'a b:c' }
  const grant = { grant_type: 'client_credentials' }
  const basic = { authorization: `Basic ${btoa('shop:a+b%3Ac')}` }
  expect(claimsOf((await post('token', { ...grant, client_id: '' }, basic)).access_token)).toMatchObject({
    sub: 'shop',
  })
  expect(await post('token', { ...grant, client_id: 'shop' })).toMatchObject({ error: 'invalid_client' })
  expect(await post('token', grant)).toMatchObject({ error: 'unauthorized_client' })
})

test('only pages that are allowed may read answers', async () => {
  provider.allowPage('http://127.0.0.1:7070/')
  const allowed = async (origin: string): Promise<string | null> =>
    (await fetch(provider.urlOf('discovery'), { headers: { origin } })).headers.get('access-control-allow-origin')
  expect(await allowed('http://127.0.0.1:7070')).toBe('http://127.0.0.1:7070')
  expect(await allowed('http://127.0.0.1:7071')).toBeNull()
})

test('a key that is replaced keeps its name, and verifies only later tokens', async () => {
  const { kid } = provider.keys.current
  const before = provider.token()
  provider.keys.replace(provider.keys.current)
  const { keys } = (await (await fetch(provider.urlOf('keys'))).json()) as { keys: [Fields] }
  expect(keys).toMatchObject([{ kid }])
  const key = { key: createPublicKey({ key: keys[0], format: 'jwk' }), dsaEncoding: 'ieee-p1363' } as const
  const verifies = (token: string): boolean => {
    const dot = token.lastIndexOf('.')
    return verify('sha256', Buffer.from(token.slice(0, dot)), key, Buffer.from(token.slice(dot + 1), 'base64url'))
  }
  expect([before, provider.token()].map(verifies)).toEqual([false, true])
})
