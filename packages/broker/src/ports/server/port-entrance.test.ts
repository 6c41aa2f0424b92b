// @module-tag slow
/** Calls whose tokens take time to check, as the new tokens of a provider do. */
import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { newKey, TestProvider } from '@millrace/test-provider'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ProviderKeys } from '../../access/openid/provider-keys.ts'
import { Providers } from '../../access/openid/providers.ts'
import { startBroker } from '../../node/start-broker.ts'

const LIST = '/millrace.v1alpha1.TopicService/ListTopics'

async function start(more: object = {}) {
  const provider = await TestProvider.start()
  onTestFinished(() => provider.close())
  const permissions = { when: { sub: '*' }, allow: 'administer' }
  const openid = { issuer: provider.issuer, audience: 'millrace', permissions, ...more }
  const broker = await startBroker({ settings: { 'auth.enabled': true, 'auth.openid': openid } })
  const sessions: ClientHttp2Session[] = []
  onTestFinished(async () => {
    vi.restoreAllMocks()
    for (const session of sessions) session.destroy()
    await broker.close()
  })
  const open = (): ClientHttp2Session => {
    const session = connect(broker.url, { maxSessionMemory: 100 }).on('error', () => undefined)
    sessions.push(session)
    return session
  }
  const session = open()
  // Afterwards the node has the keys.
  expect(await answerOf(begin(session, provider.token({ sub: 'first' })).end('{}'))).toMatch(/^200/)
  return { provider, session, open }
}

/** Announces no length, as gRPC does not. */
function begin(session: ClientHttp2Session, token: string): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': LIST, 'content-type': 'application/json' }
  return session.request({ ...headers, authorization: `Bearer ${token}` }).on('error', () => undefined)
}

/** Status and body. */
async function answerOf(stream: ClientHttp2Stream): Promise<string> {
  let text = ''
  stream.on('response', headers => (text += `${headers[':status']} `)).on('data', chunk => (text += chunk))
  await once(stream, 'end')
  return text
}

/** Calls with an unknown key wait until `release`. */
function holdFetches() {
  const { refresh } = ProviderKeys.prototype
  const { promise, resolve } = Promise.withResolvers<void>()
  const asked = vi.spyOn(ProviderKeys.prototype, 'refresh').mockImplementation(function (this: ProviderKeys) {
    return promise.then(() => refresh.call(this))
  })
  const waiting = (calls: number) => expect.poll(() => asked.mock.calls.length).toBe(calls)
  return { waiting, release: resolve }
}

test('many first calls with a new token succeed, also beside calls that wait for an unknown key', async () => {
  const { provider, session } = await start()
  const { waiting } = holdFetches()
  const foreign = provider.token({}, { key: newKey() })
  for (let i = 0; i < 20; i++) begin(session, foreign).end('{}')
  await waiting(20)
  const token = provider.token()
  const answers = await Promise.all(Array.from({ length: 50 }, () => answerOf(begin(session, token).end('{}'))))
  expect(answers.filter(answer => !answer.startsWith('200'))).toEqual([])
})

test('above the budget the largest bodies are discarded', async () => {
  const { provider, session } = await start()
  const { release } = holdFetches()
  provider.keys.add()
  const token = provider.token()
  const small = answerOf(begin(session, token).end('{}'))
  // More than the window of a stream, so it is sent completely only if the node discards it.
  const body = Buffer.alloc(5 * 1_048_576)
  const sent = Array.from({ length: 9 }, () => {
    const stream = begin(session, token)
    return new Promise<ClientHttp2Stream>(resolve => stream.write(body, () => resolve(stream)))
  })
  const discarded = answerOf((await Promise.race(sent)).end())
  release()
  expect(await discarded).toMatch(/^429.*only just learned/)
  expect(await small).toMatch(/^200/)
})

test('only so many calls wait for keys, and known keys count meanwhile', async () => {
  const { provider, session, open } = await start()
  const { waiting } = holdFetches()
  const foreign = provider.token({}, { key: newKey() })
  for (const other of Array.from({ length: 8 }, open)) for (let i = 0; i < 64; i++) begin(other, foreign).end('{}')
  await waiting(512)
  expect(await answerOf(begin(session, foreign).end('{}'))).toMatch(/^503.*512 calls wait/)
  expect(await answerOf(begin(session, provider.token()).end('{}'))).toMatch(/^200/)
})

test('a connection that closes while its token is checked does not count', async () => {
  const { provider, session, open } = await start({ limits: { connections: 1 } })
  const { waiting, release } = holdFetches()
  const verify = vi.spyOn(Providers.prototype, 'verify')
  provider.keys.add()
  const token = provider.token()
  const leaving = open()
  begin(leaving, token).end('{}')
  await waiting(1)
  leaving.destroy()
  await once(leaving, 'close')
  release()
  await verify.mock.results[0]?.value
  expect(await answerOf(begin(session, token).end('{}'))).toMatch(/^200/)
})

test('a token with a deeply nested header is refused for its signature', async () => {
  const { provider, session } = await start()
  const header = `{"alg":"ES256","nested":${'['.repeat(5_500)}${']'.repeat(5_500)}}`
  const token = provider.token().replace(/^[^.]*/, Buffer.from(header).toString('base64url'))
  expect(await answerOf(begin(session, token).end('{}'))).toMatch(/^401.*no key of .* signed it/)
})

test('a check that fails refuses its call, and nothing else', async () => {
  const { provider, session } = await start()
  vi.spyOn(Providers.prototype, 'verify').mockRejectedValueOnce(new RangeError('unforeseen'))
  expect(await answerOf(begin(session, provider.token()).end('{}'))).toMatch(/^401.*could not authenticate/)
  expect(await answerOf(begin(session, provider.token()).end('{}'))).toMatch(/^200/)
})
