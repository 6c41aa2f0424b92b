// @module-tag slow
/** How accounts log in, and what a refusal says. kafka/token-ends.test.ts has what happens later. */
import { APIS, KafkaError } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { newKey } from '@millrace/test-provider'
import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CatalogueContact } from '../../../access/catalogue-contact.ts'
import { logIn, startKafkaAccounts } from '../../../testing/kafka-accounts.ts'

const { NONE, SASL_AUTHENTICATION_FAILED } = KafkaError
const may = ['append:orders']

test('an account is told when to log in again, and other identities are not', async () => {
  const { provider, connect, broker } = await startKafkaAccounts({ clockToleranceMs: 600_000 })
  const lifetimeOf = async (token: string) => (await logIn((await connect()).client, token)).sessionLifetimeMs
  const minutesOf = async (lifetimeSeconds: number) =>
    Math.ceil((await lifetimeOf(provider.token({ may }, { lifetimeSeconds }))) / 60_000)
  expect([await minutesOf(300), await minutesOf(-60)]).toEqual([5, 9])
  expect(await lifetimeOf(broker.adminToken!)).toBe(0)
})

test('a connection cannot change to or from an account', async () => {
  const { provider, connectAs, broker } = await startKafkaAccounts()
  const [ada, bob, admin] = [provider.token({ may }), provider.token({ may, sub: 'bob' }), broker.adminToken!]
  for (const [first, second] of [
    [ada, bob],
    [ada, admin],
    [admin, ada],
  ] as const) {
    const { client, closed } = await connectAs(first)
    expect(await logIn(client, first)).toMatchObject({ errorCode: NONE })
    expect(await logIn(client, second)).toMatchObject({
      errorCode: SASL_AUTHENTICATION_FAILED,
      errorMessage: expect.stringMatching(/belongs to .*(#ada|admin), and cannot switch to/),
    })
    await closed
  }
})

test('a connection may change between other identities', async () => {
  const { connectAs, grant, broker } = await startKafkaAccounts()
  const { client } = await connectAs(await grant('shop', Permission.READ, 'orders'))
  expect(await logIn(client, broker.adminToken!)).toMatchObject({ errorCode: NONE })
})

test('an account may name itself and nobody else, and extensions are ignored', async () => {
  const { provider, connect, broker } = await startKafkaAccounts()
  const token = provider.token({ may, sub: 'cn=ada,o=x', preferred_username: 'ada' })
  const extensions = ['logicalCluster=a b', 'oauth=Bearer other']
  const refusalOf = async (header: string, sent = token) =>
    (await logIn((await connect()).client, sent, { header, extensions })).errorMessage
  for (const name of ['a=ada', '"a=ada', 'a=cn=3Dada=2Co=3Dx', `a=${provider.account('cn=3Dada=2Co=3Dx')}`])
    expect(await refusalOf(`n,${name},`)).toBeNull()
  for (const header of ['n,a=bob,', 'y,"a=bob,']) expect(await refusalOf(header)).toMatch(/act as somebody other than/)
  expect(await refusalOf('n,a=bob,', broker.adminToken)).toBeNull()
  expect(await refusalOf('n,,', '')).toMatch(/the login has no token/)
})

test('a token of 16,000 characters fits beside extensions, and a far larger login does not', async () => {
  const { provider, connect } = await startKafkaAccounts()
  const budget = 16_000 - provider.token({ may, padding: '' }).length
  const token = provider.token({ may, padding: 'x'.repeat(Math.floor(budget * 0.75) - 1) })
  expect(token.length).toBeGreaterThan(15_990)
  const withExtension = async (length: number) =>
    await logIn((await connect()).client, token, { extensions: [`a=${'b'.repeat(length)}`] })
  expect(await withExtension(2_000)).toMatchObject({ errorCode: NONE })
  await expect(withExtension(5_000)).rejects.toThrow('closed')
})

test('kafkajs and the log are told the cause of a refusal, without the token', async () => {
  const { provider, broker, lines } = await startKafkaAccounts()
  const value = provider.token({ may, sub: 'ä'.repeat(255) }, { lifetimeSeconds: -1 })
  const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) } as const
  const admin = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING, sasl }).admin()
  const message = await admin.connect().catch((error: Error) => error.message)
  await admin.disconnect()
  const line = await vi.waitUntil(() => lines.find(text => text.includes('was ended')), { timeout: 10_000 })
  for (const text of [message, line]) {
    expect(text).toMatch(/expired/)
    expect(text).not.toContain(value.split('.')[2])
  }
  expect(Buffer.byteLength(line)).toBeLessThan(1_024)
})

test('while the provider is away, a token with a new key gets nothing, and no refusal', async () => {
  const { provider, connect, broker, lines } = await startKafkaAccounts()
  await provider.goAway()
  const value = provider.token({ may }, { key: provider.keys.add(newKey()) })
  const [newer, older] = await Promise.all([connect(), connect()])
  const [unanswered, answered] = await Promise.allSettled([
    logIn(newer.client, value),
    logIn(older.client, value, { version: 1 }),
  ])
  expect([unanswered, answered]).toMatchObject([{ status: 'rejected' }, { value: { errorCode: NONE } }])
  await expect(older.client.ask(APIS.metadata, { topics: [] })).rejects.toThrow('closed')

  const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) } as const
  const retry = { retries: 100, initialRetryTime: 20, maxRetryTime: 100 }
  const producer = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING, sasl, retry }).producer({ retry })
  onTestFinished(() => producer.disconnect())
  const sent = producer.connect().then(() => producer.send({ topic: 'orders', messages: [{ value: 'x' }] }))
  await vi.waitUntil(() => lines.filter(line => line.includes('was ended')).length > 2, { timeout: 20_000 })
  await provider.comeBack()
  expect(await sent).toMatchObject([{ errorCode: NONE }])
})

test('a node that cannot catch up with the catalogue refuses no token, and kafkajs tries again', async () => {
  const { connect, broker, lines } = await startKafkaAccounts()
  const refresh = vi.spyOn(CatalogueContact.prototype, 'refresh').mockResolvedValue(false)
  onTestFinished(() => refresh.mockRestore())
  await expect(logIn((await connect()).client, 'millrace_unknown')).rejects.toThrow('closed')

  const sasl = { mechanism: 'plain', username: 'x', password: 'millrace_unknown' } as const
  const retry = { retries: 100, initialRetryTime: 20, maxRetryTime: 100 }
  const producer = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING, sasl, retry }).producer({ retry })
  onTestFinished(() => producer.disconnect())
  const sent = producer.connect().then(() => producer.send({ topic: 'orders', messages: [{ value: 'x' }] }))
  const ended = sent.catch((error: Error) => error.message)
  const attempts = () => lines.filter(line => line.includes('was ended')).length
  await Promise.race([sent, vi.waitUntil(() => attempts() > 2, { timeout: 20_000 })])
  refresh.mockRestore()
  expect(await ended).toMatch(/the token is not valid/)
})
