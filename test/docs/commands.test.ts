/**
 * Runs the shell blocks of docs/testing.md, docs/concepts, docs/operate and docs/reference against nodes on loopback.
 * Each command runs here or is listed in `RUN_ELSEWHERE`. Commands inside sentences and tables are not covered.
 */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { isExhaustive } from '@millrace/log-store/testing'
import { TestProvider } from '@millrace/test-provider'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { compileCacheFolder } from '../../packages/cli/src/process/compilation.ts'
import { DOCKER_STEPS, KUBERNETES_STEPS, SYSTEMD_STEPS } from '../deploy/live/steps.ts'
import {
  appendOne,
  ClusterUser,
  createTopic,
  freePortRow,
  hasProgram,
  readAll,
  startCluster,
  type TestCluster,
  temporaryFolder,
} from '../end-to-end/base/testkit.ts'
import { COMMANDS, type Command, CommandRunner, commandsIn, DEV_PORTS, select } from './shell-commands.ts'

/** Prefixes of command ids, by the test that runs them. */
const RUN_ELSEWHERE: Readonly<Record<string, readonly string[]>> = {
  'test/cluster/world/recovery.ts': ['operate/failures.md#When no majority is fit'],
  // With stand-ins for ssh, scp, npm and systemd.
  'test/end-to-end/operation/production.test.ts': ['operate/production.md', 'operate/sign-in.md#Tell the nodes'],
  // These three run only where environment variables provide an engine, a cluster or machines.
  'test/deploy/live/docker.test.ts': DOCKER_STEPS,
  'test/deploy/live/kubernetes.test.ts': KUBERNETES_STEPS,
  'test/deploy/live/systemd.test.ts': SYSTEMD_STEPS,
  'test/interop/keycloak/keycloak.test.ts': [
    'operate/sign-in.md#Prepare Keycloak',
    'operate/sign-in.md#Log in with the command',
    'operate/sign-in.md#Sign in from programs',
    'operate/sign-in.md#Lock somebody out',
  ],
  // This test has a copy of the command, and does not read the page.
  'test/deploy/monitoring.test.ts': ['operate/monitoring.md#Alerts: promtool test rules millrace.rules.test.yaml'],
  // This test has copies of both commands, and runs them on an entry that cannot be applied.
  'test/contracts/operation/halted-partition.test.ts': ['operate/damaged-ranges.md#Records that no replica can read'],
  // These four translate the page's commands into calls, without a shell or curl.
  'packages/cli/src/commands/keys.test.ts': ['reference/cli.md#Conditions'],
  'packages/cli/src/commands/results.test.ts': ['reference/cli.md#Results', 'reference/cli.md#millrace flows'],
  'packages/broker/src/ports/http/routes/key-routes.test.ts': ['reference/http.md#Keys'],
  'packages/broker/src/ports/http/routes/result-routes.test.ts': [
    'reference/http.md#All or none',
    'reference/http.md#Results',
    'reference/http.md#Flows',
  ],
}

const listedPrefixes = Object.values(RUN_ELSEWHERE).flat()
const listed = listedPrefixes.flatMap(select)
const runHere: Command[] = []

/** These groups start nodes for each test and would double the file's CPU time, so they need `TEST_ALL=1`. */
const describeNightly = describe.runIf(isExhaustive())

const folder = temporaryFolder('manual')
afterAll(() => folder[Symbol.dispose]())

/** Defines a test of the unlisted commands with these prefixes. Those that `steps` does not reach run afterwards. */
function follow(prefixes: readonly string[], steps?: (page: CommandRunner) => Promise<unknown>): void {
  const commands = prefixes.flatMap(select).filter(command => !listed.includes(command))
  const home = join(folder.path, String(runHere.length))
  runHere.push(...commands)
  test(prefixes.join(', '), async ({ skip }) => {
    for (const program of ['curl', 'openssl'])
      if (commands.some(({ text }) => text.startsWith(program)) && !hasProgram(program)) skip(`needs ${program}`)
    expect(prefixes.filter(prefix => select(prefix).length === 0)).toEqual([])
    const page = new CommandRunner(home, commands)
    // Each test has its own home folder, where it would otherwise compile the program again.
    // The cached code is valid only with the same options.
    const { NODE_OPTIONS = '' } = process.env
    await page.export({ NODE_COMPILE_CACHE: compileCacheFolder(process.env) ?? '', NODE_OPTIONS })
    await steps?.(page)
    await page.runRemaining()
  })
}

/** Directs the commands to a cluster. */
async function useCluster(page: CommandRunner, cluster: ClusterUser): Promise<void> {
  await page.export(cluster.env)
  for (const [at, url] of cluster.urls.entries())
    page.replace({ [`localhost:${7070 + at}`]: new URL(url).host, [`http://10.0.0.${at + 1}:7070`]: url })
}

/** Gives free ports to the nodes that the commands start, and directs the other commands to them. */
async function useFreePorts(page: CommandRunner, command: 'dev' | 'serve', nodes: number): Promise<ClusterUser> {
  const port = await freePortRow(DEV_PORTS)
  const user = new ClusterUser(Array.from({ length: nodes }, (_, at) => `http://127.0.0.1:${port + at}`))
  await useCluster(page, user)
  if (command === 'dev') page.replace({ 'millrace dev': `millrace dev --port ${port}` })
  else
    await page.export({
      MILLRACE_LISTEN_CLIENT: `127.0.0.1:${port}`,
      MILLRACE_LISTEN_PEER: `127.0.0.1:${port + 10}`,
      MILLRACE_LISTEN_ADMIN: `127.0.0.1:${port + 20}`,
    })
  return user
}

async function waitUntilHealthy(page: CommandRunner): Promise<void> {
  await page.terminal.run('millrace cluster status --wait')
}

async function expectOriginAllowed(user: ClusterUser, origin: string): Promise<void> {
  const { headers } = await user.fetch('/v1/topics', { headers: { origin } })
  expect(headers.get('access-control-allow-origin')).toBe(origin)
}

async function post(user: ClusterUser, path: string, body: object = {}): Promise<string> {
  const response = await user.fetch(path, { method: 'POST', body: JSON.stringify(body) })
  const text = await response.text()
  expect(response.ok, text).toBe(true)
  return text
}

const receiptIn = (answer: string): string => JSON.parse(answer).records[0].receipt

describe('the first steps', () => {
  follow(['reference/cli.md#First steps'], async page => {
    await useFreePorts(page, 'dev', 3)
    await (await page.start('millrace dev')).printed(/Ctrl-C/)
    expect(await page.runThrough('tail demo')).toMatch(/^1000$/m)
    await (await page.start('consume')).printed(/mail to \w+/)
  })

  follow(['reference/cli.md#millrace serve'], async page => {
    await useFreePorts(page, 'serve', 1)
    await page.start('millrace serve')
    await waitUntilHealthy(page)
  })
})

describeNightly('without a running cluster', () => {
  follow(['concepts/guarantees.md', 'operate/kubernetes.md#2. Make the certificates'])

  follow(['operate/sizing.md#Several nodes on one machine'], async page => {
    await useFreePorts(page, 'serve', 2)
    page.terminal.save([['node.yaml', 'dataDir: data']])
    await page.start('millrace serve')
    await waitUntilHealthy(page)
  })

  follow(['concepts/browser.md#Allow the page'], async page => {
    const dev = await useFreePorts(page, 'dev', 3)
    await (await page.start('millrace dev')).printed(/Ctrl-C/)
    await expectOriginAllowed(dev, 'http://localhost:5173')
    const node = await useFreePorts(page, 'serve', 1)
    page.terminal.save([['node.yaml', 'dataDir: data']])
    await page.terminal.run('millrace init --config node.yaml')
    await page.start('millrace serve')
    await waitUntilHealthy(page)
    await expectOriginAllowed(node, 'https://app.example')
  })
})

describe('with three nodes', () => {
  let cluster: TestCluster
  beforeAll(async () => {
    cluster = await startCluster({ secure: false })
    return () => cluster[Symbol.asyncDispose]()
  })

  /** Gives the test an empty topic, and deletes all topics afterwards. */
  async function useTopic(page: CommandRunner, topic: string): Promise<void> {
    await useCluster(page, cluster)
    await createTopic(cluster, topic)
    onTestFinished(async () => {
      await using client = cluster.connect()
      for (const { name } of await client.topics.list()) await client.topics.delete(name)
    })
  }

  follow(['reference/http.md'], async page => {
    await useTopic(page, 'demo')
    expect(await page.runThrough('-X DELETE')).toContain('"cancelled":true')
    page.replace({ '2-hp9n8r8baw-0': receiptIn(await page.runThrough('/take')) })
    expect(await page.runThrough('/settle')).toContain('"settled":1')
  })

  follow(['reference/streams-http.md'], async page => {
    await useTopic(page, 'demo')
    await (await page.start('curl -N')).printed(/"text":"hello"/)
  })

  follow(['reference/cli.md#millrace streams', 'reference/cli.md#millrace consume'], async page => {
    await useTopic(page, 'orders')
    expect(await page.runThrough('streams tail')).toContain('Hello')
    await appendOne(cluster, 'orders', 'a mill')
    page.terminal.save([['charge.sh', '#!/bin/sh\necho "charged $(cat)"']])
    await page.terminal.run('chmod +x charge.sh')
    await (await page.start('consume')).printed(/charged a mill/)
  })

  // A topic that has got more partitions cannot get an index, so these sections need separate topics.
  follow(['operate/topics.md#Copy a topic'], async page => {
    await useTopic(page, 'orders')
    await appendOne(cluster, 'orders', 'copied')
    page.replace({ 'http://10.0.1.1:7070': `${cluster.urls[0]} --to-topic copied` })
    expect(await page.runThrough('topics copy')).toContain('copied to the new topic copied')
  })

  follow(['operate/topics.md#Change a topic'], page => useTopic(page, 'orders'))

  follow(
    ['operate/topics.md#An index by key', 'operate/topics.md#Trim by hand', 'operate/topics.md#Delete a topic'],
    async page => {
      await useTopic(page, 'orders')
      for (const value of ['old', 'new']) await appendOne(cluster, 'orders', value, 0)
      page.replace({ '1200000': '1' })
    },
  )

  follow(['operate/consumer-groups.md'], async page => {
    await useTopic(page, 'jobs')
    const group = '/v1/topics/jobs/groups/billing'
    const take = async () => receiptIn(await post(cluster, `${group}/take?max=1&waitMs=20s`))
    const park = async () =>
      post(cluster, `${group}/settle`, { park: [{ receipt: await take(), reason: 'no such customer' }] })
    for (const value of ['first', 'second']) {
      await appendOne(cluster, 'jobs', value, 2)
      await park()
    }
    await appendOne(cluster, 'jobs', 'held', 1)
    await post(cluster, `${group}/take?waitMs=20s&name=web-2:4693`)
    expect(await page.runThrough('describe')).toContain('web-2:4693')
    await page.runThrough('take-back')
    await post(cluster, `${group}/settle`, { ack: [await take()] })
    expect(await page.runThrough('tail')).toContain('second')
    await page.runThrough('retry')
    // The page offers `drop` as an alternative, so the record has to be parked again.
    await park()
  })

  follow(['operate/permissions.md#Administrators', 'operate/nodes.md'], async page => {
    await useTopic(page, 'orders')
    const { url, layout } = cluster.nodes[1]!
    page.replace({ 'http://10.0.0.9:7070': url, '10.0.0.9:7080': `127.0.0.1:${layout.ports.peer}` })
    await page.runThrough('--undo')
    await waitUntilHealthy(page)
  })
})

describeNightly('with TLS and authentication', () => {
  let provider: TestProvider
  beforeAll(async () => {
    provider = await TestProvider.start()
    return () => provider.close()
  })

  async function useSecureNode(page: CommandRunner): Promise<TestCluster> {
    const permissions = [{ when: { sub: 'ann' }, allow: ['monitor'] }]
    const settings = { 'auth.openid': { issuer: provider.issuer, audience: 'millrace', permissions } }
    const cluster = await startCluster({ nodes: 1, secure: true, settings })
    onTestFinished(() => cluster[Symbol.asyncDispose]())
    await useCluster(page, cluster)
    return cluster
  }

  follow(
    [
      'operate/permissions.md#Identities and permissions',
      'operate/permissions.md#Signers',
      'operate/permissions.md#Expiry and revocation',
    ],
    useSecureNode,
  )

  follow(
    [
      'concepts/browser.md#Streams behind a login',
      'operate/console.md',
      'operate/sign-in.md#When access ends',
      'operate/kubernetes.md#From outside of Kubernetes',
      'reference/cli.md#millrace tokens',
    ],
    async page => {
      const { env } = await useSecureNode(page)
      page.terminal.save([['alice.token', env.MILLRACE_TOKEN!]])
      page.replace({ 'https://login.example.com/realms/company': provider.issuer, 'certs/ca.crt': env.MILLRACE_CA! })
      await waitUntilHealthy(page)
    },
  )
})

describeNightly('after a disaster', () => {
  async function useClusterWithRecord(page: CommandRunner): Promise<TestCluster> {
    const cluster = await startCluster({ nodes: 2, secure: false })
    onTestFinished(() => cluster[Symbol.asyncDispose]())
    await useCluster(page, cluster)
    await createTopic(cluster, 'orders')
    await appendOne(cluster, 'orders', 'kept')
    return cluster
  }

  follow(['operate/backup.md#Archive continuously', 'operate/backup.md#Get one topic back'], async page => {
    const cluster = await useClusterWithRecord(page)
    page.replace({ 's3://bucket/prod': 'file://./archive', '--keep 7d': '--keep 7d --once', '2027-01-04T12:00Z': '0s' })
    expect(await page.runThrough('backup fetch')).toContain('3 partitions of 1 topic, 1 record')
    await page.terminal.run('millrace topics delete orders')
    await useFreePorts(page, 'serve', 1)
    page.replace({ 'http://10.0.0.1:7070': cluster.urls[0]! })
    await page.start('millrace serve')
    await waitUntilHealthy(page)
    await page.runThrough('topics copy')
    expect(await readAll(cluster, 'orders')).toMatchObject([{ value: 'kept' }])
  })

  follow(['operate/backup.md#Create and verify a backup', 'operate/backup.md#Restore'], async page => {
    const cluster = await useClusterWithRecord(page)
    const [first, second] = cluster.nodes
    page.replace({ '/backups/': '', 'node.yaml': first!.layout.configFile })
    await page.runThrough('backup verify')
    await cluster.processes.crash()
    for (const { layout } of cluster.nodes) rmSync(layout.dataDir, { recursive: true })
    const [idOption] = /--cluster-id \S+/.exec(await page.runThrough('backup restore'))!
    page.replace({ '--cluster-id ID': idOption, 'node.yaml': second!.layout.configFile })
    await page.start('millrace serve')
    await first!.restart()
    await waitUntilHealthy(page)
    expect(await readAll(cluster, 'orders')).toMatchObject([{ value: 'kept' }])
  })

  follow(['operate/troubleshooting.md', 'operate/backup.md#Recover from a lost majority'], async page => {
    const cluster = await useClusterWithRecord(page)
    await cluster.processes.crash()
    const { dataDir } = cluster.nodes[0]!.layout
    page.replace({ DIR: dataDir, '/var/lib/millrace': dataDir })
    expect(await page.runThrough('cluster recover', 2)).toContain('--accept-data-loss')
  })
})

test('every command runs here or is listed in the table, exactly once', () => {
  const ids = (commands: readonly Command[]): string[] => commands.map(({ id }) => id).toSorted()
  expect(ids([...runHere, ...listed])).toEqual(ids(COMMANDS))
})

test('the table names only commands and tests that exist', () => {
  expect(listedPrefixes.filter(prefix => select(prefix).length === 0)).toEqual([])
  expect(Object.keys(RUN_ELSEWHERE).filter(file => !existsSync(join(import.meta.dirname, '../..', file)))).toEqual([])
})

test('commands are found in indented and fenced blocks, without their output', () => {
  const page =
    '# A\n\n    a \\\n      b\n    {"c":1}\n\n    d\n\n## B\n\n```sh\ne\n```\n\n```ts\n    f\n```\n\nOr:\n\n    $ g\n    h\n'
  expect(commandsIn('p', page).map(({ id }) => id)).toEqual(['p#A: a \\\n  b', 'p#A: d', 'p#B: e', 'p#B: g'])
})
