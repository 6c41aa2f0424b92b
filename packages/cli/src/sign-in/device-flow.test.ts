import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { calculatePKCECodeChallenge } from 'oauth4webapi'
import { expect, onTestFinished, test } from 'vitest'
import { deviceFlow } from './device-flow.ts'
import { ProviderClient } from './provider-client.ts'

test('polls prove the key of PKCE, and slow down when the provider asks for it or fails', async () => {
  const answers: [number, object][] = [
    [200, { device_code: 'device', user_code: 'CODE', verification_uri: 'http://127.0.0.1/verify', expires_in: 600 }],
    [400, { error: 'authorization_pending' }],
    [400, { error: 'slow_down' }],
    [503, {}],
    [200, { access_token: 'access', token_type: 'Bearer' }],
  ]
  const forms: URLSearchParams[] = []
  const server = createServer(async (request, response) => {
    forms.push(new URLSearchParams(await text(request)))
    const [status, body] = answers.shift()!
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const endpoints = { issuer, token_endpoint: issuer, device_authorization_endpoint: issuer }
  const client = new ProviderClient({ issuer, clientId: 'millrace', tokenUrl: issuer, plaintext: false }, {}, endpoints)
  const events: unknown[] = []
  const tokens = await deviceFlow(client, {
    scope: 'openid',
    signal: new AbortController().signal,
    show: (page, code) => events.push(`${page} ${code}`),
    onProblem: problem => events.push(problem),
    pause: async ms => void events.push(ms),
  })
  expect(tokens.accessToken).toBe('access')
  expect(events).toEqual(['http://127.0.0.1/verify CODE', 5000, 5000, 10_000, expect.stringContaining('503'), 15_000])
  const challenge = await calculatePKCECodeChallenge(forms.at(-1)!.get('code_verifier')!)
  expect(Object.fromEntries(forms[0]!)).toMatchObject({ code_challenge: challenge, code_challenge_method: 'S256' })
})
