/** Runs the backend and the page of "Streams behind a login" in docs/concepts/browser.md, with tokens that expire meanwhile. */
import { spawn } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { startBroker } from '@millrace/broker'
import { connect, json, signStreamToken } from '@millrace/client'
import { expect, onTestFinished, test } from 'vitest'

const PAGE = readFileSync(join(import.meta.dirname, '../../docs/concepts/browser.md'), 'utf8')
const SECTION = PAGE.split(/^## /m).find(section => section.startsWith('Streams behind a login'))!
const CODE = [...SECTION.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, block]) => block).join('\n')
const { privateKey: key, publicKey } = generateKeyPairSync('ed25519')

async function brokerWithSigner() {
  const settings = { 'auth.enabled': true, readIdleMs: 100 }
  const broker = await startBroker({ settings, topics: { chats: { partitions: 3, keys: true } } })
  onTestFinished(() => broker.close())
  const grants = [{ permission: 'PERMISSION_STREAM', topics: 'chats/*' }]
  const created = await fetch(`${broker.url}/millrace.v1alpha1.AccessService/CreateIdentity`, {
    method: 'POST',
    headers: { authorization: `Bearer ${broker.adminToken}`, 'content-type': 'application/json' },
    body: JSON.stringify({ identity: { name: 'chat', grants, signerKey: publicKey.export({ format: 'jwk' }).x } }),
  })
  expect(created.status).toBe(200)
  return broker
}

test('the page shows each message once, also after its token has expired', { tags: ['slow'] }, async () => {
  const broker = await brokerWithSigner()
  await using client = connect(broker.url, { token: broker.adminToken })
  const chat = client.topic('chats', { value: json() }).stream('ann%2Fb/1')
  await chat.append('first')
  const program = `${CODE.replace('http://127.0.0.1:7070', broker.url).replace('600_000', '2_000')}
    await follow('ann%2Fb/1', () => (console.log('a token'), tokenFor('ann/b')), console.log)`
  const flags = ['--conditions=millrace-source', '--experimental-eventsource', '--input-type=module-typescript']
  const env = { ...process.env, CHAT_SIGNER_KEY: String(key.export({ type: 'pkcs8', format: 'pem' })) }
  const child = spawn(process.execPath, [...flags, '--no-warnings', '-e', program], { cwd: import.meta.dirname, env })
  const ended = once(child, 'close')
  onTestFinished(() => void child.kill())
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', text => {
      output += text
    })
  await expect.poll(() => output, { timeout: 30_000 }).toMatch(/^first\na token$/m)
  await chat.append('second')
  await chat.close()
  expect((await ended)[0], output).toBe(0)
  expect(output.replaceAll('a token\n', '')).toBe('first\nsecond\n')
})

test('a read of the SDK goes on with a newer token', { tags: ['slow'] }, async () => {
  const broker = await brokerWithSigner()
  const scope = { key, signer: 'chat', topic: 'chats', prefix: 'ann/', allow: 'write' } as const
  const first = await signStreamToken({ ...scope, ttlMs: 2_000 })
  let token = first
  await using client = connect(broker.url, { token: () => token })
  const chat = client.topic('chats', { value: json() }).stream('ann/1')
  await chat.append('first')
  const items = chat.read({ live: true })
  expect((await items.next()).value?.value).toBe('first')
  token = await signStreamToken(scope)
  const next = items.next()
  const withFirst = () => fetch(`${broker.url}/v1/streams/chats/ann/1?token=${first}`, { method: 'HEAD' })
  await expect.poll(async () => (await withFirst()).status, { timeout: 30_000 }).toBe(401)
  await chat.append('second')
  expect((await next).value?.value).toBe('second')
  await items.return?.()
})

test('many calls of the SDK at once succeed with a token that the node has yet to verify', async () => {
  const broker = await brokerWithSigner()
  const scope = { key, signer: 'chat', topic: 'chats', prefix: 'ann/', allow: 'write' } as const
  let token = await signStreamToken(scope)
  await using client = connect(broker.url, { token: () => token })
  const topic = client.topic('chats', { value: json() })
  const chats = Array.from({ length: 60 }, (_, at) => topic.stream(`ann/${at}`))
  await Promise.all(chats.map(chat => chat.append(chat.name)))
  token = await signStreamToken({ ...scope, allow: 'read' })
  const read = await Promise.all(
    chats.map(async chat => {
      const values: unknown[] = []
      for await (const { value } of chat.read()) values.push(value)
      return values
    }),
  )
  expect(read).toEqual(chats.map(({ name }) => [name]))
})
