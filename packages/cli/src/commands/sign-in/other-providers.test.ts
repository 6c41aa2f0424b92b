/** Logins at providers that compare the redirect URI exactly, want parameters, or withdraw a key. */
import { once } from 'node:events'
import { createServer } from 'node:net'
import { newKey } from '@millrace/test-provider'
import { expect, onTestFinished, test, vi } from 'vitest'
import { freePorts } from '../../process/ports.ts'
import { Company, failure, pageOf, run, start } from '../../sign-in/testing/company.ts'

const [port, otherPort] = await freePorts(2)
const redirectUri = `http://127.0.0.1:${port}/signed-in`
const parameters = { audience: 'https://millrace.example', resource: 'https://millrace.example/api' }
const clients = { millrace: { redirectUris: [port, otherPort].map(each => `http://127.0.0.1:${each}/signed-in`) } }
const company = await Company.start({ clients }, { redirectUri, parameters, renewKeysMs: '1s' })
const { provider } = company

test.each([
  [[], redirectUri],
  [['--port', String(otherPort)], `http://127.0.0.1:${otherPort}/signed-in`],
])('a login with %j comes back to the registered address, and sends the parameters', async (options, expected) => {
  const login = start('login', '--no-device', ...options)
  const page = await pageOf(login)
  expect(Object.fromEntries(page.searchParams)).toMatchObject({ redirect_uri: expected, ...parameters })
  await fetch(page)
  expect(await login.result).toMatchObject({ exitCode: 0 })
  expect(company.login!.provider.resource).toBe(parameters.resource)
})

test('a port that is in use is named, with the ways out', async () => {
  const server = createServer().listen(port, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  expect(await run('login', '--no-device')).toMatchObject(
    failure(new RegExp(`port ${port} .*EADDRINUSE.*--port.*--device`)),
  )
})

test('a token whose key was withdrawn is renewed at once', { tags: ['slow'] }, async () => {
  await company.logIn('--port', String(otherPort))
  const old = company.login!.tokens.accessToken
  const withdrawn = provider.keys.current
  provider.keys.add(newKey('ES256'))
  provider.keys.withdraw(withdrawn)
  await vi.waitUntil(async () => (await run('whoami', '--token', old)).exitCode !== 0, {
    timeout: 20_000,
    interval: 300,
  })
  expect(await run('whoami')).toMatchObject({ exitCode: 0 })
  expect(company.login!.tokens.accessToken).not.toBe(old)
})

test.each([['topics', 'list', '--tokn=TOKEN'], ['TOKEN'], ['topics', 'TOKEN'], ['login', '--timeout', 'TOKEN']])(
  'the usage error of %s %s does not show a token',
  async (...args) => {
    const token = provider.token()
    const { exitCode, stderr } = await run(...args.map(arg => arg.replace('TOKEN', token)))
    expect(exitCode).toBe(2)
    expect(stderr).not.toContain(token.split('.')[2])
  },
)
