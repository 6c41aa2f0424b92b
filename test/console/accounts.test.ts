/** What can go wrong when an account signs in to the console, or while it is signed in. */
import { text } from '@millrace/client'
import type { ProviderSettings, TestProvider } from '@millrace/test-provider'
import type { Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { TestCluster } from '../end-to-end/base/testkit.ts'
import { hasChromium, liveViewStarted, type Visit, visit } from './browser.ts'
import { look, VIEWS } from './look.ts'
import { clickSignIn, isSignedIn, startWithProvider, tokenOf, type WithProvider } from './with-provider.ts'

const PATIENT = { timeout: 30_000 }
const HAS_RETURNED = "location.hash === '#/topics' && sessionStorage.getItem('millrace-sign-in /') === null"

describe.runIf(hasChromium)('accounts in the console (needs Chromium)', () => {
  let all: WithProvider
  let provider: TestProvider
  let cluster: TestCluster
  let ordinary: ProviderSettings
  let seen: Visit
  let page: Page

  beforeAll(async () => {
    all = await startWithProvider()
    ;({ provider, cluster } = all)
    ordinary = structuredClone(provider.settings)
  }, 120_000)
  afterAll(() => all?.[Symbol.asyncDispose]())
  beforeEach(async () => {
    Object.assign(provider.settings, structuredClone(ordinary))
    provider.sessions.endAll()
    await provider.comeBack()
    seen = await visit(all.browser, cluster, { ...VIEWS.light, token: '' })
    page = seen.page
  })
  afterEach(() => seen[Symbol.asyncDispose]())

  const says = (message: string | RegExp): Promise<void> =>
    page.getByRole('alert').filter({ hasText: message }).first().waitFor()
  const signIn = async (address = '#/topics'): Promise<void> => {
    await seen.open(address)
    await clickSignIn(page)
  }
  const lookAtAll = async (name: string): Promise<void> => {
    for (const [view, { colorScheme, viewport }] of Object.entries(VIEWS)) {
      await page.emulateMedia({ colorScheme })
      await page.setViewportSize(viewport)
      await look(page, `${name}-${view}`)
    }
  }

  test('a denial is shown at the page that was asked for, and a token still works', async () => {
    provider.settings.signIn = 'deny'
    await signIn()
    await says('has refused: the user has denied the request (access_denied)')
    expect(page.url()).toBe(`${cluster.urls[0]}/#/topics`)
    await page.getByLabel('Token').fill(String(cluster.access.token))
    await page.getByRole('button', { name: 'Sign in', exact: true }).click()
    await page.getByRole('heading', { name: 'Topics' }).waitFor()
  })

  test.each([
    ['state', 'unexpected "state"'],
    ['iss', 'unexpected "iss"'],
    ['nonce', 'unexpected ID Token "nonce"'],
  ])('an answer with another %s is refused', async (name, message) => {
    await page.route(`${provider.urlOf('authorize')}?*`, async route => {
      const url = new URL(route.request().url())
      if (name === 'nonce') url.searchParams.set(name, 'other')
      const back = new URL((await fetch(url, { redirect: 'manual' })).headers.get('location')!)
      if (name !== 'nonce') back.searchParams.set(name, 'other')
      await route.fulfill({ status: 303, headers: { location: back.href } })
    })
    await signIn()
    await says(message)
    expect(await page.evaluate('[location.search, sessionStorage.length]')).toEqual(['', 0])
  })

  test('an answer that this tab has not asked for is not used', async () => {
    await seen.open('?error=access_denied&error_description=call+this+number&state=1')
    await says('This sign-in was not begun in this tab')
    expect(page.url()).toBe(`${cluster.urls[0]}/`)
  })

  test('a provider that fails, is away or does not allow the page is named, as is a page without TLS', async () => {
    await provider.goAway('error')
    await signIn()
    await says('answers with HTTP 500')
    await provider.goAway('reset')
    await clickSignIn(page)
    await says('cannot be reached')
    await provider.comeBack()
    provider.settings.clients.millrace = { ...provider.settings.clients.millrace, origins: [] }
    await signIn()
    await says(`add ${cluster.urls[0]} to the Web origins (CORS) of its client millrace`)
    await page.evaluate('delete Crypto.prototype.subtle')
    await clickSignIn(page)
    await says('only on pages with https:// or at localhost')
  })

  test('a token for another audience is renewed once, and then its refusal is shown', async () => {
    provider.settings.audience = 'account'
    await page.clock.install()
    const before = { ...provider.requests }
    await signIn()
    await says(/The cluster refuses the token from .*audience/)
    // The page keeps asking the node. A renewal would come between two of these calls.
    let calls = 0
    page.on('request', request => {
      if (request.url().endsWith('/DescribeCaller')) calls++
    })
    await expect
      .poll(() => page.clock.fastForward(5_000).then(() => calls), { ...PATIENT, interval: 1_500 })
      .toBeGreaterThanOrEqual(2)
    expect(provider.requests).toMatchObject({ authorize: before.authorize + 1, token: before.token + 2 })
  })

  test('an account without permissions can make way for another one', async () => {
    provider.settings.signIn = { user: 'bob' }
    await signIn()
    await says(/You are signed in at .*bob.* may do nothing/)
    await lookAtAll('sign-in-provider')
    provider.settings.signIn = 'form'
    await page.getByRole('button', { name: 'Sign in as somebody else' }).click()
    await page.getByLabel('User').fill('ada')
    expect(new URL(page.url()).searchParams.get('prompt')).toBe('login')
    expect(provider.sessions.count).toBe(0)
    await page.getByRole('button', { name: 'Sign in' }).click()
    await page.getByRole('heading', { name: 'Topics' }).waitFor()
    expect(seen.complaints).toEqual([])
  })

  test.each([
    ['millrace', false],
    ['another', true],
  ])('where the audience of the cluster is %s, signing out puts the ID token into a URL: %s', async (name, isSent) => {
    // The audience of an ID token is the client, millrace.
    const offer = (await (await cluster.fetch('/v1/sign-in')).json()) as object
    if (isSent) await page.route('**/v1/sign-in', route => route.fulfill({ json: { ...offer, audience: [name] } }))
    await signIn()
    await isSignedIn(page)
    await page.waitForLoadState()
    const [request] = await Promise.all([
      page.waitForRequest(`${provider.urlOf('logout')}?*`),
      // Chromium may never close a page that is committing a navigation.
      page.waitForEvent('load'),
      page.getByRole('button', { name: /sign out/ }).click(),
    ])
    expect(new URL(request.url()).searchParams.has('id_token_hint')).toBe(isSent)
  })

  test('an account that is revoked is told so', async () => {
    provider.settings.users.eve = { groups: ['admins'] }
    provider.settings.signIn = { user: 'eve' }
    await signIn()
    await isSignedIn(page)
    const body = JSON.stringify({ name: provider.account('eve') })
    const headers = { 'content-type': 'application/json' }
    const revoked = await cluster.fetch('/millrace.v1alpha1.AccessService/RevokeIdentity', {
      method: 'POST',
      headers,
      body,
    })
    expect(revoked.status).toBe(200)
    await says(/The cluster refuses the token from .*revoked/)
  })

  test('a live view goes on after a sleep, also if the provider is away at first', async () => {
    await using client = cluster.connect()
    await client.topics.create('orders', { partitions: 1 })
    const orders = client.topic('orders', { value: text })
    await page.clock.install()
    await signIn('#/topics/orders?live=yes')
    await liveViewStarted(page)
    await orders.append({ value: 'before the sleep' })
    await page.getByText('before the sleep').waitFor()
    await provider.goAway()
    await page.clock.pauseAt(Date.now() + 3_600_000)
    // Only the page's clock has advanced, so the node needs a token that has expired by its own clock.
    const expired = provider.token(provider.settings.users.ada, { lifetimeSeconds: -1 })
    await page.evaluate(`sessionStorage.setItem('millrace-token /', '${expired}')`)
    await orders.append({ value: 'during the sleep' })
    await page.clock.resume()
    await page.getByText('Your sign-in has to be renewed').first().waitFor()
    await provider.comeBack()
    await page.getByText('during the sleep').waitFor()
    expect(await page.getByText('before the sleep').count()).toBe(1)
  })

  test('a provider that is away changes nothing while the token holds, and signing out says what is left', async () => {
    await page.clock.install()
    await signIn()
    await isSignedIn(page)
    await provider.goAway()
    const before = provider.requests.token
    await page.clock.fastForward(200_000)
    await expect.poll(() => provider.requests.token, PATIENT).toBeGreaterThan(before)
    await page.reload()
    await page.getByRole('link', { name: 'Nodes' }).click()
    await page.getByRole('heading', { name: 'Nodes' }).first().waitFor()
    await page.getByRole('button', { name: /sign out/ }).click()
    await says('This tab is signed out, but your session at')
    expect(await page.evaluate('sessionStorage.length')).toBe(0)
  })

  test('a session that the provider has ended lasts as long as its token', async () => {
    provider.settings.lifetimeSeconds = 4
    await signIn()
    await isSignedIn(page)
    provider.sessions.endAll()
    await says(/Your sign-in at .* has ended/)
    await clickSignIn(page)
    await isSignedIn(page)
  })

  test('a reloaded tab keeps its session, and a duplicated one gets its own', async () => {
    await page.clock.install()
    await signIn()
    await isSignedIn(page)
    const before = provider.requests.authorize
    await page.reload()
    await isSignedIn(page)
    // A window that a page opens gets a copy of its storage, as a duplicated tab does.
    const [copy] = await Promise.all([page.waitForEvent('popup'), page.evaluate('void window.open(location.href)')])
    await expect.poll(() => provider.sessions.count, PATIENT).toBe(2)
    await isSignedIn(copy)
    expect(copy.url()).toBe(page.url())
    const first = await Promise.all([page, copy].map(tokenOf))
    await page.clock.fastForward(200_000)
    for (const [at, tab] of [page, copy].entries()) await expect.poll(() => tokenOf(tab), PATIENT).not.toBe(first[at])
    expect([provider.sessions.count, provider.requests.authorize]).toEqual([2, before + 1])
  })

  test('a duplicated tab that the provider does not know asks once, and goes on with its token', async () => {
    await signIn()
    await isSignedIn(page)
    provider.settings.signIn = 'form'
    const before = provider.requests.authorize
    const [copy] = await Promise.all([page.waitForEvent('popup'), page.evaluate('void window.open(location.href)')])
    await expect.poll(() => provider.requests.authorize, PATIENT).toBe(before + 1)
    await expect.poll(() => copy.evaluate(HAS_RETURNED).catch(String), PATIENT).toBe(true)
    await copy.reload()
    await isSignedIn(copy)
    expect([await tokenOf(copy), provider.requests.authorize]).toEqual([await tokenOf(page), before + 1])
  })

  test('long names of accounts fit into the header, the activity and a worker', async () => {
    const claims = { sub: 'x'.repeat(255), preferred_username: `${'augusta.ada.'.repeat(5)}king@example.com` }
    provider.settings.users.ada = { ...claims, groups: ['admins'] }
    await using client = cluster.connect({ token: provider.token(provider.settings.users.ada) })
    await client.topics.create('mails', { partitions: 1 })
    await using _worker = client
      .topic('mails', { value: text })
      .consume({ group: 'sending', name: 'sender' })
      .run(() => {})
    await signIn('#/activity?filter=augusta')
    await page
      .getByRole('row', { name: /create topic mails/ })
      .getByText(provider.account(claims.sub))
      .waitFor()
    await page.setViewportSize({ width: 1_024, height: 768 })
    await look(page, 'activity-account-tablet')
    await lookAtAll('activity-account')
    await seen.open('#/groups/mails/sending')
    await page.getByRole('button', { name: 'sender' }).click()
    const dialog = page.getByRole('dialog')
    await dialog.getByText(`as ${provider.issuer}#xxx`).waitFor()
    expect(await page.evaluate("(d => d.scrollWidth - d.clientWidth)(document.querySelector('dialog[open]'))")).toBe(0)
  })
})
