/** A node whose console signs in at the test provider, and the steps that tests of that share. */
import { TestProvider } from '@millrace/test-provider'
import type { Browser, Page } from 'playwright-core'
import { startCluster, type TestCluster } from '../end-to-end/base/testkit.ts'
import { startBrowser } from './browser.ts'

export interface WithProvider extends AsyncDisposable {
  readonly browser: Browser
  readonly provider: TestProvider
  readonly cluster: TestCluster
}

/** `ada` is an administrator. `bob` matches no line of the permissions. */
export async function startWithProvider(): Promise<WithProvider> {
  await using started = new AsyncDisposableStack()
  const users = {
    ada: { sub: 'f81d4fae-7dec-11d0-a765-00a0c91e6bf6', preferred_username: 'ada@example.com', groups: ['admins'] },
    bob: {},
  }
  const provider = started.use(await TestProvider.start({ path: '/realms/company', users }))
  const openid = {
    issuer: provider.issuer,
    audience: 'millrace',
    clientId: 'millrace',
    clockToleranceMs: 0,
    permissions: [{ when: { groups: 'admins' }, allow: ['administer'] }],
  }
  const cluster = started.use(await startCluster({ nodes: 1, secure: true, settings: { 'auth.openid': openid } }))
  provider.allowPage(`${cluster.urls[0]}/`)
  const browser = started.adopt(await startBrowser(), each => each.close())
  const all = started.move()
  return { browser, provider, cluster, [Symbol.asyncDispose]: () => all.disposeAsync() }
}

export function clickSignIn(page: Page): Promise<void> {
  return page.getByRole('button', { name: /^Sign in with 127\.0\.0\.1:\d+$/ }).click()
}

export function isSignedIn(page: Page): Promise<void> {
  return page.getByRole('button', { name: /sign out/ }).waitFor()
}

/** The token that the console at `/` sends. */
export function tokenOf(page: Page): Promise<string | null> {
  return page.evaluate("sessionStorage.getItem('millrace-token /')")
}
