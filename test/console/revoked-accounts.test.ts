/** An administrator locks an account out and lets it in again, in a real browser. */
import { TestProvider } from '@millrace/test-provider'
import { expect, test } from 'vitest'
import { ClusterUser, startCluster } from '../end-to-end/base/testkit.ts'
import { hasChromium, startBrowser, visit } from './browser.ts'

test.runIf(hasChromium)('the console revokes, lists and readmits an account (needs Chromium)', async () => {
  await using provider = await TestProvider.start()
  const permissions = [{ when: { sub: 'ann' }, allow: ['monitor'] }]
  const settings = { 'auth.openid': { issuer: provider.issuer, audience: 'millrace', permissions } }
  await using cluster = await startCluster({ nodes: 1, secure: true, settings })
  await using browser = await startBrowser()
  await using seen = await visit(browser, cluster)
  const { page } = seen
  const name = provider.account('ann')
  const ann = new ClusterUser(cluster.urls, { ...cluster.access, token: provider.token({ sub: 'ann' }) })
  const status = async (): Promise<number> => (await ann.fetch('/v1/cluster')).status
  const dialog = page.getByRole('dialog')
  const field = dialog.getByRole('textbox', { name: 'Account' })
  const revoke = dialog.getByRole('button', { name: 'Revoke', exact: true })

  await seen.open('#/access')
  await page.getByRole('button', { name: 'Revoke an account…' }).click()
  await field.fill('admin')
  expect(await revoke.isDisabled()).toBe(true)
  await field.fill('https://elsewhere.example.com#ann')
  await revoke.click()
  await dialog.getByText(`must be exactly ${provider.issuer}`).waitFor()
  expect(await status()).toBe(200)
  await field.fill(`${name} `)
  await revoke.click()
  const readmit = page.getByRole('button', { name: `Readmit ${name}` })
  await readmit.waitFor()
  expect(await status()).toBe(401)

  await readmit.click()
  await dialog.getByRole('button', { name: 'Readmit', exact: true }).click()
  await page.getByText('No account is revoked').waitFor()
  expect(await status()).toBe(200)
  expect(seen.complaints).toEqual([])
})
