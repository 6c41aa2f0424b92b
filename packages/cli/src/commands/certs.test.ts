import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { crc32 } from '@millrace/record'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runProgram } from '../program.ts'
import { streamTerminal } from '../terminal/terminal.ts'

let dir: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'millrace-certs-'))
})
afterEach(() => rmSync(dir, { recursive: true }))

async function certs(...args: string[]) {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()]
  const terminal = streamTerminal(stdout as unknown as NodeJS.WriteStream, stderr)
  const exitCode = await runProgram(['certs', ...args], terminal)
  return { exitCode, stdout: String(stdout.read() ?? ''), stderr: String(stderr.read() ?? '') }
}

const create = (what: string, ...args: string[]) =>
  certs(`create-${what}`, ...args, '--out', dir, ...(what === 'ca' ? [] : ['--ca-dir', dir]))
const read = (name: string): string => readFileSync(join(dir, name), 'utf8')

test('a CA signs for nodes and clients, and only its owner reads the keys', async () => {
  expect(await create('ca', '--cluster-id', 'orders')).toMatchObject({ exitCode: 0, stdout: 'orders\n' })
  const node = await create('node', '2', '--host', 'n2.example,10.0.0.2', '--days', '30')
  expect(node).toMatchObject({ exitCode: 0, stdout: '', stderr: expect.stringContaining('node 2 of cluster orders') })
  expect((await create('client', 'billing@example')).exitCode).toBe(0)
  expect(readdirSync(dir).toSorted()).toEqual([
    'billing@example.crt',
    'billing@example.key',
    'ca.crt',
    'ca.key',
    'node-2.crt',
    'node-2.key',
  ])
  for (const name of ['ca', 'node-2', 'billing@example'])
    expect(statSync(join(dir, `${name}.key`)).mode & 0o777, name).toBe(0o600)

  const shown = await certs('show', '--json', join(dir, 'node-2.crt'), join(dir, 'billing@example.crt'))
  expect(JSON.parse(shown.stdout)).toMatchObject([
    {
      owner: 'node 2 of cluster orders',
      clusterId: 'orders',
      node: 2,
      hosts: ['n2.example', '10.0.0.2', 'localhost', '127.0.0.1', '0:0:0:0:0:0:0:1'],
      issuer: 'Millrace CA orders',
    },
    { owner: 'client billing@example', client: 'billing@example', node: null, hosts: [] },
  ])
  expect((await certs('show', join(dir, 'node-2.crt'))).stdout).toMatch(/valid until {2}\d{4}-\d\d-\d\d \(30 days\)/)
  const saved = join(dir, 'saved-by-an-editor.crt')
  writeFileSync(saved, Buffer.from(`\uFEFF${readFileSync(join(dir, 'node-2.crt'), 'utf8')}`, 'utf16le'))
  expect((await certs('show', saved)).stdout).toContain('node 2 of cluster')
})

test('a new id is that of the founding nodes', { tags: ['slow'] }, async () => {
  const clusterId = (await create('ca', '--nodes', '2')).stdout.trim()
  expect(clusterId.split('~')[1]).toBe(crc32(Buffer.from('1,2')).toString(16).padStart(8, '0'))
})

test('a CA is never replaced, and another certificate only by one of the same owner', async () => {
  await create('ca', '--cluster-id', 'orders')
  const ca = read('ca.key')
  expect(await create('ca')).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('ca.crt exists') })
  expect(await create('client', 'ca', '--force')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('ca.crt does not belong to client ca, and is not replaced'),
  })
  rmSync(join(dir, 'ca.crt'))
  expect((await create('ca')).exitCode).toBe(2)
  expect(read('ca.key')).toBe(ca)
})

test('a certificate is renewed with --force', async () => {
  await create('ca', '--cluster-id', 'orders')
  await create('node', '1', '--host', 'old.example')
  const before = read('node-1.key')
  expect(await create('node', '1', '--host', 'new.example')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('--force replaces it'),
  })
  expect(read('node-1.key')).toBe(before)
  expect((await create('node', '1', '--host', 'new.example', '--force')).exitCode).toBe(0)
  expect(read('node-1.key')).not.toBe(before)
  expect((await certs('show', join(dir, 'node-1.crt'))).stdout).toContain('new.example')
  expect(statSync(join(dir, 'node-1.key')).mode & 0o777).toBe(0o600)
})

test('without a CA, or with one that is damaged, nothing is written', async () => {
  expect(await create('client', 'billing')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('millrace certs create-ca makes a CA'),
  })
  await create('ca')
  writeFileSync(join(dir, 'ca.key'), 'nonsense')
  expect(await create('client', 'billing')).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('not PEM') })
  expect(readdirSync(dir)).toHaveLength(2)
})

test.each([
  [['create-node', '1', '--host', 'https://n1:7070'], /--host: "https:\/\/n1:7070" is not a host name or IP address/],
  [['create-node', '1'], /required option '--host <NAMES>' not specified/],
  [['create-client', '../billing'], /NAME: "\.\.\/billing" is not a name of an identity/],
  [['create-ca', '--cluster-id', 'my orders'], /--cluster-id: "my orders" is not 1 to 64 printable/],
  [['show', '/no/such/file'], /cannot read \/no\/such\/file/],
  [['show', import.meta.filename], /is not PEM text/],
])('refuses %j', async (args, message) => {
  expect(await certs(...args)).toMatchObject({ exitCode: 2, stdout: '', stderr: expect.stringMatching(message) })
})
