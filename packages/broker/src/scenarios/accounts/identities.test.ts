// @module-tag slow
/** Who an account is: apart from those of other providers, in the audit, and beside the identities of the catalogue. */
import { generateKeyPairSync } from 'node:crypto'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { createClientCertificate } from '@millrace/certificates'
import { hashToken, newToken, signerKeyBytes } from '@millrace/credentials'
import { signStreamToken } from '@millrace/credentials/sign-stream-token'
import { AccessService, Permission, TopicService } from '@millrace/proto'
import { TestProvider } from '@millrace/test-provider'
import { expect, test, vi } from 'vitest'
import { CatalogueContact } from '../../access/catalogue-contact.ts'
import { AccountNode, trusting } from '../../testing/account-node.ts'
import { nodeFiles, testAuthority, tlsFlags } from '../../testing/tls-files.ts'

const ORDERS = { name: 'orders', config: { partitions: 1, keys: true } }

test('the same sub at two providers is two accounts, each with its own keys and permissions', async () => {
  await using people = await TestProvider.start()
  await using pods = await TestProvider.start()
  const permissions = [{ when: { sub: '*' }, allow: ['read:orders'] }]
  await using node = await AccountNode.start([trusting(people), trusting(pods, { audience: 'pods', permissions })])
  const ofPod = pods.token({ aud: 'pods' })
  await node.client(TopicService, people.token()).createTopic(ORDERS)
  await node.accepts(ofPod)
  await expect(node.client(TopicService, ofPod).deleteTopic(ORDERS)).rejects.toThrow(
    `${pods.account('ada')} may not manage`,
  )
  await node.refuses(pods.token(), 'must include "pods"')
  await node.refuses(people.token({ sub: 'bob' }), 'matches no line', 'PERMISSION_DENIED')
  await node.refuses(pods.token({ iss: people.issuer }), `no key of ${people.issuer} signed it`)
})

test('each token of an account has the permissions of its own claims, and the audit names the account', async () => {
  await using provider = await TestProvider.start()
  const permissions = [
    { when: { groups: 'operators' }, allow: ['manage:*'] },
    { when: { groups: 'support' }, allow: ['read:orders'] },
  ]
  await using node = await AccountNode.start(trusting(provider, { permissions }))
  const tokenOf = (...groups: string[]): string =>
    provider.token({ sub: 'f81d4fae', preferred_username: 'ada', groups })
  const [operator, support, nobody] = [tokenOf('operators', 'support'), tokenOf('support'), tokenOf()]
  await node.client(TopicService, operator).createTopic(ORDERS)
  const status = async (token: string, method: string, path = ''): Promise<number> =>
    (await node.fetch(`/v1/topics/orders${path}`, token, { method })).status
  expect(await status(operator, 'GET', '/records')).toBe(200)
  expect(await status(support, 'DELETE')).toBe(403)
  expect(await status(nobody, 'GET', '/records')).toBe(403)
  const account = { who: provider.account('f81d4fae'), username: 'ada' }
  const refusal = { audit: 'refusal', ...account, code: 'PERMISSION_DENIED' }
  expect(node.lines.filter(({ audit }) => audit !== undefined)).toMatchObject([
    { audit: 'act', ...account, what: 'TopicService/CreateTopic', topic: 'orders', outcome: 'done' },
    { ...refusal, what: 'manage topic orders' },
    { ...refusal, what: 'read topic orders', reason: expect.stringContaining('its claim groups is missing') },
  ])
  for (const token of [operator, support, nobody]) node.hides(token, '')
})

test('a revoked account is refused with earlier and later tokens, until it is readmitted', async () => {
  await using provider = await TestProvider.start()
  await using node = await AccountNode.start(trusting(provider))
  const [admin, name, earlier] = [node.client(AccessService, node.adminToken), provider.account(), provider.token()]
  await node.accepts(earlier)
  await admin.revokeIdentity({ name })
  for (const token of [earlier, provider.token()]) await node.refuses(token, `account ${name} was revoked`)
  await admin.readmitAccount({ name })
  await node.accepts(earlier)
})

test('a node that cannot catch up with the catalogue does not call an account revoked: it may be readmitted', async () => {
  await using provider = await TestProvider.start()
  await using node = await AccountNode.start(trusting(provider))
  const earlier = provider.token()
  await node.accepts(earlier)
  await node.client(AccessService, node.adminToken).revokeIdentity({ name: provider.account() })
  using _ = vi.spyOn(CatalogueContact.prototype, 'refresh').mockResolvedValue(false)
  for (const token of [earlier, provider.token({ jti: 'later' })]) {
    const answer = await fetch(`${node.url}/v1/topics`, { headers: { authorization: `Bearer ${token}` } })
    expect(await answer.json()).toMatchObject({ error: { code: 'NO_LEADER' } })
  }
})

test.each([{ clientId: 'millrace' }, { clientId: undefined }])(
  'a caller without a token hears whether it can log in: %j',
  async more => {
    await using provider = await TestProvider.start()
    await using node = await AccountNode.start(trusting(provider, more))
    const answer = await (await fetch(`${node.url}/v1/topics`)).text()
    expect([answer.includes('needs a token'), answer.includes('millrace login')]).toEqual([
      true,
      more.clientId !== undefined,
    ])
  },
)

test('the list of revoked accounts shows where a user name was taken for the sub', async () => {
  await using provider = await TestProvider.start()
  await using node = await AccountNode.start(trusting(provider))
  await node.accepts(provider.token({ preferred_username: 'lovelace' }))
  const admin = node.client(AccessService, node.adminToken)
  for (const sub of ['ada', 'bob', 'lovelace']) await admin.revokeIdentity({ name: provider.account(sub) })
  expect((await admin.listIdentities({})).revokedAccounts).toMatchObject([
    { isSeen: true, likelyMeant: '' },
    { isSeen: false, likelyMeant: '' },
    { isSeen: false, likelyMeant: provider.account('ada') },
  ])
})

test('the audit does not name the account that a refused token only claims', async () => {
  await using provider = await TestProvider.start()
  await using node = await AccountNode.start(trusting(provider))
  await node.refuses(provider.token({ preferred_username: 'lovelace' }, { alg: 'none' }), 'it is not signed')
  expect(JSON.stringify(node.lines)).not.toMatch(/#ada|lovelace/)
})

test('the limits of an account hold for all its tokens together, and for no other account', async () => {
  await using provider = await TestProvider.start()
  const permissions = [{ when: { sub: '*' }, allow: ['read:orders'] }]
  await using node = await AccountNode.start(trusting(provider, { permissions, limits: { reads: 1 } }))
  await node.client(TopicService, node.adminToken).createTopic(ORDERS)
  const responses: Response[] = []
  for (const sub of ['ada', 'ada', 'bob'])
    responses.push(await node.fetch('/v1/topics/orders/records?live=true', provider.token({ sub })))
  expect(responses.map(({ status }) => status)).toEqual([200, 429, 200])
  await Promise.all(responses.map(({ body }) => body?.cancel()))
})

test('tokens, signers and certificates work beside accounts, and no account takes their names', async () => {
  await using provider = await TestProvider.start()
  const pki = await testAuthority('accounts')
  await using node = await AccountNode.start(trusting(provider), tlsFlags(await nodeFiles(pki, 1), 'accept'))
  await node.client(TopicService, provider.token()).createTopic(ORDERS)
  const identities = node.client(AccessService, provider.token())
  const grants = [Permission.READ, Permission.APPEND].map(permission => ({ permission, topics: 'orders' }))

  const token = newToken()
  await identities.createIdentity({ identity: { name: 'shop', grants }, tokenHash: hashToken(token) })
  await node.accepts(token)
  await node.refuses(provider.token({ sub: 'shop' }), 'matches no line', 'PERMISSION_DENIED')

  const { privateKey: key, publicKey } = generateKeyPairSync('ed25519')
  await identities.createIdentity({ identity: { name: 'chat', grants, signerKey: signerKeyBytes(publicKey) } })
  const signed = await signStreamToken({ key, signer: 'chat', topic: 'orders', prefix: 'a', allow: 'write' })
  expect((await node.fetch('/v1/streams/orders/a', signed, { method: 'PUT' })).status).toBe(201)
  expect((await fetch(`${node.url}/v1/streams/orders/a?token=${signed}`)).status).toBe(200)

  await identities.createIdentity({ identity: { name: 'billing', grants, usesCertificate: true } })
  const nodeOptions = { ca: pki.ca.cert, ...(await createClientCertificate(pki.authority, 'billing', 5)) }
  const baseUrl = node.url.replace('http:', 'https:')
  const topics = createClient(TopicService, createConnectTransport({ baseUrl, httpVersion: '1.1', nodeOptions }))
  expect(await topics.listTopics({})).toMatchObject({ topics: [{ name: 'orders' }] })
  await expect(topics.deleteTopic(ORDERS)).rejects.toThrow('billing may not manage')
})
