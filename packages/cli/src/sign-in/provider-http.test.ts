/** A provider whose certificate is of a company's CA. */
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { createAuthority, createNodeCertificate, openAuthority } from '@millrace/certificates'
import { expect, onTestFinished, test } from 'vitest'
import { callProvider, providerUrl } from './provider-http.ts'
import { Company, failure, pageOf, run, start } from './testing/company.ts'

const ca = await createAuthority('company', 5)
const tls = await createNodeCertificate(await openAuthority(ca), { node: 1, hosts: ['127.0.0.1'] }, 1)
const company = await Company.start({ tls, deviceIntervalSeconds: 0.01 }, { ca: ca.cert })

test('an unknown CA is named, with the option for it', async () => {
  expect(await run('login')).toMatchObject(failure(/not trusted here: .*--provider-ca FILE/))
  const missing = join(company.home, 'none.crt')
  expect(await run('login', '--provider-ca', missing)).toMatchObject(failure('--provider-ca: there is no such file', 2))
})

test.each(['--provider-ca', '--ca'])('the CA of %s counts, also for later renewals', async option => {
  const file = join(company.home, 'ca.crt')
  writeFileSync(file, ca.cert)
  const login = start('login', option, file)
  await pageOf(login)
  company.provider.devices.approve()
  expect(await login.result).toMatchObject({ exitCode: 0 })
  rmSync(file)
  await company.age('ended')
  expect(await run('tokens', 'print')).toMatchObject({ exitCode: 0 })
})

test('http:// is for this machine only', () => {
  const check = (host: string) => () => providerUrl(`http://${host}/realm`, { plaintext: false })
  for (const host of ['localhost:8080', '127.0.0.2', '[::1]']) expect(check(host)).not.toThrow()
  for (const host of ['127.0.0.1.invalid', 'localhost.invalid', 'localhost@login.invalid'])
    expect(check(host)).toThrow('--plaintext')
})

test('a request that has not been sent is given up', async () => {
  const ending = new AbortController()
  // It never finishes the handshake.
  const server = createServer(socket => socket.once('data', () => ending.abort()).resume())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  const call = callProvider(url, { method: 'POST', headers: {} }, { plaintext: false }, { unlessSent: ending.signal })
  await expect(call).rejects.toThrow('there is no connection yet')
})
