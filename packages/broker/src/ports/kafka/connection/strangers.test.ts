// @module-tag slow
/** Who has not logged in costs next to nothing. */
import { APIS, KafkaError } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CatalogueContact } from '../../../access/catalogue-contact.ts'
import { startKafkaPort } from '../../../testing/kafka-port.ts'
import { TIME_LIMITS } from './time-limits.ts'

const settings = { 'auth.enabled': true }

test('a stranger has a time limit, and a known caller has none', async () => {
  const before = { ...TIME_LIMITS }
  onTestFinished(() => void Object.assign(TIME_LIMITS, before))
  TIME_LIMITS.checkMs = 10
  const port = await startKafkaPort({ settings })
  const [known, stranger] = await Promise.all([port.connect(port.broker.adminToken), port.connect()])
  await stranger.client.ask(APIS.apiVersions, {})
  TIME_LIMITS.loginMs = 0
  await stranger.closed
  await known.client.ask(APIS.apiVersions, {})
})

test('a stranger may send few and small requests, and one wrong token', async () => {
  const port = await startKafkaPort({ settings })
  const [many, large, wrong] = await Promise.all([port.connect(), port.connect(), port.connect()])
  const answers = await Promise.allSettled(Array.from({ length: 11 }, () => many.client.ask(APIS.apiVersions, {})))
  expect(answers.filter(({ status }) => status === 'fulfilled')).toHaveLength(10)
  large.socket.write(Buffer.from('00004001', 'hex'))
  await wrong.client.ask(APIS.saslHandshake, { mechanism: 'PLAIN' })
  const { errorCode } = await wrong.client.ask(APIS.saslAuthenticate, { authBytes: Buffer.from('\0x\0wrong') })
  expect(errorCode).toBe(KafkaError.SASL_AUTHENTICATION_FAILED)
  await Promise.all([many.closed, large.closed, wrong.closed])
})

test.for([1, 2])('a node that cannot check a token closes the connection at SaslAuthenticate v%i', async version => {
  const port = await startKafkaPort({ settings })
  const token = await port.grant('shop', Permission.READ, 'orders')
  const { client, closed } = await port.connect()
  await client.ask(APIS.saslHandshake, { mechanism: 'PLAIN' })
  const isCurrent = vi.spyOn(CatalogueContact.prototype, 'isCurrent', 'get').mockReturnValue(false)
  onTestFinished(() => isCurrent.mockRestore())
  const login = client.ask(APIS.saslAuthenticate, { authBytes: Buffer.from(`\0x\0${token}`) }, version)
  // kafkajs, which uses version 1, connects again only if it got an answer. No request is served after it.
  await expect(version === 1 ? login.then(() => client.ask(APIS.metadata, { topics: [] })) : login).rejects.toThrow()
  await closed
  expect(port.lines.join()).toContain('has lost touch with the leader of the catalogue')

  isCurrent.mockRestore()
  await (await port.connect(token)).client.ask(APIS.metadata, { topics: [] })
})

test('strangers cannot use up the connections, or fill the log', async () => {
  const port = await startKafkaPort({ settings: { ...settings, 'limits.connectionsMax': 8 } })
  const known = await port.connect(port.broker.adminToken)
  for (let i = 0; i < 20; i++) await (await port.connect()).client.ask(APIS.apiVersions, {})
  await port.connect(port.broker.adminToken)
  await known.client.ask(APIS.apiVersions, {})
  for (let i = 0; i < 60; i++) {
    const { client, closed } = await port.connect()
    client.tell(APIS.metadata, { topics: [{ name: 'x'.repeat(10_000) }] })
    await closed
  }
  expect(port.lines.filter(line => line.includes('was ended'))).toHaveLength(20)
  for (const line of port.lines) expect(line.length).toBeLessThan(1_024)
})
