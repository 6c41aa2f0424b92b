/** The permission `backup`, for tokens and accounts: what it allows, and what its calls leave in the log. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Code } from '@connectrpc/connect'
import { hashToken, newToken } from '@millrace/credentials'
import { AccessService, BackupService, ClusterService, Permission, TopicService } from '@millrace/proto'
import { TestProvider } from '@millrace/test-provider'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createBackup } from '../../offline/backup/create/create-backup.ts'
import { AccountNode, trusting } from '../../testing/account-node.ts'

const INFO_LEVEL = 30
const dir = mkdtempSync(join(tmpdir(), 'millrace-backup-permission-'))
let provider: TestProvider
let node: AccountNode

beforeAll(async () => {
  provider = await TestProvider.start()
  node = await AccountNode.start(trusting(provider, { permissions: [{ when: { sub: 'ada' }, allow: ['backup'] }] }))
  for (const name of ['orders', 'mail']) await node.client(TopicService, node.adminToken).createTopic({ name })
})
afterAll(async () => {
  await node[Symbol.asyncDispose]()
  await provider.close()
  rmSync(dir, { recursive: true })
})

async function tokenWith(name: string, permission: Permission): Promise<string> {
  const token = newToken()
  const identity = { name, grants: [{ permission }] }
  await node.client(AccessService, node.adminToken).createIdentity({ identity, tokenHash: hashToken(token) })
  return token
}

test.each<[string, () => string | Promise<string>]>([
  ['token', () => tokenWith('nightly', Permission.BACKUP)],
  ['account', () => provider.token({ sub: 'ada' })],
  ['administrator', () => node.adminToken],
])('%s: backups of all and of selected topics meet no refusal, and are audited once', async (name, tokenOf) => {
  const options = { urls: [node.url], token: await tokenOf() }
  node.lines.length = 0
  const whole = await createBackup({ ...options, out: join(dir, `${name}-whole`) })
  const part = await createBackup({ ...options, out: join(dir, `${name}-part`), topics: ['mail'] })
  expect(whole.groups).toContainEqual(expect.objectContaining({ topic: 'orders' }))
  expect(part.groups).toContainEqual(expect.objectContaining({ topic: 'mail' }))
  const status = await node.client(ClusterService, node.adminToken).nodeStatus({})
  expect(Number(status.backupTime)).toBe(Date.parse(whole.cutAt!))
  // A cut that closely follows another is throttled, and tried again.
  expect(
    node.lines.filter(({ level, outcome }) => Number(level) >= INFO_LEVEL && outcome !== 'THROTTLED'),
  ).toMatchObject([{ audit: 'act', what: 'ClusterService/BackUpGroup', outcome: 'done' }])
})

test('a failed call and a call from another address are audited after a successful one', async () => {
  const token = await tokenWith('archiver', Permission.BACKUP)
  const [first, second] = [node.client(BackupService, token), node.client(BackupService, token)]
  node.lines.length = 0
  for (let round = 0; round < 3; round++) {
    await first.recordBackup({ time: 1n })
    await expect(first.recordBackup({})).rejects.toMatchObject({ code: Code.InvalidArgument })
    await second.recordBackup({ time: 1n })
  }
  const outcomes = node.lines.filter(({ who }) => who === 'archiver').map(({ outcome }) => outcome)
  expect(outcomes).toEqual(['done', 'INVALID_ARGUMENT', 'done'])
})

test('every refusal is logged', async () => {
  const client = node.client(BackupService, await tokenWith('watcher', Permission.MONITOR))
  for (let round = 0; round < 2; round++)
    await expect(client.takeCut({ holdMs: 1_000 })).rejects.toThrow('back up the cluster')
  expect(node.lines.filter(({ who }) => who === 'watcher')).toMatchObject([{ audit: 'refusal' }, { audit: 'refusal' }])
})
