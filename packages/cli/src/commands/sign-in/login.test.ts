/** `login`, `logout`, `whoami` and `tokens print` against a provider and a node in this process. */
import { once } from 'node:events'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { Company, failure, pageOf, run, start } from '../../sign-in/testing/company.ts'

const company = await Company.start({ deviceIntervalSeconds: 0.01 })
const { provider, broker } = company
const NO_TOKEN = failure('needs a token')

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

describe('a login with a browser', () => {
  test('opens BROWSER, says who the user is, and lets other commands in', async () => {
    expect(await run('topics', 'list')).toMatchObject(NO_TOKEN)
    vi.stubEnv('BROWSER', `"${process.execPath}" -e fetch(process.argv[1])`)
    const { exitCode, stdout, stderr } = await run('login')
    expect(exitCode).toBe(0)
    expect(stdout).toMatch(new RegExp(`^identity  ${provider.account()}\nusername  ada\nends      20\\S+Z\n$`))
    expect(stderr).toContain(`has opened, or open:\n  ${provider.urlOf('authorize')}?`)
    expect(stdout + stderr).not.toContain('eyJ')
    expect(await run('topics', 'list')).toMatchObject({ exitCode: 0 })
  })

  test.skipIf(process.platform === 'win32')('is kept where only its user can read it', async () => {
    await company.logIn()
    const paths = [company.folder, ...readdirSync(company.folder).map(name => join(company.folder, name))]
    expect(paths.map(path => statSync(path).mode & 0o777)).toEqual([0o700, 0o600])
  })

  test.skipIf(process.platform === 'win32')('leaves the mode of a folder alone that others may use', async () => {
    mkdirSync(company.folder)
    chmodSync(company.folder, 0o1777)
    await company.logIn()
    expect([company.folder, company.login!.file].map(path => statSync(path).mode & 0o7777)).toEqual([0o1777, 0o600])
  })

  test('ignores stray requests and another state, and closes its port afterwards', async () => {
    const login = start('login', '--no-device')
    const page = await pageOf(login)
    const callback = page.searchParams.get('redirect_uri')!
    const state = page.searchParams.get('state')
    const statusOf = async (url: string, method = 'GET') => (await fetch(url, { method })).status
    expect(await statusOf(`${callback}/../favicon.ico?state=${state}`)).toBe(404)
    expect(await statusOf(`${callback}?state=${state}`, 'POST')).toBe(404)
    expect(await statusOf(`${callback}?code=other&state=other`)).toBe(400)
    expect(await statusOf(`${callback}?error=access_denied`)).toBe(400)
    expect(await (await fetch(page)).text()).toContain('return to your terminal')
    expect(await login.result).toMatchObject({ exitCode: 0 })
    await expect(fetch(callback)).rejects.toThrow()
  })

  test('refuses the answer of another issuer', async () => {
    const login = start('login', '--no-device')
    const { searchParams } = await pageOf(login)
    await fetch(`${searchParams.get('redirect_uri')}?code=x&iss=other&state=${searchParams.get('state')}`)
    expect(await login.result).toMatchObject(failure('unexpected "iss"'))
  })

  test('that is denied leaves the earlier login alone', async () => {
    await company.logIn()
    const before = company.login
    provider.settings.signIn = 'deny'
    expect(await company.logIn()).toMatchObject(failure(/the provider refuses the login: .*access_denied/))
    expect(company.login).toEqual(before)
  })

  test('works while the clock of this machine is far off', async () => {
    provider.settings.clockOffsetMs = -3_600_000
    // The node shares that clock, so it is the first to object.
    expect(await company.logIn()).toMatchObject(failure('the provider has logged you in, but the cluster refuses'))
    expect(company.login!.tokens.renewTimeMs).toBeGreaterThan(Date.now())
  })
})

describe('a login with a code', () => {
  test.each([
    ['with --device', process.execPath, ['--device']],
    ['over ssh', '', []],
    ['where the browser cannot be started', 'millrace-no-such-browser', []],
  ])('is made %s', async (_, browser, args) => {
    vi.stubEnv('BROWSER', browser)
    const login = start('login', '--json', ...args)
    await pageOf(login)
    provider.devices.approve(/the code (\S+)/.exec(login.output.stderr)![1])
    const { stdout, stderr } = await login.result
    expect(JSON.parse(stdout)).toMatchObject({ identity: provider.account(), username: 'ada' })
    expect(stderr).not.toContain('redirect_uri')
  })

  test.each([
    ['deny', 'access_denied'],
    ['expire', 'the code has expired: run millrace login again'],
  ] as const)('ends after %s', async (outcome, message) => {
    const login = start('login')
    await pageOf(login)
    provider.devices[outcome]()
    expect(await login.result).toMatchObject(failure(message))
    expect(company.login).toBeUndefined()
  })

  test('gives way to the browser where the provider has none', async () => {
    provider.settings.discovery = { device_authorization_endpoint: undefined }
    expect(await run('login', '--device')).toMatchObject(failure('does not offer a login with a code'))
    const login = start('login')
    await fetch(await pageOf(login))
    expect(await login.result).toMatchObject({ exitCode: 0 })
  })
})

describe('a login that fails says why', () => {
  test.each(['--device', '--no-device'])('time-out with %s', async flow => {
    expect(await run('login', flow, '--timeout', '100ms')).toMatchObject(failure('not completed within 100ms'))
  })

  test('another audience', async () => {
    provider.settings.audience = 'account'
    expect(await company.logIn()).toMatchObject(failure(/but the cluster refuses its token: .*aud/))
  })

  test('an account that matches no line', async () => {
    provider.settings.signIn = { user: 'bob' }
    expect(await company.logIn()).toMatchObject(failure(/but the cluster refuses its token: .*PERMISSION_DENIED/))
  })

  test('an opaque token, which is not kept', async () => {
    const answer = JSON.stringify({ access_token: 'opaque-secret', token_type: 'Bearer' })
    provider.settings.discovery = { token_endpoint: await serve((_, response) => response.end(answer)) }
    expect(await company.logIn()).toMatchObject(failure('an opaque access token'))
    expect(company.login).toBeUndefined()
  })

  test.each([
    ['reset', 'cannot be reached'],
    ['error', 'answers with status 500'],
    ['garbage', 'its answer cannot be used'],
  ] as const)('a provider that is away: %s', async (outage, message) => {
    await provider.goAway(outage)
    expect(await run('login')).toMatchObject(failure(message))
  })

  test('a page that is not one of the web', async () => {
    provider.settings.discovery = { authorization_endpoint: 'file:///page.html' }
    expect(await run('login')).toMatchObject(failure('is not an http:// or https:// URL'))
  })

  test('a page without TLS on another machine, which --plaintext allows', async () => {
    // Only printed: no browser is opened over ssh.
    provider.settings.discovery = { authorization_endpoint: 'http://login.invalid/authorize' }
    expect(await run('login')).toMatchObject(failure('does not use TLS'))
    const login = start('login', '--no-device', '--plaintext')
    const { origin, search } = await pageOf(login)
    expect(origin).toBe('http://login.invalid')
    await fetch(provider.urlOf('authorize') + search)
    expect(await login.result).toMatchObject({ exitCode: 0 })
  })

  test('a cluster without TLS on another machine, which --plaintext allows', async () => {
    // This spelling reaches the server, and is not known as loopback.
    const url = (await serve((_, response) => response.writeHead(404).end())).replace('127.0.0.1', '[::ffff:127.0.0.1]')
    expect(await run('login', '--url', url)).toMatchObject(failure('does not use TLS', 2))
    expect((await run('login', '--url', url, '--plaintext')).stderr).toMatch(/offers no login|no node answers/)
  })

  test('a cluster that offers none', async () => {
    const url = await serve((_, response) => response.writeHead(404).end())
    expect(await run('login', '--url', url)).toMatchObject(failure('it has no auth.openid.clientId'))
  })
})

describe('the token of a login', () => {
  test('goes to no other address', async () => {
    await company.logIn()
    const sent: (string | undefined)[] = []
    const other = await serve((request, response) => {
      sent.push(request.headers.authorization)
      response.end('{}')
    })
    expect(await run('topics', 'list', '--url', other)).toMatchObject({ exitCode: 0 })
    expect(await run('topics', 'list', '--url', `${other},${broker.url}`)).toMatchObject(failure(`not for ${other}`, 2))
    expect(sent).toEqual([undefined])
    expect(await run('tokens', 'print', '--url', other)).toMatchObject(failure('you are not logged in'))
  })

  test('is replaced by a later login for one of its addresses', async () => {
    const gone = await serve(request => request.socket.destroy())
    await company.logIn('--url', `${gone},${broker.url}/`)
    expect(await run('topics', 'list')).toMatchObject({ exitCode: 0 })
    await company.logIn()
    expect(readdirSync(company.folder)).toHaveLength(1)
    expect(company.login!.urls).toEqual([broker.url])
  })

  test('gives way to a token, except in tokens print', async () => {
    vi.stubEnv('MILLRACE_TOKEN', broker.adminToken)
    expect((await company.logIn()).stderr).toContain('MILLRACE_TOKEN is set')
    expect((await run('whoami')).stdout).toBe('identity  admin\nends      never\n')
    expect(await run('tokens', 'print')).toEqual({
      exitCode: 0,
      stdout: `${company.login!.tokens.accessToken}\n`,
      stderr: '',
    })
  })

  test('is not shown when its file is damaged', async () => {
    await company.logIn()
    const { file } = company.login!
    writeFileSync(file, readFileSync(file, 'utf8').replace('"refreshToken": "', '"refreshToken": secret'))
    const result = await run('topics', 'list')
    expect(result).toMatchObject(failure(`the login in ${file} cannot be read`))
    expect(result.stderr).not.toContain('secret')
  })
})

describe('a login that cannot be read', () => {
  const damage = async (): Promise<void> => {
    await company.logIn()
    writeFileSync(company.login!.file, '')
  }
  const listElsewhere = async () => run('topics', 'list', '--url', await serve((_, response) => response.end('{}')))

  test('does not stop commands for other clusters', async () => {
    await damage()
    expect(await listElsewhere()).toMatchObject({ exitCode: 0 })
  })

  test.skipIf(process.platform === 'win32')('nor does a folder that fails, but logout says so', async () => {
    symlinkSync(company.folder, company.folder)
    expect(await listElsewhere()).toMatchObject({ exitCode: 0 })
    expect(await run('logout')).toMatchObject(failure('ELOOP'))
  })

  test('is replaced by a new one', async () => {
    await damage()
    expect(await company.logIn()).toMatchObject({ exitCode: 0 })
    expect(await run('whoami')).toMatchObject({ exitCode: 0 })
  })

  test('is removed by logout, which says that it is not revoked', async () => {
    await damage()
    expect(await run('logout')).toMatchObject(failure('removed from this machine, but not revoked'))
    expect(readdirSync(company.folder)).toEqual([])
  })
})

test('whoami shows the end of an ordinary token', async () => {
  const create = ['tokens', 'create', 'guest', '--allow', 'read:orders', '--expires', '2200-01-01']
  const { stdout: token } = await run(...create, '--token', broker.adminToken!)
  const { stdout } = await run('whoami', '--json', '--token', token)
  expect(JSON.parse(stdout)).toEqual({ identity: 'guest', username: null, expireTime: '2200-01-01T00:00:00.000Z' })
})

describe('logout', () => {
  test('ends the session, and removes the file', async () => {
    await company.logIn()
    expect(provider.sessions.count).toBe(1)
    expect(await run('logout')).toMatchObject({ exitCode: 0, stderr: `logged out of ${broker.url}\n` })
    expect([provider.sessions.count, readdirSync(company.folder)]).toEqual([0, []])
    expect(await run('whoami')).toMatchObject(NO_TOKEN)
  })

  test('without a login changes nothing', async () => {
    expect(await run('logout')).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('not logged in') })
    expect(existsSync(company.folder)).toBe(false)
  })

  test('removes the file also if the provider is away', async () => {
    await company.logIn()
    await provider.goAway()
    expect(await run('logout')).toMatchObject(failure('removed from this machine, but not revoked'))
    expect(company.login).toBeUndefined()
  })

  test('says if the provider cannot revoke', async () => {
    provider.settings.discovery = { revocation_endpoint: undefined }
    await company.logIn()
    expect(await run('logout')).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('no way to revoke') })
  })
})
