import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspect } from 'node:util'
import * as v from 'valibot'
import { describe, expect, test } from 'vitest'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { StartError } from '../support/start-error.ts'
import { formatDuration, formatSize, parseDuration, parseSize } from '../text/quantity.ts'
import { formatAddress, isLoopbackHost, parseAddress } from './address.ts'
import { loadConfig } from './load-config.ts'
import { nearestName } from './nearest-name.ts'
import { checkPlaintext } from './plaintext.ts'
import { SETTINGS } from './settings.ts'

function file(text: string, name = 'millrace.yaml'): string {
  const path = join(temporaryFolder(), name)
  writeFileSync(path, text)
  return path
}

function refusal(run: () => unknown): StartError {
  try {
    run()
  } catch (error) {
    if (error instanceof StartError) return error
    throw error
  }
  throw new Error('was not refused')
}

describe('sources', () => {
  test('the defaults describe a node on loopback', () => {
    const config = loadConfig()
    expect(config.listen).toEqual({
      client: '127.0.0.1:7070',
      peer: '127.0.0.1:7080',
      admin: '127.0.0.1:7090',
      kafka: '',
      plaintext: false,
    })
    expect(config.storage.segmentBytesMax).toBe(134_217_728)
  })

  test('variables take precedence over the file, and flags over both', () => {
    const path = file('node: 2\nlisten:\n  client: 127.0.0.1:1\n  admin: 127.0.0.1:1\n  peer: 127.0.0.1:1\n')
    const config = loadConfig({
      file: path,
      env: { MILLRACE_LISTEN_ADMIN: '127.0.0.1:2', MILLRACE_LISTEN_PEER: '127.0.0.1:2', HOME: '/' },
      flags: { 'listen.peer': '127.0.0.1:3', 'listen.client': undefined },
    })
    expect(config.node).toBe(2)
    expect(config.listen).toMatchObject({ client: '127.0.0.1:1', admin: '127.0.0.1:2', peer: '127.0.0.1:3' })
  })

  test('the file may be JSON, and MILLRACE_CONFIG may name it', () => {
    const path = file('{"limits":{"readBufferBytesMax":"2MiB"},"shutdownMs":"5s"}', 'millrace.json')
    const config = loadConfig({ env: { MILLRACE_CONFIG: path } })
    expect(config.limits.readBufferBytesMax).toBe(2_097_152)
    expect(config.shutdownMs).toBe(5_000)
  })

  test('a file may be UTF-16, as saved by Windows', () => {
    const path = file('')
    writeFileSync(path, Buffer.from('\ufeffnode: 2\r\nlog:\r\n  level: warn\r\n', 'utf16le'))
    expect(loadConfig({ file: path })).toMatchObject({ node: 2, log: { level: 'warn' } })
  })

  test('a file may have CR line ends', () => {
    expect(loadConfig({ file: file('# node two\rnode: 2\rlog:\r  level: warn\r') })).toMatchObject({
      node: 2,
      log: { level: 'warn' },
    })
  })

  test('a file in another encoding is refused, which is named', () => {
    const path = file('')
    writeFileSync(path, Buffer.from('dataDir: /srv/müller\n', 'latin1'))
    expect(refusal(() => loadConfig({ file: path })).message).toContain(
      'is not UTF-8 but probably windows-1252, which reads "müller"; save it as UTF-8',
    )
  })

  test('a data folder that was made with a line end in its name is found again', () => {
    const folder = temporaryFolder()
    const named = join(folder, 'data\r')
    expect(loadConfig({ env: { MILLRACE_DATA_DIR: named } }).dataDir).toBe(join(folder, 'data'))
    mkdirSync(named)
    expect(loadConfig({ env: { MILLRACE_DATA_DIR: named } }).dataDir).toBe(named)
  })

  test('a flag may end as Windows ends lines, unless it names an existing data folder', () => {
    const dataDir = join(temporaryFolder(), 'data')
    const sources = { file: `${file('node: 2\n')}\r`, flags: { dataDir: `${dataDir}\r`, 'log.level': 'warn\r' } }
    expect(loadConfig(sources)).toMatchObject({ node: 2, dataDir, log: { level: 'warn' } })
    mkdirSync(`${dataDir}\r`)
    expect(loadConfig(sources).dataDir).toBe(`${dataDir}\r`)
  })

  test('a variable may end as Windows ends lines, and be in quotes', () => {
    const path = file('node: 2\n')
    const env = {
      MILLRACE_CONFIG: `${path}\r`,
      MILLRACE_DATA_DIR: '"/srv/my data"\r',
      MILLRACE_LISTEN_CLIENT: '127.0.0.1:1\r\n',
      MILLRACE_AUTH_ENABLED: 'True\r',
      MILLRACE_SHUTDOWN_MS: "'7s'",
    }
    expect(loadConfig({ env })).toMatchObject({
      node: 2,
      dataDir: '/srv/my data',
      listen: { client: '127.0.0.1:1' },
      auth: { enabled: true },
      shutdownMs: 7_000,
    })
  })

  test.each(['true', 'True', 'TRUE', 'yes', 'on', '1', 1, true])('%j is true', value => {
    expect(loadConfig({ flags: { 'auth.enabled': value } }).auth.enabled).toBe(true)
  })
  test.each(['false', 'False', 'no', 'off', '0', 0, false])('%j is false', value => {
    expect(loadConfig({ flags: { 'metrics.oldNames': value } }).metrics.oldNames).toBe(false)
  })

  test('origins count as browsers send them', () => {
    const origins = 'https://Shop.Example:443, http://localhost:5173/, HTTP://a.example:80,'
    const { allowedOrigins } = loadConfig({ env: { MILLRACE_HTTP_ALLOWED_ORIGINS: origins } }).http
    expect(allowedOrigins).toEqual(['https://shop.example', 'http://localhost:5173', 'http://a.example'])
  })

  test('cluster.nodes is a list in a file, and JSON in a variable', () => {
    const nodes = [{ node: 1, clientUrl: 'http://127.0.0.1:7070', peerAddress: '127.0.0.1:7080' }]
    expect(loadConfig({ env: { MILLRACE_CLUSTER_NODES: JSON.stringify(nodes) } }).cluster.nodes).toEqual(nodes)
    const path = file(`cluster:\n  nodes:\n    - ${JSON.stringify(nodes[0])}\n`)
    expect(loadConfig({ file: path }).cluster.nodes).toEqual(nodes)
  })
})

describe('an invalid setting', () => {
  test.each([
    ['a misspelt name', 'listen:\n  cleint: 127.0.0.1:1\n', /listen\.cleint: did you mean listen\.client\?/],
    ['a name in the wrong place', 'client: 127.0.0.1:1\n', /unknown setting .*client/],
    [
      'a value of the wrong form',
      'storage:\n  segmentBytesMax: 12 parsecs\n',
      /storage\.segmentBytesMax: must be a size/,
    ],
    ['a value below its limit', 'shutdownMs: 1ms\n', /shutdownMs: must be at least 100ms/],
    ['a value above its limit', 'snapshots:\n  chunkBytes: 9MiB\n', /snapshots\.chunkBytes: must be at most 8MiB/],
    ['two values that do not go together', 'raft:\n  heartbeatMs: 1s\n', /electionTimeoutMinMs.*twice/],
    ['a port out of range', 'listen:\n  client: 127.0.0.1:70700\n', /listen\.client: must be host:port/],
    [
      'an origin with a path',
      'http:\n  allowedOrigins: [http://a.example/x]\n',
      /allowedOrigins at 0: must be an origin/,
    ],
    [
      'a host with a port',
      'http:\n  allowedHosts: a.example:80\n',
      /allowedHosts at 0: must be a host name without port/,
    ],
    ['a word for a boolean', 'auth:\n  enabled: maybe\n', /auth\.enabled: must be true or false, not "maybe"/],
    [
      'two nodes with one number',
      'cluster:\n  nodes: [{node: 1, clientUrl: "http://a", peerAddress: "a:1"}, {node: 1, clientUrl: "http://b", peerAddress: "b:1"}]\n',
      /same node twice/,
    ],
    ['a section that is a list', 'listen: [1]\n', /listen/],
    ['a file that is not YAML', 'a: [', /cannot read the config file/],
    ['a file that is a list', '- 1\n', /must be a map/],
  ])('%s', (_what, text, message) => {
    const error = refusal(() => loadConfig({ file: file(text) }))
    expect(error.code).toBe('CONFIG_INVALID')
    expect(error.message).toMatch(message)
    expect(error.message).not.toContain('\n')
  })

  test('an unknown variable is reported with the nearest valid name', () => {
    const error = refusal(() => loadConfig({ env: { MILLRACE_LISTEN_CLEINT: 'x' } }))
    expect(error.message).toContain('did you mean MILLRACE_LISTEN_CLIENT?')
  })

  test('a missing file is reported', () => {
    expect(refusal(() => loadConfig({ file: '/nowhere/millrace.yaml' })).code).toBe('CONFIG_INVALID')
  })
})

test('a key in the wrong place is not shown', () => {
  const line = 'MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgc2VjcmV0c2VjcmV0'
  const pem = `-----BEGIN PRIVATE KEY-----\n${line}\n-----END PRIVATE KEY-----\n`
  const files = [
    `tls:\n  key: |\n${pem}`,
    `tls:\n  key: [${line}]\n`,
    `${line}: 1\n`,
    `tls:\n  ${line}: 1\n`,
    `listen:\n  client: ${line}\n`,
  ]
  const given = [
    ...files.map(text => ({ file: file(text) })),
    { env: { MILLRACE_TLS_MODE: pem } },
    { flags: { 'log.level': `millrace_${line.slice(0, 43)}` } },
  ]
  for (const sources of given) {
    const error = refusal(() => loadConfig(sources))
    expect(error.code).toBe('CONFIG_INVALID')
    expect(inspect(error, { depth: 9 })).not.toContain(line.slice(10, 30))
  }
})

describe('a listener that is open to the network', () => {
  const FILES = { 'tls.cert': 'cert', 'tls.key': 'key', 'tls.ca': 'ca' }
  const check = (flags: object) => checkPlaintext(loadConfig({ flags: { ...flags } }))

  test('is refused without TLS and authentication, with the settings to add', () => {
    for (const address of ['0.0.0.0:7070', '[::]:7070', '192.168.1.2:7070', 'db.example:7070']) {
      for (const name of ['client', 'peer', 'admin']) {
        const error = refusal(() => check({ [`listen.${name}`]: address }))
        expect(error.code).toBe('PLAINTEXT_REFUSED')
        expect(error.message).toContain(`listen.${name}`)
        expect(error.message).toContain('add tls.cert: FILE, tls.key: FILE, tls.ca: FILE')
        expect(error.message.includes('auth.enabled: true')).toBe(name !== 'peer')
        expect(error.message).toContain('listen.plaintext: true')
      }
    }
    const client = { 'listen.client': '0.0.0.0:7070' }
    expect(refusal(() => check({ ...client, ...FILES })).message).toContain(
      'without authentication: add auth.enabled: true;',
    )
    expect(refusal(() => check({ ...client, ...FILES, 'auth.enabled': true, 'tls.mode': 'dial' })).message).toContain(
      'without encryption: add tls.mode: require;',
    )
  })

  test('is allowed with them, for nodes also without auth.enabled', () => {
    const all = { 'listen.client': '0.0.0.0:1', 'listen.peer': '0.0.0.0:2', 'listen.admin': '0.0.0.0:3' }
    expect(check({ ...all, ...FILES, 'auth.enabled': true })).toEqual([])
    expect(check({ 'listen.peer': '0.0.0.0:2', ...FILES })).toEqual([])
  })

  test('causes a warning at every start that says what is missing, if listen.plaintext is true', () => {
    const open = { 'listen.client': '0.0.0.0:7070', 'listen.peer': '0.0.0.0:7080', 'listen.plaintext': true }
    expect(check(open)).toEqual([
      expect.stringMatching(/listen.client 0.0.0.0:7070 .* without encryption or authentication/),
      expect.stringMatching(/listen.peer 0.0.0.0:7080 .* without encryption or authentication/),
    ])
    expect(check({ ...open, ...FILES })).toEqual([
      expect.stringContaining('7070 is open to the network without authentication'),
    ])
    expect(check({ 'listen.plaintext': true, 'listen.client': 'localhost:1', 'listen.peer': '[::1]:1' })).toEqual([])
  })
})

describe('settings of TLS and authentication that do not fit together are refused', () => {
  const FILES = { 'tls.cert': 'cert', 'tls.key': 'key', 'tls.ca': 'ca' }
  const nodes = [1, 2].map(node => ({ node, clientUrl: `http://127.0.0.1:${node}`, peerAddress: `127.0.0.1:${node}` }))
  const several = { 'auth.enabled': true, 'cluster.nodes': nodes }

  test.each([
    ['a missing key', { 'tls.cert': 'cert', 'tls.ca': 'ca' }, 'tls.key is missing'],
    ['a missing certificate', { 'tls.ca': 'ca' }, 'tls.cert and tls.key are missing'],
    ['a mode without a certificate', { 'tls.mode': 'require' }, 'add tls.cert, tls.key and tls.ca'],
    ['authentication of several nodes without certificates', several, 'add tls.cert, tls.key and tls.ca'],
    [
      'authentication of nodes that call without TLS',
      { ...several, ...FILES, 'tls.mode': 'accept' },
      'dial or require',
    ],
  ])('%s', (_, flags, text) => {
    const error = refusal(() => loadConfig({ flags }))
    expect(error.code).toBe('CONFIG_INVALID')
    expect(error.message).toContain(text)
  })

  test('and others are not', () => {
    expect(loadConfig({ flags: { ...several, ...FILES, 'tls.mode': 'dial' } }).tls.mode).toBe('dial')
    expect(loadConfig({ flags: { 'auth.enabled': true } }).auth.enabled).toBe(true)
  })
})

test('parses and formats quantities', () => {
  expect(['128MiB', '1.5KiB', '2 GB', '7', 12].map(parseSize)).toEqual([134_217_728, 1_536, 2e9, 7, 12])
  expect(['1.1GiB', '0.7B'].map(parseSize)).toEqual([1_181_116_006, 1])
  expect(['1x', '-1', '', 'MiB', '99999TB', 'Infinity', Number.NaN].map(parseSize)).toEqual(Array(7).fill(undefined))
  expect(['7d', '1.5s', '150ms', 20, '60d', '1w'].map(parseDuration)).toEqual([
    604_800_000, 1_500, 150, 20, 5_184_000_000, 604_800_000,
  ])
  expect([formatSize(134_217_728), formatSize(1_000), formatSize(0)]).toEqual(['128MiB', '1000B', '0B'])
  expect([formatDuration(604_800_000), formatDuration(1_500)]).toEqual(['7d', '1500ms'])
})

test('parses and formats addresses', () => {
  for (const text of ['127.0.0.1:7070', '[::1]:0', 'localhost:65535']) {
    expect(formatAddress(parseAddress(text)!)).toBe(text)
  }
  for (const text of ['7070', ':7070', '::1:7070', 'a b:1', '[::g]:1', 'a:65536'])
    expect(parseAddress(text)).toBeUndefined()
  expect(['localhost', 'a.localhost', '127.9.9.9', '::1', '::ffff:127.0.0.1'].every(isLoopbackHost)).toBe(true)
  expect(['0.0.0.0', '::', 'localhost.evil.example', '128.0.0.1', '127.evil.example'].some(isLoopbackHost)).toBe(false)
})

test('suggests a similar name only', () => {
  expect(nearestName('shutdownMS', ['shutdownMs', 'node'])).toBe('shutdownMs')
  expect(nearestName('zzz', ['shutdownMs', 'node'])).toBeUndefined()
})

describe('docs/reference/settings.md', () => {
  const page = readFileSync(new URL('../../../../../docs/reference/settings.md', import.meta.url), 'utf8')
  const rows = [...page.matchAll(/^\| `([\w.]+)` \| (\S+) \| (.*?) ?\| (.+) \|$/gm)].map(([, ...cells]) => cells)

  test('has a row for every setting, in the order of the table, and no other', () => {
    const expected = SETTINGS.map(({ name, defaultText, meaning }) => [name, defaultText, meaning])
    expect(rows.map(([name, fallback, , meaning]) => [name, fallback, meaning])).toEqual(expected)
  })

  test.each(rows.filter(([, , range]) => range !== ''))('%s: the range is what a start accepts', (name, _, range) => {
    const { schema } = SETTINGS.find(setting => setting.name === name)!
    const accepts = (value: string | number): boolean => v.safeParse(schema, value).success
    const [, least, most] = /^(?:from )?(\w+)(?: to (\w+))?$/.exec(range!)!
    const numberOf = (text: string): number => parseDuration(text) ?? parseSize(text)!
    expect([accepts(least!), accepts(numberOf(least!) - 1)]).toEqual([true, false])
    if (most !== undefined) expect([accepts(most), accepts(numberOf(most) + 1)]).toEqual([true, false])
  })

  test('and NodeConfig name the same settings', () => {
    const source = readFileSync(new URL('./node-config.ts', import.meta.url), 'utf8')
    for (const { name } of SETTINGS) expect(source).toContain(`${name.split('.').at(-1)}:`)
    expect(Object.keys(loadConfig()).toSorted()).toEqual(
      [...new Set(SETTINGS.map(({ name }) => name.split('.')[0]!))].toSorted(),
    )
  })

  test('shows an example that loads', () => {
    const example = /```yaml\n([\s\S]*?)```/.exec(page)![1]!
    expect(loadConfig({ file: file(example) }).node).toBe(1)
  })
})
