/**
 * Follows docs/operate/sign-in.md with a real Keycloak, and then tries what must be
 * refused. The tests share that Keycloak and one cluster, and run in order: the last ones lock `ann` out and stop Keycloak.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { hasChromium, startBrowser, type Visit, visit } from '../../console/browser.ts'
import { commandsOf, filesOf } from '../../docs/production-page.ts'
import { readAll, startCluster } from '../../end-to-end/base/testkit.ts'
import { type Company, PASSWORD, startCompany } from './company.ts'
import { keycloakHome } from './distribution.ts'
import type { Tokens } from './keycloak.ts'

const home = hasChromium ? keycloakHome() : { notRun: 'no Chromium' }
const lacks = typeof home === 'string' ? undefined : home.notRun
const [BY_BROWSER = '', BY_CODE = '', USE_AND_LOG_OUT = ''] = commandsOf('Log in with the command')
const SHORT_LIFETIME_S = 20

let company: Company
let browser: Browser

/** A browser that nobody has signed in to. It is closed when the test ends. */
async function newVisit(node: number = 1): Promise<Visit> {
  const seen = await visit(browser, company.cluster, { token: '', node })
  onTestFinished(() => seen.context.close())
  return seen
}

async function enterPassword(page: Page, username: string): Promise<void> {
  await page.locator('#username').fill(username)
  await page.locator('#password').fill(PASSWORD)
  await page.locator('#kc-login').click()
}

async function signInToConsole(username: string, node: number = 1): Promise<Visit> {
  const seen = await newVisit(node)
  await seen.open('#/topics')
  await seen.page.getByRole('button', { name: /^Sign in with localhost/ }).click()
  await enterPassword(seen.page, username)
  return seen
}

/** @returns what `millrace login` has printed */
async function logIn(username: string, commands: string = BY_BROWSER): Promise<string> {
  const login = company.terminal.start(commands)
  const { page } = await newVisit()
  await page.goto(await login.printed(/https:\S+(?=\n)/))
  await enterPassword(page, username)
  if (commands === BY_CODE) await page.getByRole('button', { name: 'Yes' }).click()
  return await login.ended()
}

/** Those that the command keeps. */
async function keptTokens(): Promise<{ readonly accessToken: string; readonly refreshToken: string }> {
  return JSON.parse(await company.terminal.run('cat $(find . -name "login-*.json")')).tokens
}

function shopTokens(): Promise<Tokens> {
  const client_secret = readFileSync(join(company.terminal.folder, 'shop.secret'), 'utf8').trim()
  const form = { grant_type: 'client_credentials', client_id: 'shop', client_secret, scope: 'openid' }
  return company.keycloak.tokens('company', form)
}

function refreshed(refresh_token: string): Promise<Tokens> {
  return company.keycloak.tokens('company', { grant_type: 'refresh_token', client_id: 'millrace-login', refresh_token })
}

/** @returns `accepted`, or the status and text of the refusal */
async function answerTo(token: string, node: number = 1): Promise<string> {
  const response = await company.cluster
    .via(node)
    .fetch('/v1/topics', { headers: { authorization: `Bearer ${token}` } })
  const text = await response.text()
  expect(text).not.toContain(token.split('.').at(-1))
  return response.ok ? 'accepted' : `${response.status} ${text}`
}

async function values(): Promise<readonly unknown[]> {
  return (await readAll(company.cluster, 'orders')).map(({ value }) => value).toSorted()
}

/** A program of the page that appends once more, with the same client, when its input ends. */
function appendingTwice(name: string): readonly [name: string, text: string] {
  const program = filesOf('Sign in from programs').get(name)!
  const pause = "console.log('appended'); for await (const _ of process.stdin);"
  const twice = program.replace(
    /^await .*'from .*$/m,
    line => `${line}\n${pause}\n${line.replace('from', 'later from')}`,
  )
  return [`twice-${name}`, twice]
}

describe.runIf(lacks === undefined)(lacks === undefined ? 'Keycloak' : `Keycloak (${lacks})`, () => {
  beforeAll(async () => {
    company = await startCompany(String(home))
    browser = await startBrowser()
    company.terminal.save([...filesOf('Prepare Keycloak'), ...filesOf('Sign in from programs')])
    await company.terminal.run(commandsOf('Prepare Keycloak').join(''))
  })
  afterAll(async () => {
    await company?.[Symbol.asyncDispose]()
    await browser?.close()
  })

  test('the console signs in, and signing out ends the session at Keycloak', async () => {
    const { page, complaints } = await signInToConsole('ann', 2)
    await page.getByRole('link', { name: 'orders' }).waitFor()
    expect(page.url()).toBe(`${company.cluster.urls[1]}/#/topics`)
    // The page is loaded again when it returns from Keycloak.
    await Promise.all([page.waitForEvent('load'), page.getByRole('button', { name: /ann.*sign out/ }).click()])
    await page.getByRole('button', { name: /^Sign in with/ }).click()
    await page.locator('#password').waitFor()
    expect(complaints).toEqual([])
  })

  test.for([
    ['a browser', BY_BROWSER],
    ['a code', BY_CODE],
  ])('the command logs in with %s, and logging out revokes its refresh token', async ([, commands]) => {
    expect(await logIn('ann', commands)).toContain(`identity  ${company.openid.issuer}#`)
    const { refresh_token } = await refreshed((await keptTokens()).refreshToken)
    expect(await company.terminal.run(USE_AND_LOG_OUT)).toMatch(/^username +ann$.*^orders .*^logged out/ms)
    await expect(refreshed(refresh_token)).rejects.toThrow('invalid_grant')
    await expect(company.terminal.run('millrace topics list')).rejects.toThrow('UNAUTHENTICATED')
  })

  test('the SDK and kafkajs append with client credentials', async () => {
    await company.terminal.run(commandsOf('Sign in from programs').join(''))
    expect(await values()).toEqual(['from kafkajs', 'from the SDK'])
  })

  test('all four go on when their first tokens have ended', async () => {
    const { keycloak, terminal } = company
    // Each refresh token counts once, too, although two commands share a login.
    await keycloak.admin('PUT', '/company', { accessTokenLifespan: SHORT_LIFETIME_S, revokeRefreshToken: true })
    onTestFinished(() => keycloak.admin('PUT', '/company', { accessTokenLifespan: 300, revokeRefreshToken: false }))
    const { page } = await signInToConsole('ann')
    await page.getByRole('link', { name: 'orders' }).waitFor()
    await logIn('ann')
    const tail = terminal.start('millrace tail orders --from earliest --follow')
    await tail.printed(/from the SDK/)
    const files = ['sdk.mjs', 'kafka.mjs'].map(appendingTwice)
    terminal.save(files)
    const programs = files.map(([name]) => terminal.start(`node ${name}`))
    await Promise.all(programs.map(program => program.printed(/appended/)))

    // It was issued last, and so it ends last.
    const { access_token } = await shopTokens()
    await expect.poll(() => answerTo(access_token)).toMatch(/^401 .*expired/)
    for (const program of programs) program.closeInput()
    await Promise.all(programs.map(program => program.ended()))
    await tail.printed(/later from the SDK/)
    await tail.printed(/later from kafkajs/)
    await terminal.run('millrace topics create later')
    await page.getByRole('link', { name: 'later' }).waitFor()
  })

  test('a role of a group counts for its members, and allows no more than its line', async () => {
    await company.terminal.run('kcadm.sh add-roles -r company --gname support --rolename millrace-reader')
    await logIn('eve')
    expect(await company.terminal.run('millrace tail orders --no-follow')).toContain('from the SDK')
    await expect(company.terminal.run('echo no | millrace append orders')).rejects.toThrow('PERMISSION_DENIED')
  })

  test('a user without a role may do nothing, and is told which roles the token has', async () => {
    const refusal = /matches no line.*realm_access\.roles is .*default-roles-company/
    await expect(logIn('bob')).rejects.toThrow(refusal)
    const { page } = await signInToConsole('bob')
    await page.getByRole('alert').filter({ hasText: refusal }).waitFor()
  })

  test('an address of the console that Keycloak does not know is refused there', async () => {
    const { page } = await newVisit()
    await page.goto(company.cluster.urls[0]!.replace('127.0.0.1', 'localhost'))
    await page.getByRole('button', { name: /^Sign in with/ }).click()
    await page.getByText('Invalid parameter: redirect_uri').waitFor()
  })

  test('ID tokens and refresh tokens are refused', async () => {
    await logIn('ann')
    const tokens = await refreshed((await keptTokens()).refreshToken)
    expect(await answerTo(tokens.access_token)).toBe('accepted')
    expect(await answerTo(tokens.id_token)).toMatch(/^401 .*send the access token/)
    expect(await answerTo(tokens.refresh_token)).toMatch(/^401 .*(algorithm|send the access token)/)
  })

  test('a client without the mapper is refused, as is the same client in another realm', async () => {
    const { keycloak } = company
    const client = { secret: PASSWORD, serviceAccountsEnabled: true }
    const form = { grant_type: 'client_credentials', client_secret: PASSWORD }
    await keycloak.admin('POST', '/company/clients', { ...client, clientId: 'wiki' })
    const wiki = await keycloak.tokens('company', { ...form, client_id: 'wiki' })
    expect(await answerTo(wiki.access_token)).toMatch(/^401 .*its audience \(aud\) is .*account/)

    const mapper = JSON.parse(filesOf('Prepare Keycloak').get('audience.json')!)
    await keycloak.admin('POST', '/master/clients', { ...client, ...mapper, clientId: 'shop' })
    const foreign = await keycloak.tokens('master', { ...form, client_id: 'shop' })
    expect(await answerTo(foreign.access_token)).toMatch(/^401 .*its issuer \(iss\) is .*realms\/master/)
  })

  test('a node that does not trust the CA of Keycloak says that it gets no keys, and its log says why', async () => {
    const openid = { ...company.openid, ca: undefined }
    await using cluster = await startCluster({ nodes: 1, secure: true, settings: { 'auth.openid': openid } })
    const headers = { authorization: `Bearer ${(await shopTokens()).access_token}` }
    const answer = async (): Promise<string> => await (await cluster.fetch('/v1/topics', { headers })).text()
    await expect.poll(answer).toContain(`gets no keys from ${openid.issuer}`)
    const log = (): string => readFileSync(cluster.nodes[0]!.layout.logFile, 'utf8')
    await expect.poll(log).toMatch(/not trusted.*the OpenID provider is away/)
  })

  test('a new key counts at once, and the old one until Keycloak removes it', async () => {
    const { keycloak } = company
    const providerType = 'org.keycloak.keys.KeyProvider'
    const [old] = await keycloak.admin<{ id: string }[]>('GET', '/company/components?name=rsa-generated')
    const before = (await shopTokens()).access_token
    const key = { name: 'next', providerId: 'rsa-generated', providerType, config: { priority: ['200'] } }
    await keycloak.admin('POST', '/company/components', key)
    const after = (await shopTokens()).access_token
    expect([await answerTo(after), await answerTo(before)]).toEqual(['accepted', 'accepted'])

    await keycloak.admin('DELETE', `/company/components/${old!.id}`)
    await expect.poll(() => answerTo(before)).toMatch(/^401 .*withdrawn/)
    expect(await answerTo(after)).toBe('accepted')
  })

  test('locking somebody out ends their token and their open read, and gives them no new token', async () => {
    const { terminal } = company
    await logIn('ann')
    const { accessToken, refreshToken } = await keptTokens()
    const tail = terminal.start('millrace tail orders --from earliest --follow')
    await tail.printed(/from the SDK/)
    await terminal.run(commandsOf('Lock somebody out').join(''))
    await expect(tail.ended()).rejects.toThrow('was revoked')
    for (const node of [1, 2, 3]) await expect.poll(() => answerTo(accessToken, node)).toMatch(/^401 .*was revoked/)
    await expect(refreshed(refreshToken)).rejects.toThrow('invalid_grant')
  })

  test('when Keycloak has stopped, its tokens still count, and the log and a metric say since when', async () => {
    const { keycloak, cluster, terminal } = company
    const { adminUrl, logFile } = cluster.nodes[0]!.layout
    const awaySinceMs = async (): Promise<number> => {
      const metrics = await (await cluster.fetch(`${adminUrl}/metrics`)).text()
      return Number(/^millrace_openid_away_since_seconds\S* (\S+)$/m.exec(metrics)?.[1]) * 1000
    }
    await logIn('eve')
    // The node has not seen this token before Keycloak stops.
    const { access_token } = await shopTokens()
    await expect.poll(awaySinceMs).toBe(0)
    const stoppedMs = Date.now()
    await keycloak.stop()

    await expect.poll(awaySinceMs).toBeGreaterThan(stoppedMs - 1000)
    await expect
      .poll(() => readFileSync(logFile, 'utf8'))
      .toMatch(/"awaySince".*ECONNREFUSED.*the OpenID provider is away/)
    expect(await answerTo(access_token)).toBe('accepted')
    expect(await terminal.run('millrace topics list')).toContain('orders')
    await expect(terminal.run('millrace login')).rejects.toThrow(new URL(keycloak.url).host)
  })
})
