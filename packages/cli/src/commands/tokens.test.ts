/** The commands against a server that answers as a node does. */
import { createHash, createPublicKey, generateKeyPairSync } from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { create, fromJsonString } from '@bufbuild/protobuf'
import { signerKeyBytes } from '@millrace/credentials'
import { type CreateIdentityRequest, CreateIdentityRequestSchema, Permission } from '@millrace/proto'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { runProgram } from '../program.ts'
import { streamTerminal } from '../terminal/terminal.ts'

interface Asked {
  readonly method: string
  readonly authorization: string | undefined
  readonly body: string
}

let asked: Asked[] = []
let revokedAccounts: readonly object[] = []
let server: Server
beforeAll(async () => {
  server = createServer(async (request, response) => {
    const method = request.url?.split('/').at(-1) ?? ''
    asked.push({ method, authorization: request.headers.authorization, body: await text(request) })
    const { body } = asked.at(-1)!
    if (body.includes('"lost"')) return void request.socket.destroy()
    if (body.includes('"taken"'))
      return void response
        .writeHead(400)
        .end('{"error":{"code":"INVALID_ARGUMENT","message":"it exists","outcome":"not_stored"}}')
    const list = { identities: IDENTITIES, usesSinceTime: '1790208000000', revokedAccounts }
    response.end(JSON.stringify(method === 'ListIdentities' ? list : {}))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
})
beforeEach(() => {
  asked = []
  revokedAccounts = []
})
afterAll(() => new Promise(resolve => server.close(resolve)))

const dir = mkdtempSync(join(tmpdir(), 'millrace-tokens-'))
afterAll(() => rmSync(dir, { recursive: true }))
const pair = generateKeyPairSync('ed25519')
const PUBLIC_PEM = String(pair.publicKey.export({ type: 'spki', format: 'pem' }))
const ACCOUNT = 'https://login.example.com/realms/company#auth0|7'
const STREAMS = ['--allow', 'stream:chats/user-7/*']

const IDENTITIES = [
  {
    name: 'billing',
    grants: [{ permission: 'PERMISSION_READ', topics: 'orders.*' }, { permission: 'PERMISSION_MONITOR' }],
    limits: { bytesPerSecond: '1048576', reads: 3 },
    createTime: '1790000000000',
    expireTime: '7258118400000',
    lastUsedDay: 20_725,
  },
  {
    name: 'chat',
    grants: [{ permission: 'PERMISSION_STREAM', topics: 'chats/*' }],
    signerKey: Buffer.from(signerKeyBytes(pair.publicKey)).toString('base64'),
    createTime: '1790300000000',
  },
  { name: 'new', grants: [], createTime: '1790300000000' },
  { name: 'ops@example', grants: [{ permission: 'PERMISSION_ADMINISTER' }], usesCertificate: true },
  { name: 'past', grants: [{ permission: 'PERMISSION_ADMINISTER' }], expireTime: '1790000000000' },
]

async function tokens(...args: string[]) {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()]
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const terminal = streamTerminal(stdout as unknown as NodeJS.WriteStream, stderr)
  const exitCode = await runProgram(['tokens', ...args, '--url', url, '--token', 'own'], terminal)
  return { exitCode, stdout: String(stdout.read() ?? ''), stderr: String(stderr.read() ?? '') }
}

/** The last request, as a node reads it. */
function askedToCreate(): CreateIdentityRequest {
  return fromJsonString(CreateIdentityRequestSchema, asked.at(-1)!.body)
}

test('a token goes to stdout alone, and only its hash to the cluster', async () => {
  const allow = ['--allow', 'read:orders.*', '--allow', 'monitor']
  const made = await tokens('create', 'billing', ...allow, '--bytes-per-second', '1MiB', '--reads', '3')
  expect(made).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('shown only now') })
  expect(made.stdout).toMatch(/^millrace_[\w-]{43}\n$/)
  const token = made.stdout.trim()
  expect(made.stderr).not.toContain(token)
  const { method, authorization } = asked.at(-1)!
  expect({ method, authorization }).toEqual({ method: 'CreateIdentity', authorization: 'Bearer own' })
  const identity = {
    name: 'billing',
    grants: [
      { permission: Permission.READ, topics: 'orders.*' },
      { permission: Permission.MONITOR, topics: '' },
    ],
    limits: { bytesPerSecond: 1_048_576n, requestsPerSecond: 0, connections: 0, reads: 3 },
    usesCertificate: false,
  }
  const tokenHash = new Uint8Array(createHash('sha256').update(token).digest())
  expect(askedToCreate()).toEqual(create(CreateIdentityRequestSchema, { identity, tokenHash }))
})

test('a token can be for one consumer group, and have an end', async () => {
  const grant = ['--allow', 'consume:orders/billing', '--allow', 'consume:*/mail.*']
  const made = await tokens('create', 'guest', ...grant, '--expires', '2200-01-01')
  expect(made).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('it ends at 2200-01-01T00:00:00.000Z') })
  expect(JSON.parse(asked.at(-1)!.body).identity).toMatchObject({
    grants: [
      { permission: 3, topics: 'orders/billing' },
      { permission: 3, topics: '*/mail.*' },
    ],
    expireTime: '7258118400000',
  })
  const before = Date.now()
  await tokens('create', 'guest', ...grant, '--expires', '90d')
  const { expireTime } = JSON.parse(asked.at(-1)!.body).identity
  expect(Number(expireTime) - 90 * 86_400_000).toBeGreaterThanOrEqual(before)
})

test.each([
  ['soon', /--expires: "soon" is neither a time such as .* nor a duration such as 90d/],
  ['2020-01-01', /--expires: 2020-01-01T00:00:00.000Z is in the past/],
  ['0d', /is in the past/],
  ['999999999999999999d', /is not a duration/],
])('the end %s is refused without asking the cluster', async (end, message) => {
  const refused = await tokens('create', 'guest', '--allow', 'monitor', '--expires', end)
  expect(refused).toMatchObject({ exitCode: 2, stdout: '', stderr: expect.stringMatching(message) })
  expect(asked).toEqual([])
})

test('with --certificate there is no token', async () => {
  expect(await tokens('create', 'ops', '--admin', '--certificate')).toMatchObject({ exitCode: 0, stdout: '' })
  expect(askedToCreate()).toMatchObject({
    identity: { grants: [{ permission: 6, topics: '' }], usesCertificate: true },
    tokenHash: new Uint8Array(),
  })
})

test('--signer sends the public key of a file that PowerShell wrote, and makes no token', async () => {
  const file = join(dir, 'chat.pub')
  writeFileSync(file, `\uFEFF${PUBLIC_PEM.replaceAll('\n', '\r\n')}`, 'utf16le')
  expect(await tokens('create', 'chat', '--signer', file, ...STREAMS)).toMatchObject({ exitCode: 0, stdout: '' })
  expect(askedToCreate()).toMatchObject({
    identity: {
      grants: [{ permission: Permission.STREAM, topics: 'chats/user-7/*' }],
      signerKey: new Uint8Array(signerKeyBytes(pair.publicKey)),
    },
    tokenHash: new Uint8Array(),
  })
})

test('--signer sends and shows no private key, whether it is in the file or in place of its name', async () => {
  const file = join(dir, 'private.pem')
  const key = String(pair.privateKey.export({ type: 'pkcs8', format: 'pem' }))
  writeFileSync(file, key)
  for (const [given, message] of [
    [file, 'has a private key'],
    [key, 'give the name of a file'],
    [join(dir, 'none'), 'cannot read the file'],
  ] as const) {
    const refused = await tokens('create', 'chat', `--signer=${given}`, ...STREAMS)
    expect(refused).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(message) })
    expect(refused.stderr).not.toContain(key.split('\n')[1])
  }
  expect(asked).toEqual([])
})

test('--new-signer writes a private key for its owner only, sends the public one, and replaces no file', async () => {
  const file = join(dir, 'new.key')
  expect(await tokens('create', 'chat', '--new-signer', file, ...STREAMS)).toMatchObject({ exitCode: 0, stdout: '' })
  const key = readFileSync(file, 'utf8')
  expect(askedToCreate().identity?.signerKey).toEqual(new Uint8Array(signerKeyBytes(createPublicKey(key))))
  expect(statSync(file).mode & 0o777).toBe(0o600)
  const again = await tokens('create', 'chat', '--new-signer', file, ...STREAMS)
  expect(again).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('exists, and is not replaced') })
  expect(readFileSync(file, 'utf8')).toBe(key)
})

test.each([
  ['taken', false],
  ['lost', true],
])('a new private key stays only if the cluster may have the signer: %s', async (name, stays) => {
  const file = join(dir, `${name}.key`)
  expect((await tokens('create', name, '--new-signer', file, ...STREAMS)).exitCode).not.toBe(0)
  expect(existsSync(file)).toBe(stays)
})

test('identities are listed, and revoked', async () => {
  const listed = await tokens('list')
  expect(listed.stdout.split('\n').map(line => line.trim().split(/ {2,}/))).toEqual([
    ['NAME', 'WITH', 'CREATED', 'ENDS', 'LAST USED', 'MAY', 'LIMITS'],
    ['billing', 'token', '2026-09-21', '2200-01-01', '2026-09-29', 'read:orders.* monitor', '1.0 MiB/s, 3 reads'],
    ['chat', 'signed tokens', '2026-09-25', 'never', 'never', 'stream:chats/*'],
    ['new', 'token', '2026-09-25', 'never', 'never'],
    ['ops@example', 'certificate', '1970-01-01', 'never', 'not since 2026-09-24T00:00Z', 'administer'],
    ['past', 'token', '1970-01-01', '2026-09-21, over', 'not since 2026-09-24T00:00Z', 'administer'],
    [''],
  ])
  expect(JSON.parse((await tokens('list', '--json')).stdout)[0]).toMatchObject({
    name: 'billing',
    grants: ['read:orders.*', 'monitor'],
    expireTime: '2200-01-01T00:00:00.000Z',
    lastUsed: '2026-09-29',
    usesKnownSince: '2026-09-24T00:00:00.000Z',
  })
  expect(JSON.parse((await tokens('list', '--json')).stdout)[1]).toMatchObject({ signerKey: PUBLIC_PEM })
  expect(await tokens('revoke', 'billing')).toMatchObject({ exitCode: 0, stderr: 'billing is revoked\n' })
  expect(asked.at(-1)).toMatchObject({ method: 'RevokeIdentity', body: '{"name":"billing"}' })
})

test('an account is revoked and readmitted, with a note on what the cluster cannot check', async () => {
  const body = JSON.stringify({ name: ACCOUNT })
  const { exitCode, stderr } = await tokens('revoke', ACCOUNT)
  expect([exitCode, asked.at(-2)]).toMatchObject([0, { method: 'RevokeIdentity', body }])
  expect(stderr).toMatch(/is revoked\n.*the claim sub.*not a user name\n.*unexpired tokens are valid again\n$/)
  expect(JSON.parse((await tokens('revoke', ACCOUNT, '--json')).stdout)).toEqual({ revoked: ACCOUNT })

  expect(await tokens('readmit', ACCOUNT)).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('unexpired') })
  expect(asked.at(-1)).toMatchObject({ method: 'ReadmitAccount', body })
  expect(JSON.parse((await tokens('readmit', ACCOUNT, '--json')).stdout)).toEqual({ readmitted: ACCOUNT })
})

test('revoking a user name fails, and names the account; one that the node has seen gets no warning', async () => {
  revokedAccounts = [{ name: ACCOUNT, likelyMeant: `${ACCOUNT}-id` }]
  expect(await tokens('revoke', ACCOUNT)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(`user name of ${ACCOUNT}-id`),
  })
  revokedAccounts = [{ name: ACCOUNT, isSeen: true }]
  expect(await tokens('revoke', ACCOUNT)).toMatchObject({
    exitCode: 0,
    stderr: expect.not.stringContaining('user name'),
  })
})

test('revoked accounts are listed below the identities, and in JSON apart from them', async () => {
  const [table, json] = [await tokens('list'), await tokens('list', '--json')]
  expect(await tokens('list', '--revoked')).toMatchObject({ stdout: '', stderr: 'no account is revoked\n' })
  revokedAccounts = [{ name: ACCOUNT, revokeTime: '1790208000000' }]
  const revokeTime = '2026-09-24T00:00:00.000Z'
  const { stdout } = await tokens('list', '--revoked')
  expect(stdout.split(/ {2,}|\n/)).toEqual(['REVOKED ACCOUNT', 'SINCE', ACCOUNT, revokeTime, ''])
  expect((await tokens('list')).stdout).toBe(`${table.stdout}\n${stdout}`)
  expect(await tokens('list', '--json')).toEqual(json)
  expect(JSON.parse((await tokens('list', '--revoked', '--json')).stdout)).toEqual([{ name: ACCOUNT, revokeTime }])
})

test.each([
  ['revoke', 'system:serviceaccount:shop:api', /nor of an account: ISSUER#SUB/],
  ['revoke', 'https://login.example.com#eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJhIn0.c2ln', /this is a token/],
  ['readmit', 'billing', /is not a name of an account: ISSUER#SUB.*tokens create/],
  ['readmit', 'eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJhIn0.c2ln', /this is a token/],
  ['create', ACCOUNT, /is not a name of an identity/],
])('%s %s is refused without asking the cluster', async (command, name, message) => {
  const refused = await tokens(command, name)
  expect(refused).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(message) })
  expect(refused.stderr).not.toContain('eyJ')
  expect(asked).toEqual([])
})

test('the last administrator is revoked only with --force', async () => {
  expect(await tokens('revoke', 'ops@example')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('ops@example is the last administrator: make another one first'),
  })
  expect(asked.map(({ method }) => method)).toEqual(['ListIdentities'])
  expect(await tokens('revoke', 'ops@example', '--force')).toMatchObject({ exitCode: 0 })
  expect(asked.at(-1)).toMatchObject({ method: 'RevokeIdentity', body: '{"name":"ops@example"}' })
})

test.each([
  ['read', /specify the topics, such as read:orders/],
  ['read:', /specify the topics/],
  ['read:*.orders', /a \* may only be the last character/],
  ['consume:orders/*.mail', /a \* may only be the last character/],
  ['read:orders/mail', /only consume can be for one consumer group, as in consume:orders\/mail/],
  ['stream:chats', /specify the topic and streams/],
  ['monitor:orders', /monitor is for the whole cluster/],
])('refuses the grant %s without asking the cluster', async (grant, message) => {
  expect(await tokens('create', 'billing', '--allow', grant)).toMatchObject({
    exitCode: 2,
    stdout: '',
    stderr: expect.stringMatching(message),
  })
  expect(asked).toEqual([])
})

test('an identity that may do nothing is refused', async () => {
  expect(await tokens('create', 'billing')).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('--allow') })
})

test('names the nearest permission', { tags: ['slow'] }, async () => {
  const { stderr } = await tokens('create', 'billing', '--allow', 'apend:orders')
  expect(stderr).toMatch(
    /there is no permission "apend"; did you mean append\? There are append, read, consume, manage/,
  )
})

test('backup is granted for the whole cluster', async () => {
  expect(await tokens('create', 'archiver', '--allow', 'backup')).toMatchObject({ exitCode: 0 })
  const { identity } = fromJsonString(CreateIdentityRequestSchema, asked.at(-1)!.body)
  expect(identity?.grants).toMatchObject([{ permission: Permission.BACKUP, topics: '' }])
  const refused = await tokens('create', 'archiver', '--allow', 'backup:orders')
  expect(refused.stderr).toContain('backup is for the whole cluster')
})
