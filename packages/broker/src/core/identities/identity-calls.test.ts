/** What nodes answer when accounts are revoked, listed and readmitted. */
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { AccessService } from '@millrace/proto'
import { FEATURE_LEVEL } from '@millrace/record'
import { TestProvider } from '@millrace/test-provider'
import pino from 'pino'
import { expect, onTestFinished, test } from 'vitest'
import { startBroker } from '../../node/start-broker.ts'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'

const { listIdentities, readmitAccount, revokeIdentity } = AccessService.method
const STAFF = 'https://login.example.com/realms/staff'
const PODS = 'https://kubernetes.default.svc'
const ANN = `${STAFF}#ann`

/** Node 1 leads the catalogue and has no providers yet. Node 2 has two. */
async function leaderAndFollower(level: number = FEATURE_LEVEL): Promise<readonly [MemoryNode, MemoryNode]> {
  const nodes = await startMemoryNodes(2, {}, { knownLevel: () => level })
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))))
  await expect.poll(() => nodes.map(({ topics }) => topics.featureLevel)).toEqual([level, level])
  const [leader, follower] = nodes as [MemoryNode, MemoryNode]
  expect(leader.topics.catalogue.leading).toBe(true)
  const providers = { states: () => [{ issuer: STAFF }, { issuer: PODS }], seen: () => [] }
  Object.assign(follower.context, { providers })
  return [leader, follower]
}

const invalid = (message: string) => ({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) })

test('the node that is asked decides whether it knows the issuer, and any node readmits', async () => {
  const [leader, follower] = await leaderAndFollower()
  await expect(leader.context.call(revokeIdentity, { name: ANN })).rejects.toMatchObject(
    invalid('node 1 has no setting auth.openid'),
  )
  await expect(follower.context.call(revokeIdentity, { name: `${STAFF}/#ann` })).rejects.toMatchObject(
    invalid(`not in auth.openid of node 2: must be exactly ${STAFF} or ${PODS}`),
  )
  expect(leader.topics.identities.revokedAccounts()).toEqual([])

  await follower.context.call(revokeIdentity, { name: ANN })
  const listed = await follower.context.call(listIdentities, {})
  const revokeTime = BigInt(leader.topics.identities.revokedAccount(ANN)!.revokeTimeMs)
  expect(listed).toMatchObject({ identities: [], revokedAccounts: [{ name: ANN, revokeTime }], issuers: [STAFF, PODS] })
  await follower.context.call(revokeIdentity, { name: ANN })
  expect(await follower.context.call(listIdentities, {})).toEqual(listed)

  await leader.context.call(readmitAccount, { name: ANN })
  expect(await follower.context.call(listIdentities, {})).toMatchObject({ revokedAccounts: [] })
  await expect(follower.context.call(readmitAccount, { name: ANN })).rejects.toMatchObject(invalid('is not revoked'))
})

test('a name that no account can have is refused with the rule', async () => {
  const [, { context }] = await leaderAndFollower()
  for (const method of [revokeIdentity, readmitAccount]) {
    for (const subject of ['', 'ann\n', 'a'.repeat(256)])
      await expect(context.call(method, { name: `${STAFF}#${subject}` })).rejects.toMatchObject(invalid('1 to 255'))
  }
  await expect(context.call(readmitAccount, { name: 'ann' })).rejects.toMatchObject(invalid('must be ISSUER#SUB'))
})

test('below feature level 13 the node that is asked refuses, since the leader may not know accounts', async () => {
  const [, { context }] = await leaderAndFollower(12)
  for (const method of [revokeIdentity, readmitAccount]) {
    await expect(context.call(method, { name: ANN })).rejects.toMatchObject({
      code: 'UNSUPPORTED',
      outcome: 'not_stored',
      // The leader would name node 2.
      message: 'revocations of accounts need feature level 13, and the cluster is at 12: upgrade node 1',
    })
  }
})

test('the audit says who has revoked and readmitted which account', async () => {
  await using provider = await TestProvider.start()
  const lines: object[] = []
  const log = pino({}, { write: (line: string) => void lines.push(JSON.parse(line)) })
  const permissions = [{ when: { sub: 'ada' }, allow: ['administer'] }]
  const openid = { issuer: provider.issuer, audience: 'millrace', permissions }
  await using broker = await startBroker({ settings: { 'auth.enabled': true, 'auth.openid': openid }, log })
  const access = createClient(AccessService, createConnectTransport({ baseUrl: broker.url, httpVersion: '1.1' }))
  const asAda = { headers: { authorization: `Bearer ${provider.token({ sub: 'ada' })}` } }
  const name = provider.account('bob')
  await access.revokeIdentity({ name }, asAda)
  await access.readmitAccount({ name }, asAda)
  const act = { audit: 'act', who: provider.account('ada'), name, outcome: 'done' }
  expect(lines.filter(line => 'audit' in line)).toMatchObject([
    { ...act, what: 'AccessService/RevokeIdentity' },
    { ...act, what: 'AccessService/ReadmitAccount' },
  ])
})
