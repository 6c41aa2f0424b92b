// @module-tag slow
/**
 * Measures who may do what: every call and route of every listener, by callers of each kind. The result is
 * docs/reference/permission-table.md; `vitest -u` writes it after a change.
 */
import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { request as httpsRequest } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ConnectionOptions, connect } from 'node:tls'
import { create, type DescMethod, toBinary } from '@bufbuild/protobuf'
import { Code, ConnectError, createClient, type Transport } from '@connectrpc/connect'
import { createConnectTransport, createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node'
import {
  createAuthority,
  createClientCertificate,
  createNodeCertificate,
  type Issued,
  openAuthority,
} from '@millrace/certificates'
import { allowLateIteration } from '@millrace/connect-stream'
import { Credentials, hashToken, newToken, signerKeyBytes } from '@millrace/credentials'
import { signStreamToken } from '@millrace/credentials/sign-stream-token'
import { APIS, type Api, KafkaError } from '@millrace/kafka'
import { ProtocolClient } from '@millrace/kafka/testing'
import {
  AccessService,
  BackupService,
  ClusterService,
  ConsoleService,
  ErasureService,
  ErrorDetailSchema,
  FlowService,
  GroupService,
  LogService,
  PeerService,
  Permission,
  RebuildService,
  ResultService,
  StreamService,
  TopicService,
} from '@millrace/proto'
import { freePorts } from '@millrace/raft-node/testing'
import { FEATURE_LEVEL } from '@millrace/record'
import { TestProvider } from '@millrace/test-provider'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { needOf } from '../access/needs.ts'
import { loadConfig } from '../base/config/load-config.ts'
import { initNode } from '../node/init-node.ts'
import type { RunningNode } from '../node/running-node.ts'
import { serveNode } from '../node/serve-node.ts'
import { ROUTES } from '../ports/http/routes/route-table.ts'
import { KAFKA_REQUESTS, type KafkaCallName, TOPIC } from '../testing/kafka-needs.ts'

const CALLERS = [
  'nobody',
  'wrong token',
  'wrong certificate',
  'without the permission',
  'with it',
  'a node',
  'only stream',
  'signed token',
  'account of no line',
] as const
type CallerName = (typeof CALLERS)[number]
/** These are measured a second time, with tokens of a provider. */
const WITH_TOKENS: readonly CallerName[] = ['wrong token', 'without the permission', 'with it', 'only stream']
type Outcome = 'yes' | '401' | '403' | 'refused'

const STREAM = 'stream'
const { APPEND, READ, CONSUME, MANAGE, MONITOR, ADMINISTER } = Permission
/** What each permission is granted for. */
const GRANTS = new Map<Permission, string>([
  [APPEND, '*'],
  [READ, '*'],
  [CONSUME, '*'],
  [MANAGE, '*'],
  [MONITOR, ''],
  [Permission.BACKUP, ''],
  [ADMINISTER, ''],
  [Permission.STREAM, '*/*'],
])

const ca = await createAuthority('table', 10)
const authority = await openAuthority(ca)
const own = await createNodeCertificate(authority, { node: 1, hosts: ['127.0.0.1'] }, 5)
const other = await createNodeCertificate(authority, { node: 2, hosts: ['127.0.0.1'] }, 5)
const stranger = await createClientCertificate(await openAuthority(await createAuthority('other', 10)), 'x', 5)
const provider = await TestProvider.start({ lifetimeSeconds: 3600 })

interface Tokens {
  /** By the permission that each has, and no other. */
  readonly only: Map<Permission, string>
  readonly wrong: () => string
}
const ofIdentities: Tokens = { only: new Map(), wrong: newToken }
const ofAccounts: Tokens = {
  only: new Map(),
  wrong: () => provider.token({ role: nameOf(ADMINISTER), aud: 'another' }),
}
/** For writing {@link STREAM}. The signer may also read its topic and append to it. */
let signedToken = ''
let node: RunningNode
let peerUrl = ''
const dir = mkdtempSync(join(tmpdir(), 'millrace-table-'))

beforeAll(async () => {
  for (const [name, text] of Object.entries({ ca: ca.cert, cert: own.cert, key: own.key })) {
    writeFileSync(join(dir, name), text)
  }
  const [peerPort] = await freePorts(1)
  peerUrl = `https://127.0.0.1:${peerPort}`
  const permissions = Array.from(GRANTS, ([permission, topics]) => {
    const role = nameOf(permission)
    return { when: { role }, allow: [topics === '' ? role : `${role}:${topics}`] }
  })
  const config = loadConfig({
    flags: {
      dataDir: join(dir, 'data'),
      'listen.client': '127.0.0.1:0',
      'listen.admin': '127.0.0.1:0',
      'listen.kafka': '127.0.0.1:0',
      'listen.peer': `127.0.0.1:${peerPort}`,
      'tls.ca': join(dir, 'ca'),
      'tls.cert': join(dir, 'cert'),
      'tls.key': join(dir, 'key'),
      'auth.enabled': true,
      'auth.openid': { issuer: provider.issuer, audience: 'millrace', clientId: 'millrace', permissions },
      'log.level': 'silent',
    },
  })
  const { adminToken } = await initNode(config)
  node = await serveNode(config, {
    onFatal: error => {
      throw error
    },
  })
  await node.checksTokens
  const identities = createClient(AccessService, transport(createConnectTransport, { token: adminToken }))
  for (const [permission, topics] of GRANTS) {
    const token = newToken()
    const identity = { name: `only-${permission}`, grants: [{ permission, topics }] }
    await identities.createIdentity({ identity, tokenHash: hashToken(token) })
    ofIdentities.only.set(permission, token)
    ofAccounts.only.set(permission, provider.token({ role: nameOf(permission) }))
  }
  const { privateKey: key, publicKey } = generateKeyPairSync('ed25519')
  const grants = [READ, APPEND].map(permission => ({ permission, topics: '*' }))
  await identities.createIdentity({ identity: { name: 'signer', grants, signerKey: signerKeyBytes(publicKey) } })
  signedToken = await signStreamToken({ key, signer: 'signer', topic: TOPIC, prefix: STREAM, allow: 'write' })
})
afterAll(async () => {
  await node?.close()
  await provider.close()
  rmSync(dir, { recursive: true })
})

interface Sent {
  readonly token?: string | undefined
  /** Failed logins of an address are slowed down, so each has its own. */
  readonly localAddress?: string
  readonly certificate?: Issued
  readonly accepts?: string | undefined
}

/** What a caller of each kind sends. */
function sentBy(caller: CallerName, need: Permission, { only, wrong }: Tokens): Sent {
  switch (caller) {
    case 'nobody':
      return {}
    case 'wrong token':
      return { token: wrong(), localAddress: anotherAddress() }
    case 'wrong certificate':
      return { certificate: stranger, localAddress: anotherAddress() }
    case 'without the permission':
      return { token: only.get(need === Permission.KNOW_TOPIC ? MONITOR : anotherThan(need)) }
    case 'with it':
      return { token: only.get(need) ?? only.get(READ) }
    case 'a node':
      return { certificate: own }
    case 'only stream':
      return { token: only.get(Permission.STREAM) }
    case 'signed token':
      return { token: signedToken }
    case 'account of no line':
      return { token: provider.token({ role: 'guest' }) }
  }
}

let addresses = 0

function anotherAddress(): string {
  addresses++
  return `127.1.${addresses >> 8}.${addresses & 255}`
}

/** A permission that does not include the one that is needed. */
function anotherThan(need: Permission): Permission {
  if (need >= Permission.NODE) return ADMINISTER
  return need === READ ? APPEND : READ
}

type MakeTransport = typeof createConnectTransport | typeof createGrpcTransport

/** Over TLS, connect-node needs the same workaround as the SDK. */
class Sessions extends Http2SessionManager {
  override async request(...request: Parameters<Http2SessionManager['request']>) {
    return allowLateIteration(await super.request(...request))
  }
}

function transport(
  make: MakeTransport,
  { token, certificate, localAddress }: Sent,
  baseUrl = node.url,
  httpVersion = '2',
): Transport {
  const nodeOptions = { ca: ca.cert, ...certificate, ...(localAddress !== undefined && { localAddress }) }
  return make({
    baseUrl,
    httpVersion: httpVersion as '2',
    // Otherwise hundreds of unauthenticated connections stay open, and the node evicts one that is in use.
    sessionManager: new Sessions(baseUrl, { idleConnectionTimeoutMs: 1_000 }, nodeOptions),
    nodeOptions,
    interceptors: [
      next => request => {
        if (token !== undefined) request.header.set('authorization', `Bearer ${token}`)
        return next(request)
      },
    ],
  })
}

const clientTransports = new Map<string, Transport>()

/** Returns the same transport for the same credentials and address, since a TLS handshake costs far more than a call. */
function clientTransport(make: MakeTransport, sent: Sent, httpVersion = '2'): Transport {
  const key = JSON.stringify([make.name, sent, httpVersion])
  if (!clientTransports.has(key)) clientTransports.set(key, transport(make, sent, node.url, httpVersion))
  return clientTransports.get(key)!
}

const STREAM_APPEND = StreamService.method.appendToStream.input

const REQUESTS: Readonly<Record<string, Record<string, unknown>>> = {
  JoinCluster: { node: 1 },
  AppendStream: { id: 1n, topic: TOPIC },
  AppendToStreams: {
    calls: [{ request: toBinary(STREAM_APPEND, create(STREAM_APPEND, { topic: TOPIC, stream: STREAM })) }],
  },
}

/** As every message between nodes begins. */
const HELLO = {
  clusterId: 'table',
  fromNode: 2,
  toNode: 1,
  incarnation: 1n,
  protocolMin: 1,
  protocolMax: FEATURE_LEVEL,
}

/** The first message that says what became of the call, or its error. */
async function call(method: DescMethod, way: Transport): Promise<Outcome> {
  const named = {
    topic: TOPIC,
    ...(method.parent.name === 'TopicService' && { name: TOPIC }),
    ...(method.parent === StreamService && { stream: STREAM }),
  }
  const fields = method.parent === PeerService ? { hello: HELLO } : (REQUESTS[method.name] ?? named)
  const request = create(method.input, fields as Record<string, unknown>)
  const over = new AbortController()
  const { signal } = over
  try {
    if (method.methodKind === 'unary') await way.unary(method as never, signal, undefined, undefined, request)
    else {
      const { message } = await way.stream(method as never, signal, undefined, undefined, once(request))
      for await (const answer of message) {
        const { results, answers } = answer as {
          results?: readonly { result: { value: { code?: string } } }[]
          answers?: readonly { error?: { code: string } }[]
        }
        const codes = results?.map(({ result }) => result.value.code) ?? answers?.map(({ error }) => error?.code)
        if (codes === undefined) break
        if (codes.length > 0) return codes[0] === 'PERMISSION_DENIED' ? '403' : 'yes'
      }
    }
    return 'yes'
  } catch (error) {
    return outcomeOf(ConnectError.from(error), method.parent === PeerService)
  } finally {
    over.abort()
  }
}

async function* once<T>(message: T): AsyncGenerator<T> {
  yield message
}

function outcomeOf(error: ConnectError, isPeer: boolean): Outcome {
  if (error.code === Code.Unauthenticated) return '401'
  if (error.code === Code.PermissionDenied) return '403'
  // Anything else must come from the call itself.
  if (error.findDetails(ErrorDetailSchema).length > 0) return 'yes'
  // Nodes refuse a stranger so, with the reason.
  if (isPeer && error.code === Code.FailedPrecondition) return 'refused'
  throw error
}

function fetchStatus(url: string, method: string, sent: Sent): Promise<number> {
  const credentials = new Credentials({
    material: () => ({ ca: ca.cert, ...sent.certificate }),
    token: () => sent.token,
  })
  return new Promise((resolve, reject) => {
    const request = httpsRequest(url, {
      method,
      agent: credentials.agent(url, { localAddress: sent.localAddress }),
      headers: { ...credentials.headers, ...(sent.accepts !== undefined && { accept: sent.accepts }) },
    })
    request.on('error', reject)
    request.on('response', response => {
      response.destroy()
      resolve(response.statusCode ?? 0)
    })
    const named = url.endsWith('/v1/records') ? { records: [{ topic: TOPIC, value: 1 }] } : { name: TOPIC }
    const bodies: Readonly<Record<string, string>> = { POST: JSON.stringify(named), PATCH: '{}' }
    request.end(bodies[method])
  })
}

async function route(url: string, method: string, sent: Sent): Promise<Outcome> {
  const status = await fetchStatus(url, method, sent)
  return status === 401 || status === 403 ? `${status}` : 'yes'
}

const DENIED: ReadonlySet<unknown> = new Set([
  KafkaError.TOPIC_AUTHORIZATION_FAILED,
  KafkaError.GROUP_AUTHORIZATION_FAILED,
  KafkaError.CLUSTER_AUTHORIZATION_FAILED,
])

async function kafkaCall(api: Api, request: object, version: number | undefined, sent: Sent): Promise<Outcome> {
  const { token, certificate, localAddress } = sent
  const [host = '', port] = node.kafka.split(':')
  const from = localAddress === undefined ? {} : { localAddress }
  const socket = connect({ host, port: Number(port), ca: ca.cert, ...certificate, ...from } as ConnectionOptions)
  const client = new ProtocolClient(socket)
  try {
    if (token !== undefined) {
      await client.ask(APIS.saslHandshake, { mechanism: 'PLAIN' })
      const answer = await client.ask(APIS.saslAuthenticate, { authBytes: Buffer.from(`\0x\0${token}`) })
      if (answer.errorCode === KafkaError.SASL_AUTHENTICATION_FAILED) return '401'
    }
    const text = JSON.stringify(await client.ask(api, request, version))
    const codes = [...text.matchAll(/"\w*errorCode":(\d+)/gi)].map(([, code]) => Number(code))
    return codes.some(code => DENIED.has(code)) ? '403' : 'yes'
  } catch {
    // The protocol has no other answer for somebody whom nobody knows.
    return '401'
  } finally {
    socket.destroy()
  }
}

interface Row {
  readonly listener: string
  readonly call: string
  readonly needs: string
  readonly outcomes: readonly Outcome[]
}

type Measure = (sent: Sent) => Promise<Outcome>

async function outcomesOf(
  callers: readonly CallerName[],
  tokens: Tokens,
  need: Permission | undefined,
  measure: Measure,
): Promise<Outcome[]> {
  const outcomes: Outcome[] = []
  for (const caller of callers) outcomes.push(await measure(sentBy(caller, need ?? Permission.KNOWN, tokens)))
  return outcomes
}

async function row(listener: string, name: string, need: Permission | undefined, measure: Measure): Promise<Row> {
  const outcomes = await outcomesOf(CALLERS, ofIdentities, need, measure)
  const withTokens = WITH_TOKENS.map(caller => outcomes[CALLERS.indexOf(caller)])
  expect(await outcomesOf(WITH_TOKENS, ofAccounts, need, measure), `${name} by accounts`).toEqual(withTokens)
  return { listener, call: name, needs: need === undefined ? '' : nameOf(need), outcomes }
}

const NAMES = new Map<Permission, string>(
  Object.entries(Permission).map(([name, value]) => [value, name.toLowerCase().replace('_', ' ')]),
)
const nameOf = (need: Permission): string => NAMES.get(need)!

const rpcRows = new Map<DescMethod, Promise<Row>>()

/** Measures a method over Connect once for all tests, since each measurement takes several TLS handshakes. */
function rpcRow(method: DescMethod): Promise<Row> {
  const measure: Measure = sent => call(method, clientTransport(createConnectTransport, sent))
  const name = `${method.parent.name}/${method.name}`
  if (!rpcRows.has(method)) rpcRows.set(method, row('client', name, needOf(method), measure))
  return rpcRows.get(method)!
}

const SERVICES = [
  LogService,
  TopicService,
  GroupService,
  StreamService,
  BackupService,
  RebuildService,
  ClusterService,
  AccessService,
  ConsoleService,
  ResultService,
  ErasureService,
  FlowService,
]

describe.for([
  ['gRPC', createGrpcTransport, '2'],
  ['Connect over HTTP/1.1', createConnectTransport, '1.1'],
] as const)('calls by %s need the same as by Connect', ([, make, httpVersion]) => {
  test.for(SERVICES)('$name', async ({ methods }) => {
    const served = methods.filter(({ methodKind }) => httpVersion === '2' || methodKind !== 'bidi_streaming')
    const compare = async (method: DescMethod): Promise<void> => {
      const measure: Measure = sent => call(method, clientTransport(make, sent, httpVersion))
      const found = await outcomesOf(CALLERS, ofIdentities, needOf(method), measure)
      expect(found, method.name).toEqual((await rpcRow(method)).outcomes)
    }
    await Promise.all(served.map(compare))
  })
})

test('every call and route of every listener', async () => {
  const rows = await Promise.all([
    ...SERVICES.flatMap(({ methods }) => methods.map(rpcRow)),
    ...ROUTES.map(({ method, path, needs, accepts }) => {
      const url = node.url + path.replace('{topic}', TOPIC).replace('{group}', 'group').replace('{stream}', STREAM)
      const name = accepts === undefined ? `${method} ${path}` : `${method} ${path} (${accepts})`
      return row('client', name, needs, sent => route(url, method, { ...sent, accepts }))
    }),
    ...['/metrics', '/livez', '/readyz'].map(path => {
      const needs = path === '/metrics' ? MONITOR : undefined
      return row('admin', `GET ${path}`, needs, sent => route(node.adminUrl + path, 'GET', sent))
    }),
    ...Object.entries(KAFKA_REQUESTS).map(([key, [need, request, version]]) => {
      const api: Api = APIS[key as KafkaCallName]
      return row('kafka', api.name, need, sent => kafkaCall(api, request, version, sent))
    }),
    ...PeerService.methods.map(method =>
      row('peer', `PeerService/${method.name}`, Permission.NODE, sent =>
        call(method, transport(createGrpcTransport, sent.certificate === own ? { certificate: other } : sent, peerUrl)),
      ),
    ),
  ])
  const openTo = (caller: CallerName): Row[] =>
    rows.filter(({ outcomes }) => outcomes[CALLERS.indexOf(caller)] === 'yes')
  const isOfStreams = ({ call }: Row): boolean => /^StreamService\/(?!List|Find)| \/v1\/streams\//.test(call)
  const isPublic = ({ listener, needs }: Row): boolean => listener !== 'kafka' && needs === ''
  expect(openTo('signed token')).toEqual(rows.filter(row => isOfStreams(row) || isPublic(row)))
  expect(openTo('account of no line')).toEqual(rows.filter(isPublic))
  expect(openTo('only stream').filter(({ needs }) => needs !== '' && needs !== 'known')).toEqual(
    rows.filter(row => isOfStreams(row) && !isPublic(row)),
  )
  await expect(tableOf(rows)).toMatchFileSnapshot(join(import.meta.dirname, DOCUMENT))
})

const DOCUMENT = '../../../../docs/reference/permission-table.md'

/** A row for each permission: what it opens, and the answers to callers of each kind. */
function tableOf(rows: readonly Row[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`
  const alike = Map.groupBy(rows, ({ listener, needs, outcomes }) => line([listener, needs, ...outcomes]))
  const lines = [...alike.values()].map(group => {
    const { listener, needs, outcomes } = group[0]!
    return line([listener, needs, group.map(({ call: name }) => `\`${name}\``).join(', '), ...outcomes])
  })
  return `# Who may call what

Measured with \`tls.cert\` and \`auth.enabled\`: the answer of every call and route to callers of each kind. 401 is
\`UNAUTHENTICATED\`, 403 is \`PERMISSION_DENIED\`; \`refused\` is the answer to callers that are not nodes. Most needs are
[permissions](../operate/permissions.md). \`known\` is any identity, \`know topic\` any permission for the topic, and
\`node\` and \`join\` are certificates of nodes. \`only stream\` and \`signed token\` are for the stream that is asked for.
An [account](../operate/sign-in.md) gets the same answers as a token with its permissions, unless it matches no line.

${[line(['Port', 'Needs', 'Calls', ...CALLERS]), line(Array(3 + CALLERS.length).fill('---')), ...lines].join('\n')}
`
}
