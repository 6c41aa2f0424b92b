/** The way of an account through the console, in a real browser. `accounts.test.ts` has what can go wrong. */
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { request } from 'node:https'
import type { AddressInfo } from 'node:net'
import { text } from '@millrace/client'
import { expect, test } from 'vitest'
import { hasChromium, liveViewStarted, visit } from './browser.ts'
import { clickSignIn, startWithProvider } from './with-provider.ts'

/** Serves a node below `/queue`. */
async function startProxy(nodeUrl: string): Promise<Server> {
  const proxy = createServer((asked, answer) => {
    const { method, headers, url = '' } = asked
    if (!url.startsWith('/queue/')) return void answer.writeHead(404).end()
    const passed = request(`${nodeUrl}${url.slice('/queue'.length)}`, { method, headers, rejectUnauthorized: false })
    passed.on('response', response => response.pipe(answer.writeHead(response.statusCode!, response.headers)))
    asked.pipe(passed).on('error', () => answer.destroy())
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  return proxy
}

test.runIf(hasChromium)('an account signs in behind a proxy, stays, and signs out (needs Chromium)', async () => {
  await using all = await startWithProvider()
  const { browser, cluster, provider } = all
  await using client = cluster.connect()
  await client.topics.create('orders', { partitions: 1 })
  await using proxy = await startProxy(cluster.urls[0]!)
  // Another site than the provider's.
  const address = `http://localhost:${(proxy.address() as AddressInfo).port}/queue/`
  provider.allowPage(address)
  Object.assign(provider.settings, { signIn: 'form', lifetimeSeconds: 4 })
  await using seen = await visit(browser, cluster, { token: '' })
  const { page } = seen
  // The clock of the browser is a day ahead.
  await page.clock.install({ time: Date.now() + 86_400_000 })

  const asked = `${address}#/topics/orders?live=yes`
  await page.goto(asked)
  await clickSignIn(page)
  await page.getByLabel('User').fill('ada')
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByText('ada@example.com: sign out').waitFor()
  expect(page.url()).toBe(asked)
  const { entries } = await (await seen.context.newCDPSession(page)).send('Page.getNavigationHistory')
  expect(entries.filter(({ url }) => url.includes('code='))).toEqual([])

  const orders = client.topic('orders', { value: text })
  await liveViewStarted(page)
  await orders.append({ value: 'with the first token' })
  await page.getByText('with the first token').waitFor()
  const before = provider.requests.token
  await expect.poll(() => provider.requests.token, { timeout: 30_000 }).toBeGreaterThanOrEqual(before + 2)
  await orders.append({ value: 'with a later token' })
  await page.getByText('with a later token').waitFor()
  expect(await page.getByText('with the first token').count()).toBe(1)

  await page.getByRole('button', { name: /sign out/ }).click()
  await expect.poll(() => provider.requests.logout, { timeout: 30_000 }).toBe(1)
  await page.getByLabel('Token').waitFor()
  await expect.poll(() => page.evaluate('[location.href, sessionStorage.length]').catch(String)).toEqual([asked, 0])
  expect(provider.requests).toMatchObject({ authorize: 2, revoke: 1 })
  expect(provider.sessions.count).toBe(0)
  expect(seen.complaints).toEqual([])
})
